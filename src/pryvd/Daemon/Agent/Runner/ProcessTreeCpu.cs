using System.Globalization;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Reads the CPU time of a process and its descendants from /proc. The counter of a container's control group would include its
/// health checks.
/// </summary>
internal static class ProcessTreeCpu
{
    private const int MsPerTick = 10;
    private const int MaxProcesses = 256;

    /// <summary>The fields utime, stime, cutime and cstime, counted from the end of the command name.</summary>
    private static readonly Range TimeFields = 11..15;

    public static long ReadMs(int pid)
    {
        List<string> tree = [pid.ToString(CultureInfo.InvariantCulture)];
        var ticks = 0L;
        for (var next = 0; next < Math.Min(tree.Count, MaxProcesses); next++)
        {
            try
            {
                var stat = File.ReadAllText($"/proc/{tree[next]}/stat");
                var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
                ticks += fields[TimeFields].Sum(field => long.Parse(field, CultureInfo.InvariantCulture));
                foreach (var thread in Directory.GetDirectories($"/proc/{tree[next]}/task"))
                {
                    tree.AddRange(File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries));
                }
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The process has just exited. The next reading finds its time in that of its parent.
            }
        }

        return ticks * MsPerTick;
    }
}
