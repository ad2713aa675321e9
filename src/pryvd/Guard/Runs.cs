using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Guard.Output;
using Pryvd.Guard.Units;

namespace Pryvd.Guard;

/// <summary>
/// Manages the processes of all instances on this node. Used only by the main thread of the guard process. Lease enforcement and
/// output copying have their own threads.
/// </summary>
internal sealed partial class Runs(GuardFolder folder, Fence fence, DeathWatch deathWatch, OutputPump output, GuardLog log)
{
    private const int SaveRetryIntervalMs = 1_000;

    /// <summary>
    /// The environment variable that marks all processes of one launch of an instance, even those that leave its Unix session.
    /// </summary>
    public const string MarkerVariable = "PRYVD_RUN";

    private const int MaxAlive = 2_000;
    private const int MaxRetained = 6_000;

    private readonly Dictionary<RunKey, Run> _runs = [];
    private readonly Strays _strays = new(log);
    private readonly string _marker = folder.GetOrCreateMarker();

    public IEnumerable<Run> All => _runs.Values.Where(run => !run.Record.IsForgotten);

    public IEnumerable<Run> Alive => _runs.Values.Where(r => r.IsAlive);

    /// <summary>Called whenever an instance's program has ended.</summary>
    public Action<GuardRun> Ended { get; set; } = _ => { };

    /// <summary>Milliseconds until periodic work is due, or -1 if there is none.</summary>
    public int NextTimeoutMs
    {
        get
        {
            if (Starting.Any() || Exiting.Any() || Unwanted.Any() || _inDoubt.Count > 0)
            {
                return SweepIntervalMs;
            }

            if (_runs.Values.Any(r => r.IsUnsaved))
            {
                return SaveRetryIntervalMs;
            }

            var times = Alive.Select(run => run.LeaseStopBootMs).Concat(AwaitingRemoval.Select(run => (long?)run.RemoveAtBootMs));
            return times.Min() is { } dueAt ? (int)Math.Clamp(dueAt - BootClock.NowMs(), 1, int.MaxValue) : -1;
        }
    }

    public string MarkerOf(RunKey run) => MarkerOf(run, Find(run)?.Record);

    /// <summary>The environment of a container cannot change, so all runs in a kept container have the same marker.</summary>
    public string MarkerOf(RunKey run, GuardRecord? record) =>
        $"{MarkerVariable}={_marker}.{(record is { IsReusable: true } ? record.Run.Container : run.FileName)}";

    /// <summary>Starts an instance's program, or returns the existing record for a repeated request.</summary>
    /// <exception cref="GuardException">The program could not be started; no process or record remains.</exception>
    public GuardRun Start(GuardOrder request) => Start(request, isOnHost: true, run => Spawn(run, request));

    public void Stop(RunKey key, int signal, int graceMs)
    {
        // Ignore the stop request if the process has already exited, even if the container engine has not reported the exit yet.
        // The exit must not be recorded as a requested stop.
        if (Find(key) is not { IsAlive: true, EndedBootMs: 0 } run)
        {
            return;
        }

        if (!run.Record.StopAsked)
        {
            run.Record.StopAsked = true;
            Save(run);
        }

        if (run.Process is null)
        {
            return;
        }

        // Send each signal only once. The daemon repeats its stop request, and many programs treat a second signal as "stop
        // immediately".
        if (run.SentSignal != signal)
        {
            run.SentSignal = signal;
            if (run.HasSettings)
            {
                StopBySettings(run, signal);
            }
            else
            {
                // For a container, signal only the main process, as container engines do. Otherwise signal the whole process
                // group.
                _ = Sys.Kill(run.IsContainer ? run.Record.Run.Pid : -run.Record.Run.Pid, signal);
                if (!run.IsContainer)
                {
                    _signalled.Add(run);
                }
            }
        }

        run.Supervisor?.Resume();

        fence.LimitGrace(key, BootClock.NowMs() + Math.Max(0, graceMs));
    }

    /// <param name="endBootMs">Expiry time on CLOCK_BOOTTIME.</param>
    /// <param name="shorten">Whether the lease may be shortened. If false, it can only be extended.</param>
    public void Lease(RunKey key, long endBootMs, bool shorten)
    {
        if (Find(key) is not { IsAlive: true } run)
        {
            return;
        }

        if (!run.IsLeased)
        {
            throw new GuardException($"The lease of {key} cannot be renewed, because it was started without one.");
        }

        if (shorten || endBootMs > run.Record.Run.LeaseEndBootMs)
        {
            var (previousEnd, now) = (run.Record.Run.LeaseEndBootMs, BootClock.NowMs());
            (run.Record.Run.LeaseEndBootMs, run.LeaseSetBootMs) = (endBootMs, now);
            fence.SetLease(key, endBootMs);
            if (previousEnd < now && now < endBootMs && run is { IsContainer: true, Process: not null } && !fence.HasKilled(key))
            {
                (run.Record.Run.LapsedFromBootMs, run.Record.Run.LapsedUntilBootMs) = (previousEnd, now);
                log.Log($"{key} continues after {now - previousEnd} ms without a lease");
                Changed(run.Record.Run);
            }
        }
    }

    /// <summary>When the first program is stopped unless its lease is extended. Null if no program runs under a valid lease.</summary>
    public long? NextLeaseStopBootMs => Leased.Min(run => (long?)(run.LeaseStopBootMs ?? run.Record.Run.LeaseEndBootMs));

    private IEnumerable<Run> Leased => Alive.Where(run => run is { IsLeased: true, HasLostLease: false });

