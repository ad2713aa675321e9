using System.Globalization;
using System.Text;

namespace Pryvd.Agent.Monitoring;

/// <summary>Reads the cgroup usage counters of a container or unit.</summary>
internal sealed class ControlGroups(ProcFile files, string root = "/sys/fs/cgroup", string processes = "/proc")
{
    private const double Micro = 1_000_000;

    /// <summary>Reads the usage of a process's cgroup.</summary>
    /// <param name="pid">The main process of the container or unit.</param>
    /// <returns>
    /// Null if the process has no cgroup of its own, the machine uses cgroup v1, or the memory controller is not enabled.
    /// </returns>
    public Usage? Read(int pid)
    {
        if (
            PathOf(files.Read(string.Create(CultureInfo.InvariantCulture, $"{processes}/{pid}/cgroup")))
                is not { Length: > 1 } path
            || ProcFile.After(files.Read($"{root}{path}/cpu.stat"), "usage_usec"u8) is not (>= 0 and var cpu)
        )
        {
            return null;
        }

        var current = files.Read($"{root}{path}/memory.current");
        if (current.Length == 0)
        {
            return null;
        }

        // Inactive page cache is not counted, because the kernel can reclaim it.
        var memory = ProcFile.Number(current, 0);
        var reclaimable = ProcFile.After(files.Read($"{root}{path}/memory.stat"), "inactive_file"u8);
        return new Usage(cpu / Micro, memory - reclaimable, Transferred(files.Read($"{root}{path}/io.stat")));
    }

    /// <summary>Returns the cgroup v2 path, which is on the line that starts with "0::".</summary>
    private static string PathOf(ReadOnlySpan<byte> groups)
    {
        var at = groups.IndexOf("0::"u8);
        return at < 0 ? "" : Encoding.UTF8.GetString(groups[(at + 3)..]).Split('\n')[0];
    }

    /// <summary>Returns the bytes read and written, summed over all disks.</summary>
    private static double Transferred(ReadOnlySpan<byte> text)
    {
        var sum = 0.0;
        foreach (var word in text.SplitAny(" \n"u8))
        {
            var item = text[word];
            sum += item.StartsWith("rbytes="u8) || item.StartsWith("wbytes="u8) ? ProcFile.Number(item[7..], 0) : 0;
        }

        return text.Length == 0 ? double.NaN : sum;
    }
}
