using System.Globalization;
using System.Net;
using EndToEnd.Harness;

namespace EndToEnd.Faults.Lab;

/// <summary>Hosts in network namespaces on a private bridge. Hosts are numbered from 0, like nodes.</summary>
public sealed class LabNetwork : IDisposable
{
    private const int PeerPort = 7411;
    private static int _instanceCount;

    private readonly string _prefix = $"pv{Environment.ProcessId}x{Interlocked.Increment(ref _instanceCount)}";
    private readonly int _hosts;

    public LabNetwork(int hosts)
    {
        _hosts = hosts;
        Script("up", Text(hosts));
    }

    /// <summary>The environment for a daemon on each host.</summary>
    public Habitat[] Habitats =>
        [.. Enumerable.Range(0, _hosts).Select(host => HabitatIn($"{_prefix}-{host + 1}", $"10.77.0.{host + 1}"))];

    public string Namespace(int host) => $"/run/netns/{_prefix}-{host + 1}";

    /// <summary>Returns the environment for a daemon at an address in a network namespace.</summary>
    public static Habitat HabitatIn(string ns, string address) =>
        new()
        {
            CommandPrefix = ["nsenter", $"--net=/run/netns/{ns}"],
            Listen = new IPEndPoint(IPAddress.Parse(address), PeerPort),
        };

    /// <summary>Drops all packets from <paramref name="from"/> to <paramref name="to"/>.</summary>
    public void Cut(int from, int to) => Script("cut", Text(from + 1), Text(to + 1));

    /// <summary>
    /// Lets only this many more bytes pass from one host to another, until <see cref="RemoveQuota"/> is called. A transfer then
    /// stops part-way, however late the test looks at it.
    /// </summary>
    public void SetQuota(int from, int to, long bytes) =>
        Nft(
            to,
            "add table inet limited; add chain inet limited input { type filter hook input priority 1; }; "
                + $"add rule inet limited input ip saddr 10.77.0.{from + 1} quota over {bytes} bytes drop"
        );

    /// <summary>Drops all packets for a host's peer port, as a firewall does.</summary>
    public void ClosePeerPort(int host) =>
        Nft(
            host,
            "add table inet closed; add chain inet closed input { type filter hook input priority 1; }; "
                + $"add rule inet closed input tcp dport {PeerPort} drop"
        );

    public void DropIpv6(int host) => Nft(host, "add rule inet lab input meta nfproto ipv6 meta l4proto tcp drop");

    public void RemoveQuota(int to) => Nft(to, "delete table inet limited");

    public void CutBoth(int a, int b)
    {
        Cut(a, b);
        Cut(b, a);
    }

    public void Isolate(int host)
    {
        foreach (var other in OthersThan(host))
        {
            CutBoth(host, other);
        }
    }

    /// <summary>
    /// Simulates a power loss: disconnects the host first, so that no connection is closed cleanly, and kills all its processes.
    /// </summary>
    public void PowerOff(int host)
    {
        Unplug(host);
        foreach (
            var pid in Shell
                .Run("ip", "netns", "pids", $"{_prefix}-{host + 1}")
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        )
        {
            Shell.TryRun("kill", "-9", pid);
        }
    }

    public void Unplug(int host) => Script("link", Text(host + 1), "down");

    public void PlugIn(int host) => Script("link", Text(host + 1), "up");

    /// <summary>Runs <c>ip</c> on a host. The host's interface to the other hosts is host0.</summary>
    public void Ip(int host, params string[] arguments) => Shell.Run("ip", ["-n", $"{_prefix}-{host + 1}", .. arguments]);

    /// <summary>Runs a program on a host and returns true if it exited with code 0.</summary>
    public bool Try(int host, string program, params string[] arguments) =>
        Shell.TryRun("nsenter", [$"--net=/run/netns/{_prefix}-{host + 1}", program, .. arguments]).ExitCode == 0;

    /// <summary>Replaces all addresses of the host, as a new DHCP lease would.</summary>
    public void Readdress(int host, params string[] addresses)
    {
        Ip(host, "addr", "flush", "dev", "host0", "scope", "global");
        foreach (var address in addresses)
        {
            Ip(host, ["addr", "add", address, "dev", "host0", .. address.Contains(':') ? new[] { "nodad" } : []]);
        }
    }

    public void Heal() => Script("heal", Text(_hosts));

    public IEnumerable<int> OthersThan(int host) => Enumerable.Range(0, _hosts).Where(other => other != host);

    public void Dispose() => Script("down", Text(_hosts));

    private void Nft(int host, string commands) => Shell.Run("nsenter", $"--net={Namespace(host)}", "nft", commands);

    private void Script(string verb, params string[] arguments) =>
        Shell.Run("bash", [Shell.Script("net.sh"), verb, _prefix, .. arguments]);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
