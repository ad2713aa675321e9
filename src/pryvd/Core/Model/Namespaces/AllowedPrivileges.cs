using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Namespaces;

/// <summary>
/// The privileges beyond <see cref="Confinement"/> that give no root on the node. An administrator allows one for a project by
/// deploying it. The project's credential may then keep it, but neither add nor widen it.
/// </summary>
internal static class AllowedPrivileges
{
    /// <summary>A project at this port could pose as the node, and collect the passwords of its administrators.</summary>
    private const int SshPort = 22;

    /// <summary>These act on the container's own network, memory and processes.</summary>
    private static readonly string[] RootlessCapabilities = ["IPC_LOCK", "NET_ADMIN", "NET_BROADCAST", "SYS_NICE"];

    /// <summary>Whether an administrator of the cluster has granted the credential for named projects.</summary>
    public static bool ApplyTo(ClusterState state, Grant grant) =>
        grant.Projects.Count > 0 && state.Grants.GetValueOrDefault(grant.CreatedBy) is not { IsRestricted: true };

    /// <summary>Removes the privileges that a deployed spec has too, so that <see cref="Confinement"/> judges only the rest.</summary>
    public static ComponentSpec Without(ComponentSpec spec, IEnumerable<ComponentSpec> deployed)
    {
        spec = spec.WithAllParts();
        var allowing = deployed.Select(item => item.WithAllParts()).ToList();
        var ports = allowing.SelectMany(item => item.Ports).Where(MayBeAllowed).Select(ExposureOf).ToHashSet();
        var parts = allowing.SelectMany(item => item.Parts).ToLookup(part => part.Name);
        return spec with
        {
            Ports = [.. spec.Ports.Where(port => !ports.Contains(ExposureOf(port)))],
            Parts = [.. spec.Parts.Select(part => Without(part, parts[part.Name]))],
        };
    }

    private static PartSpec Without(PartSpec part, IEnumerable<PartSpec> deployed)
    {
        bool IsAllowed(string name, string value) =>
            MayBeAllowed(name, value) && deployed.Any(other => other.Container.GetValueOrDefault(name, []).Contains(value));

        var settings = part.Container.ToDictionary();
        foreach (var (name, values) in part.Container)
        {
            settings[name] = [.. values.Where(value => !IsAllowed(name, value))];
        }

        return part with
        {
            Container = settings,
            Address = deployed.Any(other => other.Address == part.Address) ? "" : part.Address,
        };
    }

    private static bool MayBeAllowed(string setting, string value) =>
        setting is "gpus" or "oom_score_adj" or "ulimits"
        || (setting == "cap_add" && RootlessCapabilities.Contains(Capabilities.Normalize(value)));

    private static bool MayBeAllowed(PortSpec port) =>
        port.Fixed is { } number and not SshPort && !Confinement.DaemonPorts.Contains(number);

    /// <summary>Leaves out where the port leads within the project.</summary>
    private static (int?, PortProtocol, string, bool, bool, bool) ExposureOf(PortSpec port) =>
        (port.Fixed, port.Protocol, port.Address, port.IsLocal, port.IsPublic, port.Exposure == PortExposure.AllNodes);
}
