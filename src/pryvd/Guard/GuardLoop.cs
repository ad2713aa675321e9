using System.Runtime.InteropServices;
using Pryvd.Guard.Native;
using Pryvd.Guard.Protocol;

namespace Pryvd.Guard;

/// <summary>
/// The main loop of the guard process. It waits for client requests, process exits and the stop signal, and handles them one at a
/// time.
/// </summary>
internal sealed class GuardLoop(
    GuardSocket socket,
    GuardCallers callers,
    Runs runs,
    CommandRuns commands,
    PromiseExchange promises,
    DeathWatch deathWatch,
    WakeUp stop,
    GuardLog log
)
{
    /// <summary>
    /// Extra time for killing the processes that did not stop within their grace period. It is added to the longest grace period.
    /// </summary>
    private static readonly TimeSpan StopMargin = TimeSpan.FromSeconds(10);

    private readonly List<Sys.PollItem> _items = [];
    private readonly List<Action<short>> _actions = [];

    private volatile bool _isStopping;

    /// <summary>
    /// Stops the instances that must not keep running without the guard process, then ends the main loop. Callable from any
    /// thread.
    /// </summary>
    public void Stop()
    {
        _isStopping = true;
        stop.Signal();
    }

    public void Run()
    {
        while (!_isStopping)
        {
            PollOnce();
        }

        // Wait for systemd units that are still starting and hold a lease, so that they are stopped with all other leased
        // processes.
        for (
            var end = BootClock.NowMs() + (long)StopMargin.TotalMilliseconds;
            runs.IsStartingLeasedUnit && BootClock.NowMs() < end;

        )
        {
            PollOnce();
        }

        var stopping = RunsToStop();
        foreach (var run in stopping)
        {
            runs.Stop(run.Key, run.StopPolicy.Signal, run.StopPolicy.GraceMs);
        }

        if (stopping.Count > 0)
        {
            Readiness.Extend(log, TimeSpan.FromMilliseconds(stopping.Max(run => run.StopPolicy.GraceMs)) + StopMargin);
        }

        // Do not wait for systemd to report the exit of units, since its bus may already be gone during a shutdown.
        while (stopping.Any(run => run is { IsAlive: true, Process: not null }))
        {
            PollOnce();
        }
    }

    /// <summary>
    /// Returns the instance processes to stop when the guard process exits. During a machine shutdown, that is all of them.
    /// Otherwise it is only those that need a lease.
    /// </summary>
    private List<Run> RunsToStop()
    {
        var isShuttingDown = MachineState.IsShuttingDown();
        if (isShuttingDown)
        {
            log.Log("the machine is shutting down: stopping all instances");
        }

        return [.. runs.Alive.Where(run => run.Process is not null && (run.IsLeased || isShuttingDown))];
    }

    // The shortest of the timeouts. They are compared as unsigned values, so that -1 (no timeout) counts as the longest.
    private int PollTimeoutMs =>
        (int)Math.Min(Math.Min((uint)runs.NextTimeoutMs, (uint)commands.NextTimeoutMs), (uint)promises.NextTimeoutMs);

    private void PollOnce()
    {
        Collect();
        var items = _items.ToArray();
        if (Sys.Poll(items, (nuint)items.Length, PollTimeoutMs) < 0 && Marshal.GetLastPInvokeError() != Sys.Interrupted)
        {
            throw new GuardException($"The guard process cannot wait for its child processes: {Sys.LastError()}.");
        }

        for (var i = 0; i < items.Length; i++)
        {
            if (items[i].ReturnedEvents != 0)
            {
                var (action, events) = (_actions[i], items[i].ReturnedEvents);
                log.RunGuarded("handling a request or a process exit", () => action(events));
            }
        }

        log.RunGuarded("requesting promises", promises.RequestIfDue);
        log.RunGuarded("killing timed-out commands", commands.KillTimedOut);
        log.RunGuarded("stopping instances before their leases expire", runs.StopExpiring);
        log.RunGuarded("cleaning up leftover processes of instances", runs.ProcessStops);
        log.RunGuarded("killing stray processes", runs.KillStrays);
        log.RunGuarded("removing containers", runs.RemoveDiscarded);
        log.RunGuarded("saving process records", runs.SaveUnsaved);
    }

    private void Collect()
    {
        _items.Clear();
        _actions.Clear();
        On(stop.Descriptor, Sys.Readable, _ => stop.Clear());
        On(runs.Inbox.Descriptor, Sys.Readable, _ => runs.Inbox.Drain());
        On(socket.Descriptor, Sys.Readable, _ => Accept());
        if (promises.Descriptor is { } datagrams)
        {
            On(datagrams, Sys.Readable, _ => promises.Receive());
        }

        foreach (var caller in callers.All)
        {
            On(caller.Descriptor, (short)(Sys.Readable | (caller.HasMore ? Sys.Writable : 0)), events => Serve(caller, events));
        }

        foreach (var run in runs.Alive)
        {
            foreach (var process in run.Awaited)
            {
                On(process, Sys.Readable, _ => runs.ProcessEnded(run));
            }
        }

        foreach (var command in commands.All)
        {
            On(command.Process.Descriptor, Sys.Readable, _ => callers.Answer(command.Caller, commands.HandleExit(command)));
        }

        if (deathWatch.Process is { } shell)
        {
            On(shell.Descriptor, Sys.Readable, _ => RestartDeathWatch());
        }
    }

    private void On(int descriptor, short wanted, Action<short> action)
    {
        _items.Add(new Sys.PollItem { Descriptor = descriptor, Events = wanted });
        _actions.Add(action);
    }

    private void Accept()
    {
        if (socket.Accept() is { } connection)
        {
            callers.Add(connection);
        }
    }

    private void Serve(GuardCaller caller, short events)
    {
        if ((events & Sys.Writable) != 0 && callers.All.Contains(caller))
        {
            callers.Flush(caller);
        }

        if ((events & ~Sys.Writable) != 0 && callers.All.Contains(caller))
        {
            callers.Serve(caller);
        }
    }

    private void RestartDeathWatch()
    {
        log.Log(
            "the watchdog shell was killed; starting a new one. The watchdog stops instances with automatic failover if "
                + "the guard process dies"
        );
        deathWatch.Restart();
    }
}
