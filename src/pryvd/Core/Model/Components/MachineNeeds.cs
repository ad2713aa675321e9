using System.Net;
using System.Runtime.CompilerServices;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// Finds what an instance needs of its machine, and decides whether another node has it. A folder of the same name may be an empty
/// mount point, so another node counts as alike only if the file's constraints name it.
/// </summary>
internal static class MachineNeeds
{
    /// <summary>Paths that every machine has, and whose content does not belong to one machine.</summary>
    private static readonly string[] CommonPaths =
    [
        "/dev/fuse",
        "/dev/net",
        "/dev/net/tun",
        "/dev/null",
        "/dev/random",
        "/dev/urandom",
        "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/ssl/certs/ca-certificates.crt",
        "/lib/modules",
        "/sys/fs/cgroup",
        "/usr/lib/modules",
    ];

    /// <summary>A service that can write to these folders may keep its own certificates there.</summary>
    private static readonly string[] CertificateFolders = ["/etc/pki/ca-trust", "/etc/ssl/certs", "/usr/share/ca-certificates"];

    private static readonly ConditionalWeakTable<ComponentSpec, IReadOnlyList<MachineNeed>> _cache = [];

    /// <summary>Returns the needs of a spec's containers. Those that only its own machine meets come first.</summary>
    public static IReadOnlyList<MachineNeed> For(ComponentSpec spec) => _cache.GetValue(spec, Collect);

    /// <summary>Returns the need because of which no planned work moves the instance, or null.</summary>
    public static MachineNeed? FindTie(ComponentSpec spec) =>
        For(spec) is [{ Hardware: null } need, ..] && !NamedNodes(spec).Skip(1).Any() ? need : null;

    /// <summary>Returns the need because of which a person must choose the instance's next machine, or null.</summary>
    public static MachineNeed? FindIrreplaceable(ComponentSpec spec) =>
        For(spec) is [{ Hardware: null, HasSubstitute: false } need, ..] && !NamedNodes(spec).Any() ? need : null;

    /// <summary>Returns a need that a node other than the instance's own does not meet, or null.</summary>
    /// <param name="latest">The component's latest spec, because an instance on a dead node gets no new constraints.</param>
    public static MachineNeed? FindUnmet(ComponentSpec spec, ComponentSpec latest, Node other)
    {
        var needs = For(spec);
        return needs.Count == 0 || NamedNodes(latest).Contains(other.Name)
            ? null
            : needs.FirstOrDefault(need => need.Hardware is null || !NodeHardware.Of(other).Contains(need.Hardware));
    }

    /// <inheritdoc cref="FindUnmet(ComponentSpec, ComponentSpec, Node)"/>
    public static MachineNeed? FindUnmet(ClusterState state, Assignment assignment, Node other) =>
        FindUnmet(
            assignment.Spec,
            state.Running.Components.GetValueOrDefault(assignment.Instance.Component)?.Spec ?? assignment.Spec,
            other
        );

    /// <summary>Returns a need that the node of the instance's standby does not meet, or null.</summary>
    public static MachineNeed? FindUnmetOnStandby(ClusterState state, Assignment assignment) =>
        assignment.Standby is { } id && state.Nodes.Find(id) is { } node ? FindUnmet(state, assignment, node) : null;

    /// <summary>Returns the kinds of hardware that a node must have. A file that names its nodes vouches for them.</summary>
    public static IEnumerable<string> HardwareOf(ComponentSpec spec) =>
        For(spec).Count == 0 || NamedNodes(spec).Any() ? [] : For(spec).Select(need => need.Hardware).OfType<string>();

    /// <summary>Returns the service with only those mounts that are stored in the data folder, or that come with the deploy.</summary>
    public static PartSpec WithoutNodeMounts(this PartSpec part) =>
        part with
        {
            Container = part
                .Container.Where(setting => setting.Key is not (ContainerSettings.Machine or ContainerSettings.Shares))
                .ToDictionary(),
        };

    /// <summary>Compose files mount these files without ':ro', although nothing writes to them. A container runs without them.</summary>
    public static bool IsTimeZoneFile(string path) => path is "/etc/localtime" or "/etc/timezone";

