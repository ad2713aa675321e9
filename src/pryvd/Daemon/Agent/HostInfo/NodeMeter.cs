using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Health;

namespace Pryvd.Agent.HostInfo;

/// <summary>
/// Measures the capacity and load of this machine. The values are read from the kernel at most once per status report to the
/// leader.
/// </summary>
/// <param name="folders">The data folder and the folder of the homes, which may be on different disks. The fuller one counts.</param>
internal sealed class NodeMeter(params string[] folders)
{
    private const double SpareMemory = 0.10;
    private const double SpareDisk = 0.05;

    /// <summary>
    /// CPU load alone never lowers the placement score below this value. CPUs can be shared, so a busy node still receives
    /// instances if no better node exists.
    /// </summary>
    private const double MinLoadScore = 0.1;

    /// <summary>
    /// The placement score changes only in steps of this size, so that small changes in load are not reported to the leader.
    /// </summary>
    private const int Step = 10;

    public static NodeCapacity ReadCapacity() => CapacityOf(Memory().TotalKb);

    public NodeMeasure Measure(IReadOnlyDictionary<string, string> tags, int? scoreOfPlugins)
    {
        var memory = Memory();
        var disk = folders
            .Where((folder, position) => position == 0 || Directory.Exists(folder))
            .Select(folder => new DriveInfo(folder))
            .MinBy(FreeShareOf)!;
        var own = Score(Load() / Environment.ProcessorCount, memory.AvailableKb / (double)memory.TotalKb, FreeShareOf(disk));
        var capacity = CapacityOf(memory.TotalKb);
        return new NodeMeasure(
            capacity.CpuMillis,
            capacity.MemoryMb,
            disk.AvailableFreeSpace >> 20,
            Math.Min(own, scoreOfPlugins ?? own),
            tags
        );
    }

    /// <summary>Returns 100 while CPU, memory and disk have headroom, and 0 when memory or disk is exhausted.</summary>
    /// <param name="load">Runnable processes per CPU.</param>
    /// <param name="memory">Fraction of memory available.</param>
    /// <param name="disk">Fraction of the disk free.</param>
    internal static int Score(double load, double memory, double disk)
    {
        var worst = Math.Min(Math.Min(Math.Max(2 - load, MinLoadScore), memory / SpareMemory), disk / SpareDisk);
        return (int)Math.Ceiling(Math.Clamp(worst, 0, 1) * 100 / Step) * Step;
    }

    private static double FreeShareOf(DriveInfo disk) =>
        disk.TotalSize > 0 ? disk.AvailableFreeSpace / (double)disk.TotalSize : 1;

    private static NodeCapacity CapacityOf(long memoryKb) => new(Environment.ProcessorCount * 1_000, (int)(memoryKb >> 10));

    private static double Load() => double.Parse(File.ReadAllText("/proc/loadavg").Split(' ')[0], CultureInfo.InvariantCulture);

    private static (long TotalKb, long AvailableKb) Memory()
    {
        var lines = File.ReadLines("/proc/meminfo").Take(8).ToList();
        return (Line(lines, "MemTotal:"), Line(lines, "MemAvailable:"));
    }

    private static long Line(List<string> lines, string name) =>
        long.Parse(
            lines
                .First(l => l.StartsWith(name, StringComparison.Ordinal))[name.Length..]
                .Replace("kB", "", StringComparison.Ordinal),
            CultureInfo.InvariantCulture
        );
}
