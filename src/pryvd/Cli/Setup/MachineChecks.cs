using System.Text.RegularExpressions;
using Pryvd.Cli.Parsing;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Cli.Setup;

/// <summary>
/// Checks whether machines can become nodes. Each problem is reported as one sentence that includes the remedy.
/// </summary>
internal static partial class MachineChecks
{
    private const long MinFreeBytes = 1L << 30;

    /// <summary>
    /// Maximum allowed clock error. The cluster tolerates wrong clocks, but package repositories and certificate authorities do
    /// not.
    /// </summary>
    private static readonly TimeSpan MaxClockOffset = TimeSpan.FromMinutes(5);

    public static IEnumerable<string> Problems(MachineSurvey machine, IReadOnlyList<PackageFile> packages)
    {
        if (machine.PackageManager is null || !machine.Has("systemd"))
        {
            yield return $"{machine.System} is not supported: pryvd needs systemd, and apt-get, dnf or zypper.";
        }
        else if (!machine.IsPryvdInstalled && !packages.Any(package => package.Fits(machine)))
        {
            yield return NoPackage(machine);
        }

        if (Prerequisite.Linux.IsTooOld(machine.Kernel))
        {
            yield return $"Linux {machine.Kernel} is too old; pryvd needs {Prerequisite.Linux.Minimum} or newer.";
        }

        if (machine.Glibc.Length == 0 || Prerequisite.Glibc.IsTooOld(machine.Glibc))
        {
            yield return $"{machine.System} does not have glibc {Prerequisite.Glibc.Minimum} or newer. Use a newer distribution.";
        }

        if (machine.ClockOffset.Duration() > MaxClockOffset)
        {
            var direction = machine.ClockOffset > TimeSpan.Zero ? "ahead of" : "behind";
            yield return $"the machine's clock is {DurationText.Format(machine.ClockOffset.Duration())} {direction} the clock of "
                + "this computer. Correct the wrong clock, for example with 'timedatectl set-ntp true'.";
        }

        if (!Names.IsName(machine.NodeName) || machine.NodeName == "localhost")
        {
            yield return $"the host name '{machine.NodeName}' is not a valid node name. Set another with 'hostnamectl set-hostname "
                + "NAME'.";
        }

        if (machine.FreeBytes < MinFreeBytes && !machine.IsPryvdInstalled)
        {
            yield return $"{machine.DataFolder} has {machine.FreeBytes >> 20} MiB free, and the installation needs {MinFreeBytes >> 20} MiB.";
        }

        foreach (var problem in DataDiskSetup.Problems(machine))
        {
            yield return problem;
        }

        if (machine.IsPeerPortTaken && !machine.Has("pryvd"))
        {
            yield return $"another program listens on port {DaemonOptions.DefaultPeerPort}; 'ss -ltnp' shows which one.";
        }

        if (machine.DataDir.TrimEnd('/') is not GuardOptions.DefaultDataDir && machine.DataDir.Length > 0)
        {
            yield return "/etc/pryvd/pryvd.yaml sets data_dir, but the package's services keep their data in "
                + $"{GuardOptions.DefaultDataDir}. Remove the setting, and give the mount point of that disk to --data-disk.";
        }

        if (machine.HasIdentity && !machine.IsDaemonRunning)
        {
            yield return "the machine has pryvd data in /var/lib/pryvd, but no daemon answers. See 'systemctl status pryvd'.";
        }

        if (machine.Addresses.Count == 0)
        {
            yield return "the machine has no IPv4 address. Set up machines that have only IPv6 with 'pryvd init' and 'pryvd join'.";
        }
    }

    /// <summary>Returns what limits a machine as a node, but does not stop its setup.</summary>
    public static IEnumerable<string> Warnings(MachineSurvey machine)
    {
        if (machine.IsFuseMissing)
        {
            yield return "/dev/fuse is missing, so 'standby: continuous' cannot mirror writes here, and a failover loses the "
                + "latest ones. Run 'modprobe fuse', or enable FUSE for the container that the machine runs in.";
        }
    }

    public static string NoPackage(MachineSurvey machine)
    {
        var kind = machine.PackageManager == "apt-get" ? "deb" : "rpm";
        var runtime = machine.Architecture == "aarch64" ? "linux-arm64" : "linux-x64";
        return $"there is no {kind} package of pryvd for {machine.Architecture}. "
            + $"Download one or build it with 'make {kind} RUNTIME={runtime}', and pass it with --package. "
            + "The client of a release has all packages in the folder 'packages', which must stay beside the program.";
    }

    /// <summary>Reads the first two numbers of a version.</summary>
    public static Version VersionOf(string text) =>
        Version.TryParse(LeadingVersion().Match(text).Value, out var version) ? version : new Version(0, 0);

    [GeneratedRegex(@"\A\d+\.\d+")]
    private static partial Regex LeadingVersion();
}
