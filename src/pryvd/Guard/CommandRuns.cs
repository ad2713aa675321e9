using Pryv.Internal.V1;
using Pryvd.Guard.Isolation;
using Pryvd.Guard.Native;
using Pryvd.Guard.Protocol;

namespace Pryvd.Guard;

/// <summary>
/// Runs short commands on behalf of the daemon. They run in the guard process, because children of the daemon would inherit the
/// restrictions of the daemon's systemd unit. Used only by the main thread.
/// </summary>
/// <param name="marker">
/// A random id that marks the processes started by this supervisor, in case several supervisors run on one machine.
/// </param>
internal sealed class CommandRuns(string marker)
{
    private const int MaxCommands = 1_000;

    private readonly List<CommandRun> _runs = [];
    private long _startedCount;

    public IReadOnlyList<CommandRun> All => _runs;

    /// <summary>Milliseconds until the next running command times out and must be killed, or -1 if none has a timeout.</summary>
    public int NextTimeoutMs =>
        _runs.Where(run => !run.IsKilled).Select(run => run.EndBootMs).DefaultIfEmpty(long.MaxValue).Min()
            is var end
                and < long.MaxValue
            ? (int)Math.Clamp(end - BootClock.NowMs(), 0, int.MaxValue)
            : -1;

    /// <param name="alive">
    /// The running programs of all instances. Needed to run a command inside the Linux namespaces of an isolated clone.
    /// </param>
    /// <exception cref="GuardException">The command could not be started.</exception>
    public void Start(GuardCommand request, GuardCaller caller, ulong id, IEnumerable<Run> alive)
    {
        if (_runs.Count >= MaxCommands)
        {
            throw new GuardException(
                $"{MaxCommands} commands are running, which is the limit. Look for health checks that hang or run too often."
            );
        }

        var line = $"{MarkedCommands.Variable}={marker}.{++_startedCount}";
        var pid = Sandbox.Spawn(request.Isolation, alive, () => Spawner.Spawn(request, request.Environment.Append(line)));
        var process = ProcessHandle.Open(pid) ?? throw new GuardException($"Process {pid} exited before it could be monitored.");
        _runs.Add(new CommandRun(caller, id, process, line, BootClock.NowMs() + Math.Max(0, request.TimeoutMs)));
    }

    /// <summary>
    /// Handles the exit of a command's process. Kills its process group, so that commands such as health checks leave no
    /// processes behind.
    /// </summary>
    public GuardReply HandleExit(CommandRun run)
    {
        var exit = run.Process.PeekExit();
        _ = Sys.Kill(-run.Process.Pid, PosixSignals.Kill);
        run.Process.Reap();
        run.Process.Dispose();
        _runs.Remove(run);
        var end = new GuardCommandEnd();
        if (!run.IsKilled && exit is { } known)
        {
            const int bySignal = 128;
            end.ExitCode = known.ExitCode ?? bySignal + known.Signal;
        }

        return new GuardReply { Id = run.Id, CommandEnded = end };
    }

    public void Cancel(GuardCaller caller, ulong id) => Kill(_runs.Where(run => run.Caller == caller && run.Id == id));

    /// <summary>Sends a signal to a command, so that the command can clean up before it exits.</summary>
    public void Signal(GuardCaller caller, ulong id, int signal)
    {
        foreach (var run in _runs.Where(run => run.Caller == caller && run.Id == id))
        {
            _ = Sys.Kill(-run.Process.Pid, signal);
            MarkedCommands.Signal(line => line == run.Marker, signal);
        }
    }

    /// <summary>Kills the commands of a disconnected caller, or all commands if the caller is null.</summary>
    public void CancelAll(GuardCaller? caller = null) => Kill(_runs.Where(run => caller is null || run.Caller == caller));

    public void KillTimedOut()
    {
        if (NextTimeoutMs == 0)
        {
            var now = BootClock.NowMs();
            Kill(_runs.Where(run => run.EndBootMs <= now));
        }
    }

    /// <summary>
    /// Kills the commands that a previous guard process started, because nothing enforces their timeouts any more.
    /// </summary>
    public void KillOrphans()
    {
        var prefix = $"{MarkedCommands.Variable}={marker}.";
        _ = MarkedCommands.Kill(line => line.StartsWith(prefix, StringComparison.Ordinal) && !IsInContainer(line));
        Containers.CommandProcesses.Signal(IsInContainer, PosixSignals.Kill);

        bool IsInContainer(string line) => line.StartsWith($"{prefix}inside.", StringComparison.Ordinal);
    }

    // Kills the commands and all their processes, including those that left the process group. Scans the process table only once.
    private void Kill(IEnumerable<CommandRun> some)
    {
        var runs = some.Where(run => !run.IsKilled).ToList();
        foreach (var run in runs)
        {
            run.IsKilled = true;
            _ = Sys.Kill(-run.Process.Pid, PosixSignals.Kill);
        }

        if (runs.Count > 0)
        {
            var markers = runs.Select(run => run.Marker).ToHashSet();
            _ = MarkedCommands.Kill(markers.Contains);
        }
    }
}

/// <summary>A running short command.</summary>
/// <param name="caller">
/// The client connection that requested the command. The command is killed when the connection closes.
/// </param>
/// <param name="id">The request id.</param>
/// <param name="marker">The environment variable that marks every process that the command starts.</param>
internal sealed class CommandRun(GuardCaller caller, ulong id, ProcessHandle process, string marker, long endBootMs)
{
    public GuardCaller Caller => caller;

    public ulong Id => id;

    public ProcessHandle Process => process;

    public string Marker => marker;

    /// <summary>Deadline at which the command is killed.</summary>
    public long EndBootMs => endBootMs;

    public bool IsKilled { get; set; }
}
