using System.Globalization;
using Pryvd.Guard.Native;

namespace Pryvd.Agent.Monitoring;

/// <summary>Measures the usage of processes including their descendants, with one scan of all processes.</summary>
internal sealed class ProcessTreeMeter(ProcFile files)
{
    private const double TicksPerSecond = 100;

    /// <summary>Returns the usage of each process tree.</summary>
    /// <param name="roots">Pids of the root processes, each of which is a session leader.</param>
    public Dictionary<int, Usage> Read(IReadOnlySet<int> roots)
    {
        var processes = roots.Count == 0 ? [] : All();
        return processes
            .Keys.Select(pid => (Pid: pid, Head: RootOf(pid, roots, processes)))
            .Where(one => one.Head > 0)
            .GroupBy(one => one.Head, one => one.Pid)
            .ToDictionary(tree => tree.Key, tree => Sum(tree, processes));
    }

    /// <summary>
    /// Sums the resource usage of a process tree, counting shared memory once. Disk I/O is not reported, because only a process's
    /// owner may read its I/O counters.
    /// </summary>
    private Usage Sum(IEnumerable<int> tree, Dictionary<int, Process> processes)
    {
        var (cpu, own, shared) = (0.0, 0L, 0L);
        foreach (var pid in tree)
        {
            var pages = files.Read(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/statm"));
            var common = ProcFile.Number(pages, 2);
            (cpu, own, shared) = (cpu + processes[pid].Cpu, own + ProcFile.Number(pages, 1) - common, Math.Max(shared, common));
        }

        return new Usage(cpu, (own + shared) * (double)Environment.SystemPageSize, double.NaN);
    }

    /// <summary>
    /// Finds the root process of a process tree by following parent pids. If a parent has exited, uses the Unix session id
    /// instead.
    /// </summary>
    private static int RootOf(int pid, IReadOnlySet<int> roots, Dictionary<int, Process> processes)
    {
        for (
            var (at, steps) = (pid, 0);
            steps < processes.Count && processes.TryGetValue(at, out var process);
            (at, steps) = (process.Parent, steps + 1)
        )
        {
            if (roots.Contains(at) || roots.Contains(process.Session))
            {
                return roots.Contains(at) ? at : process.Session;
            }
        }

        return 0;
    }

    private Dictionary<int, Process> All()
    {
        var all = new Dictionary<int, Process>();
        foreach (var pid in ProcessTable.Pids())
        {
            if (Parse(files.Read(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/stat"))) is { } process)
            {
                all[pid] = process;
            }
        }

        return all;
    }

    /// <summary>
    /// Parses /proc/PID/stat; see proc_pid_stat(5). The program name may contain spaces and parentheses. CPU time includes exited
    /// children.
    /// </summary>
    internal static Process? Parse(ReadOnlySpan<byte> stat)
    {
        var rest = stat[(stat.LastIndexOf((byte)')') + 1)..];
        return rest.Length == 0 || rest.Length == stat.Length
            ? null
            : new Process(
                (int)ProcFile.Number(rest, 1),
                (int)ProcFile.Number(rest, 3),
                (ProcFile.Number(rest, 11) + ProcFile.Number(rest, 12) + ProcFile.Number(rest, 13) + ProcFile.Number(rest, 14))
                    / TicksPerSecond
            );
    }

    /// <param name="Cpu">CPU time in seconds.</param>
    internal readonly record struct Process(int Parent, int Session, double Cpu);
}
