using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// Decides which mirrored instances get the gate, which holds their packets instead of their calls. It covers only containers whose
/// one way out is their own network. See Mirror/Gate/DESIGN.md.
/// </summary>
internal static class Gates
{
    /// <summary>Begins the status of an instance whose standby has writes that its own disk may have lost.</summary>
    public const string HomeHasCrashed = "its machine has restarted without a shutdown";

    /// <summary>Settings with which a container can pass on data unseen, or remove the gate's rules.</summary>
    private static readonly string[] OpenSettings = ["privileged", "pid", "devices", "device_cgroup_rules"];

    private static readonly string[] OpenCapabilities = ["ALL", "NET_ADMIN", "SYS_ADMIN"];

    /// <summary>Returns why the calls of a mirrored component wait for the standby, or null if it gets the gate.</summary>
    public static string? FindObstacle(ComponentSpec spec) =>
        spec switch
        {
            _ when Standbys.IsCopy(spec) => "nothing waits for its copy",
            { UsesGate: false } => "its file sets 'gate: false'",
            { Parts.Count: 0 } => "it uses the node's network",
            { HasDatabases: true } or { Kind: MemberKind.Database } =>
                "its database runs apart, and each query would wait for the standby",
            _ => FindWayOut(spec),
        };

    /// <summary>Returns how a service can pass on data outside its project's network, as a sentence, or null.</summary>
    public static string? FindWayOut(ComponentSpec spec) =>
        spec
            .Parts.Select(part => FindObstacle(part) is { } cause ? $"{part.Name} {cause}" : null)
            .FirstOrDefault(cause => cause is not null);

    /// <summary>Returns why a mirrored instance has no gate, or null if it has one or that is not known yet.</summary>
    public static string? Explain(Assignment assignment) =>
        assignment.History.Sync switch
        {
            { IsMirrored: false } or { IsGated: true } => null,
            _ when Standbys.IsCopy(assignment.Spec) => null,
            _ when FindObstacle(assignment.Spec) is { } obstacle => obstacle,
            { InSync: true } => "its mirror is from before an upgrade, or its node's kernel lacks NFQUEUE",
            _ => null,
        };

    /// <summary>Returns what a container with its own network can reach besides, as the predicate of a sentence, or null.</summary>
    public static string? FindWayOut(IReadOnlyDictionary<string, IReadOnlyList<string>> settings)
    {
        if (Array.Find(OpenSettings, settings.ContainsKey) is { } setting)
        {
            return $"sets '{setting}'";
        }

        if (settings.GetValueOrDefault("ipc") is ["host"] || !ContainerSettings.UseNodeKernel(settings))
        {
            return $"sets '{(ContainerSettings.UseNodeKernel(settings) ? "ipc" : "runtime")}'";
        }

        if (settings.GetValueOrDefault("cap_add", []).FirstOrDefault(CanRemoveRules) is { } capability)
        {
            return $"has the capability {capability}";
        }

        if (HostMount.AllIn(settings).FirstOrDefault(LeadsOut) is { } mount)
        {
            return $"mounts {mount.Source} of the node";
        }

        var shares = settings.GetValueOrDefault(ContainerSettings.Shares, []);
        if (shares.Any(FstabEntry.IsOnNode))
        {
            return "mounts a volume of the node";
        }

        return shares.Any(IsWritable) ? "can write to a share" : null;
    }

    private static string? FindObstacle(PartSpec part) =>
        part is { Image: null } or { Network: PartNetwork.Node } ? "uses the node's network" : FindWayOut(part.Container);

    private static bool CanRemoveRules(string capability) =>
        OpenCapabilities.Contains(
            capability.Replace("CAP_", "", StringComparison.OrdinalIgnoreCase),
            StringComparer.OrdinalIgnoreCase
        );

    /// <summary>Any folder can get a socket or a pipe, which take data also through a read-only mount.</summary>
    private static bool LeadsOut(HostMount mount) => !MachineNeeds.IsTimeZoneFile(mount.Source);

    private static bool IsWritable(string share) =>
        FstabEntry.ParseFields(share) is not [_, _, _, var options] || !options.Split(',').Contains("ro");
}
