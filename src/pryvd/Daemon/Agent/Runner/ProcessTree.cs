using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Agent.Runner;

/// <summary>Reads from /proc what a process and its descendants are doing. A container's control group would include its health checks.</summary>
internal static partial class ProcessTree
{
    private const int MsPerTick = 10;
    private const int MaxProcesses = 256;

    /// <summary>The fields utime, stime, cutime and cstime, counted from the end of the command name.</summary>
    private static readonly Range TimeFields = 11..15;

    public static long ReadCpuMs(int pid) =>
        MsPerTick
        * Read(pid, "stat")
            .SelectMany(stat => stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[TimeFields])
            .Sum(field => long.Parse(field, CultureInfo.InvariantCulture));

    /// <summary>
    /// PostgreSQL listens from its start, but refuses clients until its recovery has ended. A primary then starts to write WAL, and a
    /// follower to receive it.
    /// </summary>
    public static bool IsPostgresRecovering(int pid) =>
        Read(pid, "comm").Contains("postgres\n") && !Read(pid, "cmdline").Any(WalProcessTitle().IsMatch);

    /// <summary>Returns one file of each process.</summary>
    private static IEnumerable<string> Read(int pid, string name)
    {
        List<string> tree = [pid.ToString(CultureInfo.InvariantCulture)];
        for (var next = 0; next < Math.Min(tree.Count, MaxProcesses); next++)
        {
            string content;
            try
            {
                content = File.ReadAllText($"/proc/{tree[next]}/{name}");
                foreach (var thread in Directory.GetDirectories($"/proc/{tree[next]}/task"))
                {
                    tree.AddRange(File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries));
                }
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The process has just exited. The next reading finds its time in that of its parent.
                continue;
            }

            yield return content;
        }
    }

    [GeneratedRegex("^postgres: .*wal ?(writer|receiver)")]
    private static partial Regex WalProcessTitle();
}
