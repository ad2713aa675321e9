using System.Globalization;
using System.Text.Json.Nodes;
using Pryvd.Hosting;
using Pryvd.Network;

namespace Pryvd.Cli.Setup;

/// <summary>The state of a machine before pryvd is set up on it.</summary>
internal sealed class MachineSurvey
{
    /// <summary>Read-only shell script that prints the machine's properties as KEY=VALUE lines.</summary>
    public const string Script = """
        has() { command -v "$1" >/dev/null; }
        echo "time=$(date +%s)"
        echo "system=$(. /etc/os-release && echo "${PRETTY_NAME:-Linux}")"
        echo "architecture=$(uname -m)"
        echo "kernel=$(uname -r)"
        echo "glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null | cut -d' ' -f2)"
        echo "host_name=$(uname -n)"
        [ ! -d /run/systemd/system ] || echo program=systemd
        for program in apt-get dnf zypper pryvd podman restic btrfs nft wg wireguard-go ip conntrack; do
          ! has $program || echo "program=$program"
        done
        # The package podman-docker installs a script named docker, which is no engine.
        if has docker && ! grep -qsI podman "$(command -v docker)"; then echo program=docker; fi
        if [ -d /sys/module/wireguard ] || modprobe -n wireguard 2>/dev/null; then echo program=kernel-wireguard; fi
        [ -c /dev/fuse ] || echo fuse=missing
        ip -4 -o address show scope global 2>/dev/null | while read -r _ link _ address _; do
          case $link in docker* | podman* | br-* | cni* | virbr* | pryvd*) ;; *) echo "address=${address%/*}" ;; esac
        done
        # This looks up a route, and sends nothing.
        ip -4 -o route get 192.0.2.1 2>/dev/null | sed -n 's/.* src \([0-9.]*\).*/default_address=\1/p'
        if cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -qE ':1CF3 [0-9A-F]+:0000 0A'; then echo peer_port=taken; fi
        ss -Hlntup 2>/dev/null | while read -r protocol _ _ _ address _ users; do echo "listener=$protocol $address $users"; done
        ! has ufw || echo "ufw=$(ufw status verbose 2>/dev/null | tr '\n' ' ')"
        if has firewall-cmd && zone=$(firewall-cmd --get-default-zone 2>/dev/null); then
          echo "default_zone=$zone"
          echo "active_zones=$(firewall-cmd --get-active-zones 2>/dev/null | tr '\n' ' ')"
        fi
        if has dpkg-query; then
          case $(dpkg-query -Wf '${Status}' pryvd 2>/dev/null) in *half* | *unpacked) echo package=incomplete ;; esac
          echo "package_version=$(dpkg-query -Wf '${Version}' pryvd 2>/dev/null)"
        elif rpm --quiet -q pryvd 2>/dev/null; then
          echo "package_version=$(rpm -q --qf '%{VERSION}-%{RELEASE}' pryvd)"
        fi
        ! has pryvd || echo "program_version=$(pryvd version -o table | cut -d' ' -f2)"
        sed -n 's/^advertise: *\([^ #]*\).*/advertise=\1/p' /etc/pryvd/pryvd.yaml 2>/dev/null || true
        sed -n 's/^data_dir: *\([^#]*\).*/data_dir=\1/p' /etc/pryvd/pryvd.yaml 2>/dev/null || true
        for image in /var/lib/pryvd/homes/.storage/*/image; do
          [ ! -e "$image" ] || echo "in_image=$(basename "$(dirname "$image")")"
        done
        [ ! -e /var/lib/pryvd/identity/cluster.json ] || echo identity=present
        ! has pryvd || echo "status=$(pryvd status -o json 2>/dev/null | tr -d '\n')"
        """;

    private readonly ILookup<string, string> _values;
    private readonly JsonNode? _status;

    /// <param name="output">
    /// The output of <see cref="Script"/> and <see cref="DataDiskSetup.SurveyScript"/>, plus a line for the key login_address.
    /// </param>
    /// <param name="now">The time on the local machine when the script ran.</param>
    public MachineSurvey(string output, DateTimeOffset now)
    {
        _values = output
            .Split('\n')
            .Select(line => line.Split('=', 2))
            .Where(pair => pair.Length == 2)
            .ToLookup(pair => pair[0], pair => pair[1].Trim());
        _status = Formatting.JsonText.Value(Fact("status")) as JsonObject;
        ClockOffset = TimeSpan.FromSeconds(Number("time") - now.ToUnixTimeSeconds());
    }

    public string System => Fact("system");

    /// <summary>The machine's CPU architecture as reported by uname, such as x86_64.</summary>
    public string Architecture => Fact("architecture");

    public string Kernel => Fact("kernel");

