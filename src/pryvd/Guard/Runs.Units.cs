using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Guard.Protocol;
using Pryvd.Guard.Units;
using Pryvd.Model;

namespace Pryvd.Guard;

/// <summary>Manages instances that run as systemd units.</summary>
internal sealed partial class Runs
{
    private const int StackBytes = 256 << 10;

    private readonly Systemd _systemd = new(folder);
    private UnitWatch? _watch;

    // Units that systemd may have started without confirming the start. Maps each unit name to the environment variable that
    // identifies its processes.
    private readonly Dictionary<string, string> _inDoubt = [];

    /// <summary>Sends the answer to a request.</summary>
    public Action<GuardCaller, GuardReply> Answer { get; set; } = (_, _) => { };

    /// <summary>
    /// Whether a systemd unit that needs a lease is currently starting. Such a unit must be stopped when the guard process exits.
    /// </summary>
    public bool IsStartingLeasedUnit => Starting.Any(run => run is { IsUnit: true, IsLeased: true });

    private UnitWatch Watch =>
        _watch ??= new UnitWatch(
            (run, pid) => Inbox.Post(() => UnitProcessChanged(run, pid)),
            (run, reason) => Inbox.Post(() => UnitFailed(run, reason)),
            (run, end) => Inbox.Post(() => End(run, end)),
            log
        );

    /// <summary>Starts an instance as a systemd unit. The reply is sent asynchronously, because systemd may be slow.</summary>
    /// <exception cref="GuardException">The start request was rejected.</exception>
    public void StartUnit(GuardUnitOrder request, GuardCaller caller, ulong id)
    {
        var key = RequireNew(request.Order, isOnHost: true);
        if (request.Order.HasLeaseEndBootMs)
        {
            deathWatch.EnsureStarted();
        }

        var record = NewRecord(request.Order);
        (record.Run.Unit, record.KillMode, record.HasStop) = (
            _systemd.NameOf(key),
            UnitDropIn.KillModeOf(request),
            UnitDropIn.HasStop(request)
        );
        var run = new Run(key, record, RunFile.Create(folder.RunFileOf(key), record));
        _runs[key] = run;
        var (watch, marker) = (Watch, MarkerOf(key));
        RunOnThread(run, () =>
        {
            var (pid, rejection) = TryStartUnit(request, run, marker, watch);
            Inbox.Post(() =>
                Answer(caller, rejection is null ? OnStartAccepted(run, pid, id) : OnStartFailed(run, rejection, id))
            );
        });
    }

    private (int Pid, GuardException? Refusal) TryStartUnit(GuardUnitOrder request, Run run, string marker, UnitWatch watch)
    {
        try
        {
            watch.RequireNotInDoubt(run.Record.Run.Unit);
            return (_systemd.Start(request, run.Key, marker), null);
        }
        catch (SystemdUnresponsiveException silence)
        {
            watch.MarkInDoubt(run.Record.Run.Unit);
            return (0, silence);
        }
        catch (GuardException rejection)
        {
            return (0, rejection);
        }
        catch (Exception failure)
        {
            // Always send a reply. Otherwise the start would stay pending forever and block later starts of the instance.
            log.Log($"{run.Key} could not be started: {failure}");
            return (0, new GuardException($"{run.Key} could not be started (see guard.log for details): {failure.Message}"));
        }
    }

    /// <summary>Records that systemd has accepted the start of a unit, and builds the reply.</summary>
    /// <param name="pid">The pid of the unit's main process, or 0 if the unit starts asynchronously.</param>
    private GuardReply OnStartAccepted(Run run, int pid, ulong id)
    {
        if (pid > 0)
        {
            UnitStarted(run, pid);
        }
        else
        {
            Watch.AddStart(run);
        }

        return new GuardReply { Id = id, Run = run.Record.Run };
    }

    /// <summary>
    /// Forgets a systemd unit that failed to start. Makes sure that none of its processes survives, even if systemd does not
    /// respond.
    /// </summary>
    private GuardReply OnStartFailed(Run run, GuardException rejection, ulong id)
    {
        if (rejection is SystemdUnresponsiveException)
        {
            _inDoubt[run.Record.Run.Unit] = MarkerOf(run.Key);
        }

        _runs.Remove(run.Key);
        run.File.Delete();
        return new GuardReply { Id = id, Refusal = GuardRejections.ToProto(rejection) };
    }

    /// <summary>
    /// Returns the environment variables that mark the processes of systemd units that should have stopped but have not.
    /// </summary>
    private HashSet<string> PendingUnitMarkers()
    {
        _inDoubt.Keys.Where(unit => !Watch.IsInDoubt(unit)).ToList().ForEach(unit => _inDoubt.Remove(unit));
        return [.. Unwanted.Where(run => run.IsUnit).Select(run => MarkerOf(run.Key)), .. _inDoubt.Values];
    }

    private static void RunOnThread(Run run, Action work) =>
        new Thread(() => work(), StackBytes) { Name = run.Record.Run.Unit, IsBackground = true }.Start();

    /// <summary>Called when a systemd unit has finished an asynchronous start, or its main process has changed.</summary>
    private void UnitProcessChanged(Run run, int pid)
    {
        UnitStarted(run, pid);
        Changed(run.Record.Run);
    }

    private void UnitStarted(Run run, int pid)
    {
        if (run.Record.Run.Pid == 0)
        {
            run.Record.Run.StartedBootMs = BootClock.NowMs();
        }

        run.Record.Run.Pid = pid;
        OnStarted(run);
        if (run.Record.StopAsked)
        {
            // A stop was requested before the unit had a process. Send the stop signal now.
            Stop(run.Key, run.StopPolicy.Signal, run.StopPolicy.GraceMs);
        }
    }

    private void UnitFailed(Run run, string? reason) =>
        End(
            run,
            reason is null
                ? RunEnds.Create(run, null, FenceCause.None, BootClock.NowMs())
                : new GuardEnd
                {
                    Cause = GuardEndCause.NotStarted,
                    Reason = Clip.To(reason, MaxReasonLength),
                    EndedBootMs = BootClock.NowMs(),
                }
        );

    /// <summary>
    /// Stops a systemd unit with its own stop commands or, if it has none, with signals according to KillMode. During a machine
    /// shutdown only signals are used, because systemd would not run the commands until the guard process had exited.
    /// </summary>
    private void StopBySettings(Run run, int signal) => RunOnThread(run, () =>
        {
            var unit = run.Record.Run.Unit;
            try
            {
                if (run.Record.HasStop && !MachineState.IsShuttingDown())
                {
                    Systemd.Stop(unit);
                }
                else if (!Systemd.Signal(unit, isForAll: run.Record.KillMode == UnitDropIn.DefaultKillMode, signal))
                {
                    Inbox.Post(() => SignalMainProcess(run, signal));
                }
            }
            catch (GuardException silence)
            {
                log.Log($"{run.Key}: the stop signal is sent to the main process only: {silence.Message}");
                Inbox.Post(() => SignalMainProcess(run, signal));
            }
        });

    private static void SignalMainProcess(Run run, int signal) =>
        _ = run.Process is null ? 0 : Sys.Kill(run.Record.Run.Pid, signal);

    // Handles the exit of a unit's main process. No signal is sent, because systemd has reaped the process and its pid may have
    // been reused. systemd kills the unit's remaining processes.
    private void UnitEnded(Run run)
    {
        var killed = fence.Remove(run.Key);
        deathWatch.Remove(run.Group);
        run.Process?.Dispose();
        run.Process = null;
        Watch.AddEnd(run, killed);
    }
}
