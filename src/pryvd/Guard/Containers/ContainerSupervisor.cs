using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Guard.Resolver;
using Pryvd.Model;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Supervises one container from its start to its removal. The supervisor has its own thread, so that a slow or hung container
/// engine cannot block the guard process.
/// </summary>
/// <param name="log">Receives the container's output.</param>
/// <param name="runs">The manager of all supervised processes. It is notified of changes on the main thread.</param>
/// <param name="inbox">The queue through which other threads pass actions to the main thread of the guard process.</param>
internal sealed class ContainerSupervisor(
    Run run,
    Container container,
    ContainerLog log,
    Runs runs,
    Inbox inbox,
    GuardLog guardLog
)
{
    private const int StackBytes = 256 << 10;
    private const int MinBackoffMs = 10;
    private const int MaxBackoffMs = 1_000;

    /// <summary>podman fails or times out on some removals while many containers stop at once.</summary>
    private const int MaxRemoveAttempts = 6;
    private const int MaxRemoveBackoffMs = 16_000;

    /// <summary>How long a shutdown of the machine waits for the engine to report the exit code of a container.</summary>
    private const int ShutdownTimeoutMs = 5_000;

    /// <summary>If the engine hangs, an exit is reported after this time, and the failover waits for that report.</summary>
    private const int FirstExitReadTimeoutMs = 12_000;

    private Thread? _thread;
    private volatile bool _hasEnded;
    private volatile bool _isResuming;
    private string _lastError = "";
    private bool _hasResolver;
    private bool _hasStatsdRelay;
    private int _failedNetworkRemovals;

    public Container Container => container;

    public ContainerLog Log => log;

    /// <summary>Creates, starts and monitors the container.</summary>
    /// <param name="marker">The environment variable (NAME=VALUE) that marks all processes of this container.</param>
    /// <param name="previous">The supervisors of this instance's earlier containers, which may still be removing them.</param>
    public void Start(GuardContainerOrder request, string marker, IReadOnlyList<ContainerSupervisor> previous) =>
        StartThread(() =>
        {
            foreach (var supervisor in previous)
            {
                supervisor._thread?.Join();
            }

            FlushRecord();
            if (TryStart(request, marker) is { } pid)
            {
                Watch(pid);
            }
        });

    /// <summary>Starts monitoring a container that was started before the guard process restarted.</summary>
    public void Adopt(int pid) => StartThread(() => Watch(pid));

    /// <summary>Removes a container left over from before a reboot or a restart of the guard process.</summary>
    /// <param name="mayRun">False after a reboot. A container that the engine refuses to remove then holds up no other.</param>
    public void Discard(bool mayRun) =>
        StartThread(() =>
        {
            RemoveWithRetries(maxRefusals: mayRun ? int.MaxValue : MaxRemoveAttempts);
            inbox.Invoke(() => runs.ContainerEnded(run, null));
        });

    /// <summary>Tries once to remove a container that has outlived its run.</summary>
    public void RemoveKept()
    {
        var earlier = _thread;
        StartThread(() =>
        {
            earlier?.Join();
            var error = TryRemove()?.Message;
            inbox.Invoke(() => runs.KeptRemovalEnded(run, error));
        });
    }

    /// <summary>Called when the container's main process has exited.</summary>
    public void ProcessEnded()
    {
        _hasEnded = true;
        log.StopFollowing();
        container.Shells.Close();
    }

    /// <summary>
    /// Called after a stop signal was sent. Unpauses the container, because a paused one does not receive the signal.
    /// </summary>
    public void Resume()
    {
        if (Interlocked.Exchange(ref _isResuming, true))
        {
            return;
        }

        new Thread(TryResume, StackBytes) { Name = container.Name, IsBackground = true }.Start();
    }

    private void TryResume()
    {
        try
        {
            container.Resume();
        }
        catch (GuardException)
        {
            // Ignore the error. The daemon repeats its stop request, which tries to unpause the container again.
        }
        finally
        {
            _isResuming = false;
        }
    }

    private void StartThread(Action work)
    {
        _thread = new Thread(() => Do(work), StackBytes) { Name = container.Name, IsBackground = true };
        _thread.Start();
    }

    private void Do(Action work)
    {
        work();
        if (run.Key.Part.Length > 0)
        {
            inbox.Invoke(() => runs.ContainerRemoved(run));
        }
    }

    /// <summary>After a power failure, only the record leads to a kept container.</summary>
    private void FlushRecord()
    {
        try
        {
            if (run.Record.IsReusable)
            {
                run.File.Flush();
            }
        }
        catch (IOException failure)
        {
            guardLog.Log($"{run.Key}: {failure.Message}");
        }
    }

    private int? TryStart(GuardContainerOrder request, string marker)
    {
        try
        {
            var pid = container.Start(request, marker, () => run.IsWanted);
            if (!container.IsReused)
            {
                log.Position.Reset();
            }

            inbox.Invoke(() => runs.ContainerStarted(run, pid));
            container.Attachment?.Started();
            return pid;
        }
        catch (GuardException failure) when (container.IsReused)
        {
            ReportError(failure is EngineUnresponsiveException ? failure.Message : "");
            inbox.Invoke(() => runs.ContainerFailed(run, failure.Message));
        }
        catch (EngineUnresponsiveException silence)
        {
            // The engine may still start the container, so report the failure only after the container has been removed.
            ReportError(silence.Message);
            RemoveWithRetries();
            inbox.Invoke(() => runs.ContainerFailed(run, silence.Message));
        }
        catch (EngineException rejection)
        {
            _ = TryRemove();
            inbox.Invoke(() => runs.ContainerFailed(run, rejection.Message));
        }

        return null;
    }

    private void Watch(int pid)
    {
        var backoffMs = MinBackoffMs;
        ContainerState? state;
        while (!TryReadEnd(pid, out state))
        {
            // podman's service exits when it is idle, and systemd does not start it again during a shutdown.
            if (_hasEnded && BootClock.NowMs() - run.EndedBootMs > ShutdownTimeoutMs && MachineState.IsShuttingDown())
            {
                state = null;
                break;
            }

            Sleep(backoffMs);
            backoffMs = Backoff.NextMs(backoffMs, MaxBackoffMs);
        }

        if (state is null)
        {
            container.Attachment?.Fail("The container has ended, and its exit code is unknown.");
        }
        else
        {
            container.Attachment?.Exited(state.ExitCode);
        }

        log.Dispose();
        inbox.Invoke(() => runs.ContainerEnded(run, state));
        for (var attempt = 1; !run.Record.IsReusable && TryRemove() is not null && attempt < MaxRemoveAttempts; attempt++)
        {
            Sleep(MaxBackoffMs);
        }
    }

    /// <summary>Removes the network that this container shared with the other containers of its instance.</summary>
    public void LeaveNetwork() => new Thread(TryLeaveNetwork, StackBytes) { Name = container.Name, IsBackground = true }.Start();

    private void TryLeaveNetwork()
    {
        try
        {
            container.LeaveNetwork();
        }
        catch (GuardException failure)
        {
            guardLog.Log($"{run.Key}: the container network was not removed: {failure.Message}");
            if (++_failedNetworkRemovals < MaxRemoveAttempts)
            {
                // The main thread decides on the retry, because the instance may have started again.
                Sleep((int)Backoff.Delay(_failedNetworkRemovals, MaxBackoffMs, MaxRemoveBackoffMs));
                inbox.Post(() => runs.ContainerRemoved(run));
            }
        }
    }

    /// <summary>Checks whether the container has ended. The state is null if the exit status is unknown.</summary>
    private bool TryReadEnd(int pid, out ContainerState? state)
    {
        state = null;
        try
        {
            if (!_hasEnded && pid > 0)
            {
                StartResolver(pid);
                StartStatsdRelay(pid);
                CopyLog(log.Follow);
            }

            state = container.Read(_lastError.Length == 0 && _hasEnded ? FirstExitReadTimeoutMs : Engine.TimeoutMs);
            if (state is { HasExited: true })
            {
                CopyLog(log.Finish);
            }
            else if (state is { IsNew: true } && _hasEnded)
            {
                // The engine has lost the container's state, as podman does when its files in /run are deleted.
                state = null;
            }
            else if (state is not null && (state.Pid == pid || state.Pid == 0))
            {
                ReportError("");
                return false;
            }
            else if (state is not null)
            {
                // The container was restarted manually, outside pryvd. Remove it, so that the daemon starts the instance again in
                // the normal way.
                container.Remove();
                state = null;
            }

            return true;
        }
        catch (GuardException failure)
        {
            ReportError(_hasEnded ? $"the container has exited, but its exit code is not known yet: {failure.Message}" : "");
            return false;
        }
    }

    private void StartStatsdRelay(int pid)
    {
        if (!_hasStatsdRelay && run.Record.StatsdPort > 0)
        {
            _hasStatsdRelay = true;
            StatsdRelay.Start(run.Key, pid, run.Record.StatsdPort, guardLog);
        }
    }

    private void StartResolver(int pid)
    {
        if (!_hasResolver && (container.LastState ?? container.Read()) is { NameFiles: { } files } state && state.Pid == pid)
        {
            _hasResolver = true;
            ContainerResolver.Start(run.Key, pid, files, guardLog);
        }
    }

    // Copies the container's output. Engine errors are ignored, because the container's state explains a failure better.
    private static void CopyLog(Action copy)
    {
        try
        {
            copy();
        }
        catch (EngineException)
        {
            // Ignore the error from copying the output. The container's state is checked next and explains any failure better.
        }
    }

    private void RemoveWithRetries(int maxRefusals = int.MaxValue)
    {
        for (var refusals = 0; refusals < maxRefusals && TryRemove() is { } failure; )
        {
            refusals += failure is EngineException and not EngineMissingException ? 1 : 0;
            ReportError(failure.Message);
            Sleep(MaxBackoffMs);
        }
    }

    /// <summary>
    /// Removes the container. Returns null on success, otherwise the error. A leftover container is removed before the next start
    /// of the instance.
    /// </summary>
    private GuardException? TryRemove()
    {
        try
        {
            container.Remove();
            return null;
        }
        catch (GuardException failure)
        {
            return failure;
        }
    }

    private static void Sleep(int milliseconds) => _ = Sys.Poll([], 0, milliseconds);

    private void ReportError(string error)
    {
        if (_lastError != error)
        {
            _lastError = error;
            inbox.Invoke(() => runs.SetContainerError(run, error));
        }
    }
}