    /// <summary>The version of glibc on the machine. Empty if the machine uses another C library.</summary>
    public string Glibc => Fact("glibc");

    /// <summary>
    /// The difference between the machine's clock and the local clock. Positive if the machine's clock is ahead.
    /// </summary>
    public TimeSpan ClockOffset { get; }

    /// <summary>The folder that is, or will contain, the node's data folder. The next three properties describe its disk.</summary>
    public string DataFolder => Fact("data_folder");

    public string FileSystem => Fact("file_system");

    public IReadOnlyList<string> MountOptions => Fact("mount_options").Split(',');

    public long FreeBytes => Number("free_kib") * 1024;

    /// <summary>The mount point that was given with --data-disk, or an empty string.</summary>
    public string DataDisk => Fact("disk");

    /// <summary>One of the words that <see cref="DataDiskSetup.SurveyScript"/> prints, or an empty string.</summary>
    public string DataDiskState => Fact("data_disk");

    /// <summary>The protocol, the local address and the processes of each listening socket, as ss prints them.</summary>
    public IEnumerable<string> Listeners => _values["listener"];

    /// <summary>The components whose data is in a <see cref="SnapshotStorage"/>.</summary>
    public IEnumerable<string> ComponentsInImages => _values["in_image"];

    public HostFirewall Firewall => new(Fact("ufw"), Fact("default_zone"), Fact("active_zones"));

    /// <summary>The machine's current or future node name.</summary>
    public string NodeName => Status("node") is { Length: > 0 } name ? name : Fact("host_name").ToLowerInvariant().Split('.')[0];

    /// <summary>The IPv4 addresses at which other machines may reach this one, beginning with the one that ssh used.</summary>
    public IReadOnlyList<string> Addresses =>
        [
            .. _values["login_address"]
                .Where(address => !address.StartsWith("127.", StringComparison.Ordinal))
                .Concat(_values["address"])
                .Where(address => Uri.CheckHostName(address) == UriHostNameType.IPv4)
                .Distinct(),
        ];

    /// <summary>The setting 'advertise' in the machine's configuration file, or null.</summary>
    public HostAndPort? Advertise => HostAndPort.Parse(Fact("advertise").Trim('"', '\''), DaemonOptions.DefaultPeerPort);

    /// <summary>The setting 'data_dir' in the machine's configuration file, or an empty string.</summary>
    public string DataDir => Fact("data_dir").Trim('"', '\'');

    /// <summary>The machine's package manager, or null if it has no supported one.</summary>
    public string? PackageManager => Array.Find(["apt-get", "dnf", "zypper"], Has);

    public bool IsPeerPortTaken => Fact("peer_port") == "taken";

    public bool IsFuseMissing => Fact("fuse") == "missing";

    public bool IsPryvdInstalled => Has("pryvd") && Fact("package") != "incomplete";

    /// <summary>The version of the installed pryvd package, such as 0.5.0-1. Empty if pryvd is not from a package.</summary>
    public string PackageVersion => Fact("package_version");

    /// <summary>Whether the running daemon has the version of the installed program.</summary>
    public bool IsDaemonCurrent => Status("version") == UpgradeChecks.ReleaseOf(Fact("program_version"));

    public bool IsDaemonRunning => _status is not null;

    /// <summary>Whether a node identity is stored on the machine, even if its daemon is not running.</summary>
    public bool HasIdentity => Fact("identity") == "present";

    /// <summary>
    /// The id of the cluster that the machine belongs to. Empty if the machine is in no cluster, or its daemon is not running.
    /// </summary>
    public string ClusterId => Status("cluster_id");

    public string ClusterName => Status("cluster");

    /// <summary>The number of the last recovery that the machine's node knows, or 0.</summary>
    public long Epoch => long.TryParse(Status("epoch"), CultureInfo.InvariantCulture, out var epoch) ? epoch : 0;

    /// <summary>Whether the other nodes have told the machine's node that it no longer belongs to them.</summary>
    public bool IsRefused => Status("denial").Length > 0;

    /// <summary>Whether the machine's node is asking the cluster to readmit it.</summary>
    public bool IsRejoining => Status("state") == "joining";

    public bool Has(string program) => _values["program"].Contains(program);

    /// <summary>Whether a daemon without the setting 'advertise' chooses this address before it has peers.</summary>
    public bool IsDefaultAddress(string host) => Fact("default_address") == host || Addresses.SequenceEqual([host]);

    private string Fact(string key) => _values[key].FirstOrDefault() ?? "";

    private string Status(string key) => _status?[key]?.ToString() ?? "";

    private long Number(string key) => long.TryParse(Fact(key), CultureInfo.InvariantCulture, out var number) ? number : 0;
}