    /// <summary>Extends all leases that have not expired, because no other node can take over before the given time.</summary>
    public void ExtendLeases(long promisedUntilBootMs)
    {
        foreach (var run in Leased)
        {
            run.PromisedUntilBootMs = promisedUntilBootMs;
            Lease(run.Key, promisedUntilBootMs, shorten: false);
        }
    }

    /// <summary>Stops the programs whose lease is about to expire, so that they can exit before the fence kills them.</summary>
    public void StopExpiring()
    {
        var now = BootClock.NowMs();
        foreach (var run in Alive.Where(run => run.LeaseStopBootMs <= now).ToList())
        {
            log.Log($"{run.Key} is being stopped: its lease is about to expire");
            run.IsStoppedByLease = true;
            Stop(run.Key, run.StopPolicy.Signal, run.StopPolicy.GraceMs);
        }
    }

    /// <summary>Sets the signal and the grace period to use if the guard process has to stop the program.</summary>
    public void SetStopPolicy(RunKey key, int signal, int graceMs)
    {
        if (Find(key) is { IsAlive: true } run)
        {
            (run.Record.Run.StopSignal, run.Record.Run.StopGraceMs) = (signal, graceMs);
            Save(run);
        }
    }

    /// <summary>Finds a process that listens on the port and was started before the instance's program.</summary>
    public GuardStranger FindPortOwner(RunKey key, int port) =>
        Find(key) is { IsAlive: true, Record: { Forwarding: null, StartTicks: > 0 and var ticks } }
        && Listeners.FindOlderListener(port, ticks) is { } pid
            ? new GuardStranger { Pid = pid, Program = Path.GetFileName(ProcessTable.ExecutableOf(pid)) ?? "" }
            : new GuardStranger();

    public void Forget(RunKey key)
    {
        if (Find(key) is { IsAlive: true })
        {
            throw new GuardException($"{key} is still running: stop it first.");
        }

        if (Find(key) is { IsKept: true } kept)
        {
            kept.Record.IsForgotten = true;
            Discard(key);
        }
        else if (_runs.Remove(key, out var run))
        {
            run.File.Delete();
        }
    }

    /// <summary>
    /// Kills all processes that need a lease to run, because nothing enforces leases once the guard process has exited.
    /// </summary>
    public void KillLeased()
    {
        foreach (var run in Alive.Where(run => run is { IsLeased: true, Process: not null }))
        {
            _ = Sys.Kill(-run.Group, PosixSignals.Kill);
        }
    }

    /// <summary>Starts tracking a program that a previous guard process recorded.</summary>
    public void Adopt(Run run)
    {
        _runs[run.Key] = run;
        if (run is { IsContainer: true, IsAlive: true })
        {
            AdoptContainer(run);
        }

        if (run is { IsUnit: true, IsAlive: true, Record.Run.Pid: 0 })
        {
            Watch.AddStart(run);
        }
        else if (run is { IsUnit: true, IsAlive: true, Process: null })
        {
            Watch.AddEnd(run, FenceCause.None);
        }
        else if (run is { IsAlive: true, Process: not null })
        {
            fence.Add(run.Key, run.Group, run.IsLeased ? run.Record.Run.LeaseEndBootMs : null);
            AddOutput(run);
            StartForwarding(run);
        }
    }

    /// <summary>Handles the exit of an instance's main process, or of a process that outlived it.</summary>
    public void ProcessEnded(Run run)
    {
        if (run.IsUnit)
        {
            UnitEnded(run);
        }
        else if (run.IsContainer)
        {
            ContainerProcessExited(run);
        }
        else if (run.EndedBootMs == 0)
        {
            run.EndedBootMs = BootClock.NowMs();
        }
        else
        {
            run.RemoveExited();
        }
    }

    /// <summary>Records how the program ended and cleans up its resources.</summary>
    /// <param name="mayHaveMore">Whether processes may remain that must be killed.</param>
    public void End(Run run, GuardEnd end, bool mayHaveMore = true)
    {
        if (run.Record.BootId != ProcessTable.BootId)
        {
            // Sets the end time to 0 (the time of boot), because the program ended before the last reboot.
            end.EndedBootMs = 0;
        }

        run.Record.Run.End = end;
        StopForwarding(run);
        Save(run);
        if (mayHaveMore && !run.LeavesOthers)
        {
            _strays.Add(MarkerOf(run.Key));
        }

        if (run.HasSettings)
        {
            File.Delete(folder.EnvironmentOf(run.Key));
            UnitDropIn.Remove(run.Record.Run.Unit);
        }

        if (run.Pipes is { } pipes)
        {
            output.Finish(run.Key, pipes);
            run.Pipes = null;
        }

        log.Log($"{run.Key} ended: {RunEnds.Describe(end)}");
        Ended(run.Record.Run);
    }

    /// <summary>Kills leftover processes of programs that have ended.</summary>
    public void KillStrays() =>
        _strays.Kill(Unwanted.Where(run => run.IsContainer).Select(run => MarkerOf(run.Key)), PendingUnitMarkers());

    /// <summary>
    /// Retries writing the process records that could not be saved earlier, for example because the disk was full.
    /// </summary>
    public void SaveUnsaved()
    {
        foreach (var run in _runs.Values.Where(r => r.IsUnsaved))
        {
            Save(run);
        }
    }

    private void AddOutput(Run run)
    {
        if (run.Pipes is { } pipes)
        {
            output.Add(run.Key, pipes, run.Logs);
        }
    }

    private void Save(Run run)
    {
        try
        {
            run.File.Write(run.Record);
            run.IsUnsaved = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            run.IsUnsaved = true;
            log.Log($"{run.Key} could not be saved to the guard's state file; will retry: {e.Message}");
        }
    }

    private Run? Find(RunKey key) => _runs.GetValueOrDefault(key);
}
