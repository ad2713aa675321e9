using Pryvd.Cli.Setup;

namespace Pryvd.Tests.Cli;

/// <summary>Checks for machines that the tests on booted machines cannot provide, such as other distributions.</summary>
public sealed class MachineChecksTests
{
    private const string Good = """
        time=1000
        system=Debian
        architecture=x86_64
        kernel=6.1.0-18-amd64
        glibc=2.36
        host_name=N1.example.com
        free_kib=9000000
        program=systemd
        program=apt-get
        address=10.0.0.1
        """;

    private static readonly PackageFile[] Packages = [new("pryvd_0.5.0-1_amd64.deb"), new("pryvd-0.5.0-1.aarch64.rpm")];

    [Fact]
    public void A_suitable_machine_has_no_problem() => Assert.Empty(MachineChecks.Problems(Survey(Good), Packages));

    [Theory]
    [InlineData("time=1000", "time=4600", "ahead of the clock")]
    [InlineData("time=1000", "time=1", "behind the clock")]
    [InlineData("x86_64", "aarch64", "no deb package of pryvd for aarch64")]
    [InlineData("apt-get", "dnf", "no rpm package of pryvd for x86_64")]
    [InlineData("apt-get", "apk", "not supported")]
    [InlineData("program=systemd", "", "not supported")]
    [InlineData("6.1.0", "4.19.0", "too old")]
    [InlineData("2.36", "", "glibc")]
    [InlineData("N1.example.com", "localhost.localdomain", "is not a valid node name")]
    [InlineData("9000000", "9000", "MiB free")]
    [InlineData("system=Debian", "peer_port=taken", "port 7411")]
    [InlineData("system=Debian", "data_dir=\"/mnt/disk\" ", "--data-disk")]
    [InlineData("system=Debian", "file_system=nfs4", "is on nfs4")]
    [InlineData("system=Debian", "mount_options=rw,noexec,relatime", "'noexec'")]
    [InlineData("system=Debian", "mount_options=ro", "'ro'")]
    [InlineData("system=Debian", "data_disk=missing", "is not mounted")]
    [InlineData("system=Debian", "identity=present", "no daemon answers")]
    [InlineData("address=10.0.0.1", "login_address=2001:db8::1", "no IPv4 address")]
    public void Each_obstacle_is_reported(string fact, string changed, string expected)
    {
        var problems = MachineChecks.Problems(Survey(Good.Replace(fact, changed, StringComparison.Ordinal)), Packages);

        Assert.Contains(expected, Assert.Single(problems), StringComparison.Ordinal);
    }

    [Fact]
    public void An_existing_docker_and_the_kernels_WireGuard_are_used()
    {
        var plan = InstallPlan.Create(Survey(Good + "\nprogram=docker\nprogram=kernel-wireguard"), Packages, wantsEngine: true);

        Assert.Empty(plan.Packages.Intersect(["podman", "wireguard-go"]));
        Assert.Equal(Packages[0], plan.Pryvd);
    }

    [Theory]
    [InlineData("dnf", "iproute")]
    [InlineData("zypper", "iproute2")]
    public void A_machine_without_apt_gets_the_rpm_and_its_own_package_names(string manager, string iproute)
    {
        var machine = Good.Replace("apt-get", manager, StringComparison.Ordinal)
            .Replace("x86_64", "aarch64", StringComparison.Ordinal);

        var plan = InstallPlan.Create(Survey(machine + "\nprogram=kernel-wireguard"), Packages, wantsEngine: true);

        Assert.Equal(["podman", "restic", "nftables", iproute, "conntrack-tools", "wireguard-tools"], plan.Packages);
        Assert.Equal(Packages[1], plan.Pryvd);
    }

    private static MachineSurvey Survey(string output) => new(output, DateTimeOffset.FromUnixTimeSeconds(1000));
}
