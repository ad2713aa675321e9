using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryv.V1;
using Pryvd.Health;
using Pryvd.Model.Alerts;
using Pryvd.Model.Messages;
using NodeRole = Pryvd.Model.NodeRole;

namespace Pryvd.Cli.Setup;

/// <summary>Decides whether a node can be upgraded, and whether the cluster can spare a daemon.</summary>
internal static class UpgradeChecks
{
    private const long MinFreeBytes = 512L << 20;

    /// <summary>From this release on, a Btrfs image does not grow, and only a reboot moves its data out.</summary>
    private static readonly Version FixedImagesRelease = new(0, 11);

    public static bool IsJoined(Node node) => node.State is not ("discovered" or "commissioning" or "decommissioned");

    public static IEnumerable<string> Problems(MachineSurvey machine, string clusterId, IReadOnlyList<PackageFile> packages)
    {
        if (!machine.IsDaemonRunning)
        {
            yield return "no daemon answers. See 'systemctl status pryvd' on that machine.";
        }
        else if (machine.ClusterId != clusterId)
        {
            yield return "the machine is not a node of this cluster.";
        }
        else if (machine.PackageManager is null || machine.PackageVersion.Length == 0)
        {
            yield return "pryvd was not installed from a package. Upgrade this node by hand, and name only the other machines.";
        }
        else if (!packages.Any(package => package.Fits(machine)))
        {
            yield return MachineChecks.NoPackage(machine);
        }

        foreach (
            var component in MachineChecks.VersionOf(machine.PackageVersion) < FixedImagesRelease
                ? machine.ComponentsInImages
                : []
        )
        {
            yield return $"the data of {component} is still in a Btrfs image, which the new release does not enlarge. "
                + $"'{Suggestion.Restart.For(component)}' moves it to the plain disk.";
        }

        if (machine.FreeBytes < MinFreeBytes)
        {
            yield return $"/var/lib has {machine.FreeBytes >> 20} MiB free, and the upgrade needs {MinFreeBytes >> 20} MiB.";
        }
    }

    /// <summary>Compares only the first two numbers, because the formats of stored data change only with these.</summary>
    public static bool IsDowngrade(MachineSurvey machine, string packageVersion) =>
        MachineChecks.VersionOf(packageVersion) < MachineChecks.VersionOf(machine.PackageVersion);

    /// <summary>A release runs only beside the one before it. A development build has no minor version.</summary>
    public static bool SkipsRelease(Node node, string packageVersion)
    {
        var (running, next) = (MachineChecks.VersionOf(node.Version), MachineChecks.VersionOf(packageVersion));
        return running.Major == next.Major && running >= new Version(0, 1) && next.Minor > running.Minor + 1;
    }

    /// <summary>
    /// Names the guards and mirrors that are older than their daemons, which the next release does not work with. Once a node runs
    /// that release, its processes are expected to be older, and the first run of the command has made this check.
    /// </summary>
    public static IEnumerable<string> OutdatedProcesses(StatusReply status, IEnumerable<Node> nodes, string packageVersion) =>
        nodes.All(node => MachineChecks.VersionOf(node.Version) < MachineChecks.VersionOf(packageVersion))
            ? status
                .Needs.Where(need => need.Code == AlertCode.GuardOutdated.Name || need.Code == AlertCode.MirrorOutdated.Name)
                .Select(need => need.Text)
            : [];

    /// <summary>Returns a program's version as its daemon reports it, without the suffix that names the commit.</summary>
    public static string ReleaseOf(string programVersion) => programVersion.Split('-', '+')[0];

    public static bool IsUpToDate(MachineSurvey machine, string packageVersion) =>
        machine.IsPryvdInstalled && machine.PackageVersion == packageVersion && machine.IsDaemonCurrent;

    /// <summary>Says whether the quorum allows a restart of the node's daemon now.</summary>
    public static QuorumVerdict QuorumOf(StatusReply status, string node)
    {
        var members = new List<Pryv.Consensus.Membership.Member>();
        var nodes = new List<QuorumNode>();
        foreach (var member in status.Members)
        {
            if (MemberId.TryParse(member.Member_, out var id))
            {
                members.Add(new(id, member.Id, member.Address, Enum.Parse<MemberRole>(member.Role, ignoreCase: true)));
                var isAlive = member is { Problem: "", State: not ("unreachable" or "dead") };
                nodes.Add(
                    new QuorumNode(member.Name, id, isAlive, member.State is "maintenance" or "decommissioning", NodeRole.Auto)
                );
            }
        }

        return new QuorumBudget(new Configuration(members, []), nodes).Evaluate(node, Departure.SwitchOff, mayHandOver: false);
    }

    /// <summary>Names the components whose mirrors were running on the upgraded nodes, and how to renew them.</summary>
    public static IEnumerable<string> OutdatedMirrors(IEnumerable<Component> components, IReadOnlyList<string> upgraded) =>
        from component in components
        where component.Instances.Any(instance => instance.Standby is { Mirrored: true } && upgraded.Contains(instance.Node))
        select $"The mirror of {component.Name} keeps its version until the next restart: '{Suggestion.Restart.For(component.Name)}'.";

    /// <summary>Lists the reasons not to restart a daemon now.</summary>
    /// <param name="ignored">The components that need not be healthy.</param>
    public static IEnumerable<string> Blockers(
        StatusReply status,
        IEnumerable<Node> nodes,
        IEnumerable<Component> components,
        IReadOnlyCollection<string> ignored
    )
    {
        // A node in maintenance keeps that state while it is off, so the connections to the members are checked as well.
        var silent = nodes
            .Where(node => node.State is "unreachable" or "dead")
            .Select(node => node.Name)
            .Union(status.Members.Where(member => member.Problem.Length > 0).Select(member => member.Name))
            .Select(name => $"{name} does not answer; 'pryvd status' shows what to do.");
        var unhealthy =
            from component in components
            where !ignored.Contains(component.Name)
            from instance in component.Instances.Where(instance => instance.Missing.Length > 0).Take(1)
            select $"{instance.Id} {instance.Missing}. Repair it, or add '--ignore {component.Name}'.";
        return silent.Concat(unhealthy);
    }
}
