using Pryv.Internal.V1;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Native;
using Pryvd.Guard.Output;
using Pryvd.Model.Components;

namespace Pryvd.Guard;

/// <summary>
/// One execution of an instance's program, as tracked by the guard process. The program was started either by this guard process
/// or by a previous one, and may already have exited.
/// </summary>
internal sealed class Run(RunKey key, GuardRecord record, RunFile file)
{
    private const int DefaultGraceMs = 10_000;

    public RunKey Key => key;

    public GuardRecord Record => record;

    public RunFile File => file;

    /// <summary>The main process, or null after it has exited. For a systemd unit, the exit status may arrive later.</summary>
    public ProcessHandle? Process { get; set; }

    /// <summary>The output pipes. Null after the program has ended, or if the pipes were lost.</summary>
    public OutputPipes? Pipes { get; set; }

    /// <summary>Whether the program is a child of this guard process, which therefore receives its exit code.</summary>
    public bool IsChild { get; set; }

    /// <summary>The last stop signal that this guard process sent to the program, or 0.</summary>
    public int SentSignal { get; set; }

    /// <summary>Whether the record of this process has changes that are not yet written to disk.</summary>
    public bool IsUnsaved { get; set; }

    public bool IsAlive => Record.Run.End is null;

    /// <summary>
    /// Whether the program runs as a systemd unit. systemd is then the parent of its processes and receives their output.
    /// </summary>
    public bool IsUnit => Record.Run.Unit.Length > 0;

    /// <summary>Whether the unit has its own systemd settings for starting and stopping.</summary>
    public bool HasSettings => Record.KillMode.Length > 0;

    /// <summary>
    /// Whether stopping the instance kills only its main process and leaves the children running. Always false if the instance
    /// needs a lease.
    /// </summary>
    public bool LeavesOthers => Record.KillMode is "process" or "none" && !IsLeased;

    /// <summary>The process group of the main process.</summary>
    public int Group => Record.Group > 0 ? Record.Group : Record.Run.Pid;

    /// <summary>
    /// Whether the program runs in a container. The container engine is then the parent of its processes and receives their
    /// output.
    /// </summary>
    public bool IsContainer => Record.Run.Container.Length > 0;

    /// <summary>Supervises the container. Null if the program does not run in a container.</summary>
    public ContainerSupervisor? Supervisor { get; set; }

    /// <summary>Whether the container outlives this run, and has not been removed yet.</summary>
    public bool IsKept => Record.Run.Kept.Length > 0;

    public bool IsBeingRemoved { get; set; }

    public int FailedRemovals { get; set; }

    /// <summary>The earliest time for the next attempt to remove a kept container.</summary>
    public long RemoveAtBootMs { get; set; }

    /// <summary>Why the container's main process was killed, if it was: its lease or its grace period expired.</summary>
    public FenceCause Killed { get; set; }

    /// <summary>
    /// When the main process exited, or 0 while it is running. Other processes of the instance may still be running.
    /// </summary>
    public long EndedBootMs { get; set; }

    /// <summary>The instance's other processes that still have to exit after its main process has exited.</summary>
    public IReadOnlyList<ProcessHandle> Remaining { get; private set; } = [];

    /// <summary>Descriptors that become readable when one of the monitored processes exits.</summary>
    public IEnumerable<int> Awaited
    {
        get
        {
            if (EndedBootMs > 0)
            {
                return Remaining.Select(process => process.Descriptor);
            }

            return Process is { } main ? [main.Descriptor] : [];
        }
    }

    public bool IsLeased => Record.Run.HasLeaseEndBootMs;

    /// <summary>The signal and the grace period used to stop the program.</summary>
    public (int Signal, int GraceMs) StopPolicy =>
        Record.Run is { StopSignal: > 0 and <= PosixSignals.Highest } run
            ? (run.StopSignal, run.StopGraceMs)
            : (PosixSignals.Terminate, DefaultGraceMs);

    /// <summary>Whether the program may keep running: no stop was requested and its lease has not expired.</summary>
    public bool IsWanted => !Record.StopAsked && !HasLostLease;

    public bool HasLostLease => IsLeased && Record.Run.LeaseEndBootMs <= BootClock.NowMs();

    /// <summary>When the lease expiry was last set.</summary>
    public long LeaseSetBootMs { get; set; } = BootClock.NowMs();

    /// <summary>Whether the program got its stop signal because its lease was about to expire.</summary>
    public bool IsStoppedByLease { get; set; }

    /// <summary>When the program gets its stop signal unless its lease is renewed. Null if no such signal is pending.</summary>
    public long? LeaseStopBootMs =>
        IsLeased
        && !Record.StopAsked
        && EndedBootMs == 0
        && LeaseStop.SignalAtMs(Record.Run.LeaseEndBootMs, Record.Run.LeaseEndBootMs - LeaseSetBootMs, StopPolicy.GraceMs)
            is { } signalAt
            ? Math.Max(signalAt, PromisedUntilBootMs)
            : null;

    /// <summary>Until this time the other guards have promised that no node takes the instance over.</summary>
    public long PromisedUntilBootMs { get; set; }

    public void Await(IEnumerable<ProcessHandle> remaining)
    {
        Remaining.ToList().ForEach(process => process.Dispose());
        Remaining = [.. remaining];
    }

    public void RemoveExited()
    {
        var ended = Remaining.Where(process => process.WaitForExit(0)).ToList();
        Remaining = [.. Remaining.Except(ended)];
        ended.ForEach(process => process.Dispose());
    }

    public LogDestination Logs => new(Record.LogFolder, Record.LogFileBytes, Record.LogFiles);
}