    /// <summary>Returns the nodes that the constraints list by name.</summary>
    public static IEnumerable<string> NamedNodes(this ComponentSpec spec) =>
        spec.Constraints.Where(item => item is { Key: NodeTags.Node, Not: false }).SelectMany(item => item.Values).Distinct();

    private static List<MachineNeed> Collect(ComponentSpec spec)
    {
        var containers = spec.ProcessSpecs.Where(process => process.Image is not null);
        var needs = containers.SelectMany(NeedsOf).Concat(spec.Ports.Select(port => NeedOf(spec, port))).OfType<MachineNeed>();

        if (
            spec
            is { IsReplicated: true }
                or { OnEachNode: true }
                or { KeepsData: false, Count: > 1 }
                or { Kind: MemberKind.Spread }
        )
        {
            // Its instances are meant to run on several nodes at once.
            needs = needs.Where(need => need.Hardware is not null);
        }
        else if (spec is { KeepsData: false, HasDatabases: false })
        {
            // The file says 'home: anywhere'. A project with databases gets that without asking for it.
            needs = needs.Where(need => !need.HasSubstitute);
        }

        return [.. needs.OrderBy(need => need.Hardware is not null).ThenBy(need => need.HasSubstitute)];
    }

    private static IEnumerable<MachineNeed?> NeedsOf(ProcessSpec container)
    {
        var settings = container.Container;
        var devices = settings.GetValueOrDefault("devices", []).Select(HostMount.Parse);
        foreach (var mount in HostMount.AllIn(settings).Concat(devices))
        {
            yield return NeedOf(mount.Source, mount.IsReadOnly);
        }

        foreach (var share in settings.GetValueOrDefault(ContainerSettings.Shares, []).Where(FstabEntry.IsOnNode))
        {
            yield return new MachineNeed($"the volume at {FstabEntry.ParseFields(share)[1]}");
        }

        if (settings.ContainsKey("gpus") || settings.GetValueOrDefault("runtime") is ["nvidia"])
        {
            yield return new MachineNeed("an NVIDIA GPU", NodeHardware.Nvidia);
        }

        // Unlike an index, an id names a card of one machine.
        if (settings.GetValueOrDefault("gpus")?[0].Split('=') is [_, var ids] && !ids.All(id => id == ',' || char.IsDigit(id)))
        {
            yield return new MachineNeed($"the GPU {ids}");
        }

        if (container is PartSpec { Network: PartNetwork.Node })
        {
            yield return new MachineNeed("the network") { HasSubstitute = true };
        }

        if (settings.ContainsKey("pid"))
        {
            yield return new MachineNeed("the processes") { HasSubstitute = true };
        }
    }

    private static MachineNeed? NeedOf(string source, bool isReadOnly)
    {
        var path = $"/{source.Trim('/')}";
        return path.Split('/') switch
        {
            _ when IsTimeZoneFile(path) || CommonPaths.Contains(path) || (isReadOnly && CertificateFolders.Contains(path)) =>
                null,
            ["", "usr", "share", "zoneinfo", .. var zone] when !zone.Contains("..") => null,
            ["", "dev", "dri"] or ["", "dev", "dri", "card0" or "renderD128"] => new MachineNeed(path, NodeHardware.Graphics),
            ["", "dev", "kfd"] => new MachineNeed(path, NodeHardware.AmdCompute),
            ["", "dev", "kvm"] => new MachineNeed(path, NodeHardware.Virtualization),
            _ => new MachineNeed(path),
        };
    }

    /// <summary>Without a route, visitors can reach a loopback port only through another program of the machine.</summary>
    private static MachineNeed? NeedOf(ComponentSpec spec, PortSpec port)
    {
        if (port is { IsLocal: true, Fixed: { } number } && spec is { Kind: MemberKind.Main, Routes.Count: 0 })
        {
            return new MachineNeed($"the loopback port {number}") { HasSubstitute = true };
        }

        return port.Address.Split(',').FirstOrDefault(IsOfOneMachine) is { } address
            ? new MachineNeed($"the address {address}")
            : null;
    }

    private static bool IsOfOneMachine(string text) =>
        IPAddress.TryParse(text, out var address)
        && !IPAddress.IsLoopback(address)
        && !address.Equals(IPAddress.Any)
        && !address.Equals(IPAddress.IPv6Any);
}
