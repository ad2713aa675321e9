using EndToEnd.Harness;

namespace EndToEnd.Components;

/// <summary>Finds and signals the other processes of a node besides its daemon: the guard and the instances.</summary>
internal static class NodeProcesses
{
    /// <summary>Returns the pids of a node's instances, found by their environment.</summary>
    public static IReadOnlyList<int> Components(Node node, string instance = "") =>
        [
            .. ProcFiles
                .Pids()
                .Where(pid =>
                    Environment(pid) is var all
                    && all.Contains($"PRYVD_SOCKET={node.Socket}")
                    && (instance.Length == 0 || all.Contains($"PRYVD_INSTANCE={instance}"))
                ),
        ];

    /// <summary>Finds the guard by its command line, because .NET cannot read a file that the guard has locked.</summary>
    public static int? Guard(Node node) =>
        ProcFiles
            .Pids()
            .Where(pid =>
                ProcFiles.Read(pid, "cmdline").Contains($"\0guard\0--data-dir\0{node.DataDir}\0", StringComparison.Ordinal)
            )
            .Select(pid => (int?)pid)
            .FirstOrDefault();

    /// <summary>Simulates a power loss: kills the daemon, the guard and the instances.</summary>
    public static void KillAll(Node node) => KillAll(node, leaders: []);

    private static void KillAll(Node node, HashSet<int> leaders)
    {
        if (node.IsRunning)
        {
            node.Kill();
        }

        if (Guard(node) is { } guard)
        {
            Signals.Send(guard, Signals.Kill);
        }

        foreach (var pid in InstanceProcesses(node, leaders))
        {
            Signals.Send(pid, Signals.Kill);
        }
    }

    /// <summary>
    /// Kills all processes of a node and waits until they have exited, so that none writes to the node's folder any more. This
    /// includes processes that were started while the others were being listed.
    /// </summary>
    public static void KillAllAndWait(Node node)
    {
        // A process that is started just before its parent is killed can be found only by its session.
        HashSet<int> leaders = [];
        var isEmpty = SpinWait.SpinUntil(
            () =>
            {
                KillAll(node, leaders);
                return Guard(node) is null && !InstanceProcesses(node, leaders).Exists(IsAlive);
            },
            Until.DefaultTimeout
        );
        Assert.True(isEmpty, $"processes of {node.Name} do not exit");
    }

    /// <summary>
    /// Returns the instances and all processes that they started. Also searches the arguments, because some programs, such as
    /// nginx, overwrite their environment.
    /// </summary>
    /// <param name="leaders">The instances that earlier calls have found. The current ones are added.</param>
    private static List<int> InstanceProcesses(Node node, HashSet<int> leaders)
    {
        leaders.UnionWith(Components(node));
        leaders.UnionWith(
            ProcFiles.Pids().Where(pid => ProcFiles.Read(pid, "cmdline").Contains($"{node.DataDir}/", StringComparison.Ordinal))
        );
        return [.. ProcFiles.Pids().Where(pid => leaders.Contains(pid) || leaders.Contains(SessionOf(pid)))];
    }

    private static int SessionOf(int pid) =>
        ProcFiles.Read(pid, "stat").Split(')')[^1].Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, _, _, var session, ..]
            ? int.Parse(session, System.Globalization.CultureInfo.InvariantCulture)
            : 0;

    /// <summary>Simulates a frozen machine: suspends the daemon, the guard and the instances.</summary>
    public static void PauseAll(Node node)
    {
        Signals.Send(Guard(node)!.Value, Signals.Stop);
        node.Pause();
        Components(node).ToList().ForEach(pid => Signals.Send(pid, Signals.Stop));
    }

    /// <summary>Resumes all processes of the node, the guard last. The kernel has killed a guard whose lease has ended.</summary>
    public static void ResumeAll(Node node)
    {
        var guard = Guard(node);
        Components(node).ToList().ForEach(pid => Signals.Send(pid, Signals.Continue));
        node.Resume();
        if (guard is { } alive)
        {
            Signals.Send(alive, Signals.Continue);
        }
    }

    public static bool IsAlive(int pid) =>
        Directory.Exists($"/proc/{pid}") && !ProcFiles.Read(pid, "stat").Contains(") Z ", StringComparison.Ordinal);

    private static string[] Environment(int pid) => ProcFiles.Read(pid, "environ").Split('\0');
}
