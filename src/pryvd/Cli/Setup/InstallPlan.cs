using Pryvd.Hosting;
using Pryvd.Specs.Units;

namespace Pryvd.Cli.Setup;

/// <summary>Lists the software that is missing on one machine, and installs it.</summary>
/// <param name="Packages">The packages to install from the machine's own package repositories.</param>
/// <param name="Pryvd">The pryvd package file to install, or null if pryvd is already installed.</param>
/// <param name="UsesPodman">Whether podman is the container engine. If so, its socket must be enabled.</param>
internal sealed record InstallPlan(string PackageManager, IReadOnlyList<string> Packages, PackageFile? Pryvd, bool UsesPodman)
{
    public IEnumerable<string> Names => Pryvd is null ? Packages : Packages.Prepend(Pryvd.Name);

    /// <summary>The programs that must have a supported version, whether the machine has them or gets them.</summary>
    public IReadOnlyList<Prerequisite> Required { get; private init; } = [];

    public static InstallPlan Create(
        MachineSurvey machine,
        IReadOnlyList<PackageFile> files,
        bool wantsEngine,
        bool wantsNetwork = true
    )
    {
        var manager = machine.PackageManager!;
        var usesPodman = wantsEngine && !machine.Has("docker");
        var getsDebianPodman = usesPodman && !machine.Has("podman") && manager == "apt-get";
        (bool IsNeeded, Prerequisite Program)[] needs =
        [
            (wantsEngine, usesPodman ? Prerequisite.Podman : Prerequisite.Docker),
            (getsDebianPodman, Prerequisite.Iptables),
            (getsDebianPodman, Prerequisite.Catatonit),
            (true, Prerequisite.Restic),
            // Some distributions that use dnf have no Btrfs. The rpm recommends the package where it exists.
            (manager == "apt-get", Prerequisite.Btrfs),
            (true, wantsNetwork ? Prerequisite.Nft : Prerequisite.Nft with { Minimum = null }),
            (true, Prerequisite.Ip),
            (true, Prerequisite.Conntrack),
            (true, Prerequisite.Wg),
            (!machine.Has("kernel-wireguard"), Prerequisite.WireGuardGo),
        ];
        var programs = needs.Where(need => need.IsNeeded).Select(need => need.Program).ToList();
        return new InstallPlan(
            manager,
            [.. programs.Where(program => !machine.Has(program.Name)).Select(program => program.PackageFor(manager))],
            machine.IsPryvdInstalled ? null : files.First(file => file.Fits(machine)),
            usesPodman
        )
        {
            Required = [Prerequisite.Systemd, .. programs],
        };
    }

    /// <summary>Installs what is missing and starts the daemon. Every step can be repeated.</summary>
    /// <param name="user">The account that logs in with ssh. It gets access to the daemon's socket.</param>
    public async Task RunAsync(RemoteMachine machine, string user, Action<string> report, CancellationToken stop)
    {
        if (Names.Any() && PackageManager == "apt-get")
        {
            // Failures are ignored here, because they may be harmless: another process may hold the lock of dpkg, or one repository
            // may be unreachable. If packages are missing, the preflight has just updated the lists.
            var update = Packages.Count == 0 ? "apt_get update -q || true;" : "";
            var prepare = $"{{ dpkg --force-confold --configure -a || true; {update} }} >>$log 2>&1 9>&-";
            await machine.RunAsync("prepare the installation", PackageInstaller.Preamble + prepare);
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
