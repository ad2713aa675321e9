using Pryv.Internal.V1;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Native;
using Pryvd.Guard.Output;

namespace Pryvd.Guard;

/// <summary>A run that the guard tracks: one that it started or adopted, or one that has ended.</summary>
internal sealed class Run(RunKey key, GuardRecord record, RunFile file)
{
    private const int DefaultGraceMs = 10_000;

    public RunKey Key => key;

    public GuardRecord Record => record;

    public RunFile File => file;

    /// <summary>The main process, or null after it has exited. A unit's exit status may still be unknown then.</summary>
    public ProcessHandle? Process { get; set; }

    /// <summary>Null after the run has ended, or if its pipes were lost.</summary>
    public OutputPipes? Pipes { get; set; }

    /// <summary>Whether this guard started the process, and will therefore get its exit code.</summary>
    public bool IsChild { get; set; }

    /// <summary>The last stop signal that this guard sent, or 0.</summary>
    public int SentSignal { get; set; }

    /// <summary>Whether the run's record still has to be written to disk.</summary>
    public bool IsUnsaved { get; set; }

    public bool IsAlive => Record.Run.End is null;

    /// <summary>
    /// Whether the run is a systemd unit. systemd is then the parent of its processes and receives their output.
    /// </summary>
    public bool IsUnit => Record.Run.Unit.Length > 0;

    /// <summary>Whether the unit has its own systemd settings for starting and stopping.</summary>
    public bool HasSettings => Record.KillMode.Length > 0;

    /// <summary>Whether a stop ends only the main process and leaves its children running. Never true for a leased run.</summary>
    public bool LeavesOthers => Record.KillMode is "process" or "none" && !IsLeased;

    /// <summary>The process group of the main process.</summary>
    public int Group => Record.Group > 0 ? Record.Group : Record.Run.Pid;

    /// <summary>
    /// Whether the run is a container. The engine is then the parent of its processes and receives their output.
    /// </summary>
    public bool IsContainer => Record.Run.Container.Length > 0;

    /// <summary>Supervises the container. Null for other kinds of run.</summary>
    public ContainerSupervisor? Supervisor { get; set; }

    /// <summary>Why the fence killed the container's main process.</summary>
    public FenceCause Killed { get; set; }

    /// <summary>When the main process exited, or 0 while it runs. The run itself may not be over yet.</summary>
    public long EndedBootMs { get; set; }

    /// <summary>The processes that the guard waits for after the main process has exited.</summary>
    public IReadOnlyList<ProcessHandle> Remaining { get; private set; } = [];

    /// <summary>Descriptors that become readable when a process of the run exits.</summary>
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

    /// <summary>The stop signal and the grace period of the run.</summary>
    public (int Signal, int GraceMs) StopPolicy =>
        Record.Run is { StopSignal: > 0 and <= PosixSignals.Highest } run
            ? (run.StopSignal, run.StopGraceMs)
            : (PosixSignals.Terminate, DefaultGraceMs);

    /// <summary>Whether the run may continue: no stop was requested and its lease has not expired.</summary>
    public bool IsWanted => !Record.StopAsked && !HasLostLease;

    public bool HasLostLease => IsLeased && Record.Run.LeaseEndBootMs <= BootClock.NowMs();

    /// <summary>Replaces the set of processes to wait for.</summary>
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
