using Pryvd.Specs.Units;

namespace Pryvd.Cli.Setup;

/// <summary>Lists the software that is missing on one machine, and installs it.</summary>
/// <param name="Packages">The packages to install from the machine's own package repositories.</param>
/// <param name="Pryvd">The pryvd package file to install, or null if pryvd is already installed.</param>
/// <param name="UsesPodman">Whether podman is the container engine. If so, its socket must be enabled.</param>
internal sealed record InstallPlan(string PackageManager, IReadOnlyList<string> Packages, PackageFile? Pryvd, bool UsesPodman)
{
    public IEnumerable<string> Names => Pryvd is null ? Packages : Packages.Prepend(Pryvd.Name);

    public static InstallPlan Create(MachineSurvey machine, IReadOnlyList<PackageFile> files, bool wantsEngine)
    {
        var isDebian = machine.PackageManager == "apt-get";
        var usesPodman = wantsEngine && !machine.Has("docker");
        (bool IsMissing, string Package)[] needs =
        [
            (usesPodman && !machine.Has("podman"), "podman"),
            (usesPodman && !machine.Has("podman") && isDebian, "iptables"),
            (usesPodman && !machine.Has("podman") && isDebian, "catatonit"),
            (!machine.Has("restic"), "restic"),
            (!machine.Has("nft"), "nftables"),
            (!machine.Has("ip"), machine.PackageManager == "dnf" ? "iproute" : "iproute2"),
            (!machine.Has("conntrack"), isDebian ? "conntrack" : "conntrack-tools"),
            (!machine.Has("wg"), "wireguard-tools"),
            (!machine.Has("kernel-wireguard") && !machine.Has("wireguard-go"), "wireguard-go"),
        ];
        return new InstallPlan(
            machine.PackageManager!,
            [.. needs.Where(need => need.IsMissing).Select(need => need.Package)],
            machine.IsPryvdInstalled ? null : files.First(file => file.Fits(machine)),
            usesPodman
        );
    }

    /// <summary>Installs what is missing and starts the daemon. Every step can be repeated.</summary>
    /// <param name="user">The account that logs in with ssh. It gets access to the daemon's socket.</param>
    public async Task RunAsync(RemoteMachine machine, string user, Action<string> report, CancellationToken stop)
    {
        if (Names.Any() && PackageManager == "apt-get")
        {
            // Failures of dpkg and apt-get are ignored here, because they may be harmless: another apt process may hold the lock,
            // or one repository may be unreachable.
            report("updating the package lists");
            const string prepare = "{ dpkg --force-confold --configure -a || true; apt-get update -q || true; } >>$log 2>&1 9>&-";
            await machine.RunAsync("update the package lists", PackageInstaller.Preamble + prepare);
        }

        if (Packages.Count > 0)
        {
            report($"installing {string.Join(", ", Packages)}");
            await machine.RunAsync("install packages", PackageInstaller.Preamble + string.Join('\n', InstallSteps()));
        }

        if (Pryvd is not null)
        {
            report($"installing {Pryvd.Name}");
            await new PackageInstaller(machine, PackageManager, Pryvd, stop).InstallAsync();
        }

        List<string> steps = ["logged systemctl enable --now pryvd-guard.service pryvd.service"];
        if (UsesPodman)
        {
            steps.Add("logged systemctl enable --now podman.socket");
        }

        if (machine.UsesSudo)
        {
            steps.Add($"logged gpasswd -a {ShellQuote.Quote(user)} pryvd");
        }

        await machine.RunAsync("start pryvd", PackageInstaller.Preamble + string.Join('\n', steps));
    }

    /// <summary>
    /// Debian's WireGuard packages recommend a kernel module. On a machine that does not run Debian's own kernel, apt would
    /// install a kernel to provide it, so these packages are installed without their recommendations.
    /// </summary>
    private IEnumerable<string> InstallSteps() =>
        Packages
            .GroupBy(package =>
                PackageManager == "apt-get" && package.StartsWith("wireguard-", StringComparison.Ordinal)
                    ? $"{PackageInstaller.InstallCommand(PackageManager)} --no-install-recommends"
                    : PackageInstaller.InstallCommand(PackageManager)
            )
            .Select(packages => $"logged {packages.Key} {string.Join(' ', packages)}");
}
