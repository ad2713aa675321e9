using System.Globalization;
using Pryvd.Hosting;

namespace Pryvd.Agent.Monitoring;

/// <summary>Reads network traffic counters from /proc/net/dev.</summary>
internal sealed class NetworkMeter(ProcFile files)
{
    private const string HostDevicesFile = "/proc/net/dev";
    private const int SentBytesColumn = 8;

    /// <summary>
    /// The network namespaces whose traffic was already counted in the current sample. Several processes may share a namespace,
    /// and its traffic must be counted only once. Traffic in the host's namespace is not counted for any instance.
    /// </summary>
    private readonly HashSet<ulong> _counted = [];

    public void StartRound()
    {
        _counted.Clear();
        _counted.Add(FileStat.FromPath(HostDevicesFile)?.Inode ?? 0);
    }

    /// <summary>
    /// Returns the bytes received and sent in a process's network namespace. Returns NaN for the host's namespace or a namespace
    /// that was already counted.
    /// </summary>
    public double Read(int pid)
    {
        // The file's inode identifies the network namespace. Querying the namespace itself requires a capability that the daemon
        // lacks.
        var path = string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/net/dev");
        return FileStat.FromPath(path) is { } stat && _counted.Add(stat.Inode)
            ? Bytes(files.Read(path), name => name != "lo")
            : double.NaN;
    }

    /// <summary>
    /// Whether a network device counts toward the node's traffic. Bridges and tunnels are excluded, because their traffic also
    /// passes through a physical device. If no physical device exists, as in a container, all devices except loopback count.
    /// </summary>
    public static bool IsPhysicalDevice(string name) =>
        name != "lo" && (Directory.Exists($"/sys/class/net/{name}/device") || !_hasDevices.Value);

    private static readonly Lazy<bool> _hasDevices = new(() =>
        Directory.Exists("/sys/class/net")
        && Directory.EnumerateDirectories("/sys/class/net").Any(device => Directory.Exists($"{device}/device"))
    );

    internal static double Bytes(ReadOnlySpan<byte> text, Func<string, bool> counts)
    {
        var sum = 0.0;
        foreach (var range in text.Split((byte)'\n'))
        {
            var line = text[range];
            var end = line.IndexOf((byte)':');
            if (end > 0 && counts(ProcFile.Text(line[..end]).Trim()))
            {
                sum += ProcFile.Number(line[(end + 1)..], 0) + ProcFile.Number(line[(end + 1)..], SentBytesColumn);
            }
        }

        return sum;
    }
}
