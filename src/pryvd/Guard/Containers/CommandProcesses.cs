using System.Globalization;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Terminates the processes of a command in a container without leaving orphans. Orphans would be inherited by the container's
/// main process. If that process is PostgreSQL, it treats an orphan killed by a signal as a database crash. Each process is
/// therefore signalled only after it has reaped its children.
/// </summary>
internal sealed class CommandProcesses
{
    private const int ReapTimeoutMs = 2_000;

    /// <summary>
    /// How long child processes get to handle a signal. After this time their parent process is signalled too, even if the
    /// children are still running.
    /// </summary>
    private const int CleanupTimeoutMs = 60_000;

    private const int MaxDepth = 64;
    private const int StackBytes = 512 << 10;

    /// <summary>The signals that ask a process to terminate: SIGHUP, SIGINT, SIGQUIT, SIGKILL and SIGTERM.</summary>
    private static readonly int[] _endingSignals = [PosixSignals.HangUp, 2, 3, PosixSignals.Kill, PosixSignals.Terminate];

    private readonly int _signal;
    private readonly HashSet<int> _visited = [];

    private CommandProcesses(int signal) => _signal = signal;

    /// <summary>Kills the processes and waits until that is done, which can take seconds.</summary>
    /// <param name="isOurs">Returns whether an environment entry (NAME=VALUE) identifies a process of the command.</param>
    /// <returns>Whether any process was killed.</returns>
    public static bool Kill(Func<string, bool> isOurs)
    {
        var roots = RootsOf(isOurs);
        Start(roots, PosixSignals.Kill)?.Join();
        return roots.Count > 0;
    }

    /// <summary>Kills all descendants of a process and waits until that is done, which can take seconds.</summary>
    /// <returns>Whether the process had children.</returns>
    public static bool KillChildren(int pid)
    {
        var children = ChildrenOf(pid);
        Start(children, PosixSignals.Kill)?.Join();
        return children.Count > 0;
    }

    /// <summary>Sends a signal to the processes, without waiting.</summary>
    /// <param name="isOurs">Returns whether an environment entry (NAME=VALUE) identifies a process of the command.</param>
    public static void Signal(Func<string, bool> isOurs, int signal)
    {
        if (_endingSignals.Contains(signal))
        {
            Start(RootsOf(isOurs), signal);
        }
        else
        {
            MarkedCommands.Signal(isOurs, signal);
        }
    }

    // Signals the processes on a dedicated thread, because the kernel releases all processes traced with ptrace when the tracing
    // thread ends. If the signal is SIGKILL, the guard process waits for this thread before it exits.
    private static Thread? Start(List<int> roots, int signal)
    {
        if (roots.Count == 0)
        {
            return null;
        }

        var processes = new CommandProcesses(signal);
        var thread = new Thread(() => roots.ForEach(pid => processes.End(pid, 0)), StackBytes)
        {
            Name = "end command",
            IsBackground = signal != PosixSignals.Kill,
        };
        thread.Start();
        return thread;
    }

    /// <summary>
    /// Returns the command's top-level processes. Orphans that the container's main process has adopted are left out, so they
    /// keep running.
    /// </summary>
    private static List<int> RootsOf(Func<string, bool> isOurs)
    {
        var marked = ProcessTable.WithVariable(MarkedCommands.Variable, isOurs).Select(process => process.Pid).ToHashSet();
        return [.. marked.Where(pid => !AncestorsOf(pid).Any(above => marked.Contains(above) || IsMainProcess(above)))];
    }

    /// <summary>Returns the ancestors in the same pid namespace, nearest first.</summary>
    private static IEnumerable<int> AncestorsOf(int pid)
    {
        var levels = NamespacePidsOf(pid).Length;
        for (var depth = 0; depth < MaxDepth && ProcessTable.Find(pid) is { Parent: > 0 } stat; depth++)
        {
            pid = stat.Parent;
            if (NamespacePidsOf(pid).Length != levels)
            {
                yield break;
            }

            yield return pid;
        }
    }

    private static bool IsMainProcess(int pid) => NamespacePidsOf(pid) is [_, .., "1"];

    /// <summary>Returns the pid of a process in each namespace that contains it, outermost first.</summary>
    private static string[] NamespacePidsOf(int pid)
    {
        var line = Array.Find(Read($"/proc/{pid}/status").Split('\n'), line =>
            line.StartsWith("NSpid:", StringComparison.Ordinal)
        );
        return line?.Split('\t')[1..] ?? [];
    }

    /// <summary>
    /// Terminates a process after its children have exited. Meanwhile ptrace lets the process advance only one system call at a
    /// time, so that a shell cannot start its next command when a child exits. If ptrace is forbidden, the process is polled
    /// instead.
    /// </summary>
    private void End(int pid, int depth)
    {
        if (!_visited.Add(pid) || ProcessTable.Find(pid) is not { } stat)
        {
            return;
        }

        using var traced = TracedProcess.Attach(pid);
        if (depth < MaxDepth)
        {
            ChildrenOf(pid).ForEach(child => End(child, depth + 1));
        }

        var deadline = BootClock.NowMs() + (ProcessTable.HasDefaultAction(pid, _signal) ? CleanupTimeoutMs : ReapTimeoutMs);
        for (var idlePolls = 0; IsAlive() && BootClock.NowMs() < deadline; idlePolls++)
        {
            var isStopped = traced?.PollStopped() == true;
            var children = depth < MaxDepth ? ChildrenOf(pid) : [];
            if (children.Count == 0 && (isStopped || traced is null))
            {
                break;
            }

            children.ForEach(child => End(child, depth + 1));
            if (isStopped)
            {
                traced!.Step();
                idlePolls = 0;
            }

            _ = Sys.Poll([], 0, Math.Min(1 + (idlePolls / 10), 50));
        }

        if (IsAlive())
        {
            _ = Sys.Kill(pid, _signal);
            _ = Sys.Kill(pid, PosixSignals.Continue);
        }

        bool IsAlive() => ProcessTable.Find(pid)?.StartTicks == stat.StartTicks;
    }

    /// <summary>Returns the child processes of all threads of a process, including zombies.</summary>
    private static List<int> ChildrenOf(int pid)
    {
        try
        {
            return
            [
                .. Directory
                    .GetDirectories($"/proc/{pid}/task")
                    .SelectMany(thread => Read($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries))
                    .Select(child => int.Parse(child, CultureInfo.InvariantCulture)),
            ];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Reads a /proc file. Returns an empty string if the process has exited.</summary>
    private static string Read(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
