using System.Text.RegularExpressions;

namespace Pryvd.Hosting;

/// <summary>Software that pryvd needs on a node. The manual's table of minimum versions is generated from <see cref="All"/>.</summary>
/// <param name="Name">For a program, the name of its executable.</param>
/// <param name="Minimum">The oldest supported version, or null if any version will do.</param>
internal sealed partial record Prerequisite(string Name, string? Minimum, string Purpose)
{
    private const string Always = "every node";
    private const string Network = "the private network";

    public static readonly Prerequisite Linux = new("Linux", "5.3", Always);
    public static readonly Prerequisite Glibc = new("glibc", "2.28", Always);
    public static readonly Prerequisite Systemd = new("systemctl", "243", Always) { Package = "systemd" };
    public static readonly Prerequisite Restic = new("restic", "0.14", "backups") { VersionArguments = "version" };
    public static readonly Prerequisite Btrfs = new("btrfs", null, "data on Btrfs") { Package = "btrfs-progs" };
    public static readonly Prerequisite Docker = new("docker", "20.10", "containers");
    public static readonly Prerequisite Podman = new("podman", "4.3", "containers");
    public static readonly Prerequisite Iptables = new("iptables", null, "the networks of podman");
    public static readonly Prerequisite Catatonit = new("catatonit", null, "the init process of podman");
    public static readonly Prerequisite Nft = new("nft", "1.0.6", Network) { Package = "nftables" };
    public static readonly Prerequisite Ip = new("ip", null, Network) { Package = "iproute2", DnfPackage = "iproute" };
    public static readonly Prerequisite Conntrack = new("conntrack", null, Network)
    {
        Package = "conntrack-tools",
        AptPackage = "conntrack",
    };
    public static readonly Prerequisite Wg = new("wg", null, Network) { Package = "wireguard-tools" };
    public static readonly Prerequisite WireGuardGo = new("wireguard-go", null, $"{Network} on a kernel without WireGuard");
    public static readonly Prerequisite Nginx = new("nginx", "1.19.5", "HTTPS")
    {
        AptPackage = "nginx-light",
        VersionArguments = "-v 2>&1",
    };

    // Fedora's package is named golang-github-acme-lego. dnf also finds a package by one of its files.
    public static readonly Prerequisite Lego = new("lego", "4", "certificates") { DnfPackage = "/usr/bin/lego" };
    public static readonly Prerequisite Curl = new("curl", "7.52", "certificates");
    public static readonly Prerequisite OpenSsl = new("openssl", "1.1.1", "certificates") { VersionArguments = "version" };
    public static readonly Prerequisite Gdnsd = new("gdnsd", "3", "a delegated name") { VersionArguments = "2>&1" };

    public static readonly IReadOnlyList<Prerequisite> Programs =
    [
        Systemd,
        Restic,
        Btrfs,
        Docker,
        Podman,
        Iptables,
        Catatonit,
        Nft,
        Ip,
        Conntrack,
        Wg,
        WireGuardGo,
        Nginx,
        Lego,
        Curl,
        OpenSsl,
        Gdnsd,
    ];

    public static IEnumerable<Prerequisite> All => [Linux, Glibc, .. Programs];

    /// <summary>The shell arguments that make the program print its version on standard output.</summary>
    public string VersionArguments { get; private init; } = "--version";

    private string Package { get; init; } = Name;

    private string? AptPackage { get; init; }

    private string? DnfPackage { get; init; }

    public string PackageFor(string manager) =>
        manager switch
        {
            "apt-get" => AptPackage ?? Package,
            "dnf" => DnfPackage ?? Package,
            _ => Package,
        };

    /// <summary>Whether the text names an unsupported version. Some builds print no version, and are accepted.</summary>
    public bool IsTooOld(string text) =>
        Minimum is not null && VersionIn(text) is { Length: > 0 } found && Parse(found) < Parse(Minimum);

    /// <summary>Returns the first version in a program's output or a package's version, without its epoch, or an empty string.</summary>
    public static string VersionIn(string text) => FirstVersion().Match(text).Groups[1].Value;

    private static Version Parse(string version) => Version.Parse(string.Join('.', $"{version}.0.0".Split('.')[..3]));

    [GeneratedRegex(@"(?<![\w.])(?:v|[0-9]+:)?([0-9]{1,9}(?:\.[0-9]{1,9}){0,2})")]
    private static partial Regex FirstVersion();
}
