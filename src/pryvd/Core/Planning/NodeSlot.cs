using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Tracks a node's remaining capacity while the planner places instances.</summary>
internal sealed class NodeSlot(Node node, NodeView? view, TagSet tags, string? ineligibility)
{
    private const int FullShare = 1_000;

    private readonly Dictionary<int, InstanceId> _ports = [];
    private readonly Dictionary<InstanceId, InstanceId> _copies = [];
    private readonly Dictionary<int, InstanceId> _forwardedPorts = [];
    private int _cpuMillis;
    private int _memoryMb;

    public Node Node { get; } = node;

    /// <summary>The node's tags. Configured tags override tags that the node reports.</summary>
    public TagSet Tags { get; } = tags;

    /// <summary>The reason why the node cannot accept new instances, or null if it can.</summary>
    public string? Ineligibility { get; } = ineligibility;

    /// <summary>Whether the node cannot accept instances now, but will soon either become ready or be declared dead.</summary>
    public bool IsInTransition =>
        Ineligibility is not null
        && (
            Node.State is NodeState.Commissioning or NodeState.Unreachable
            || (
                Node is { State: NodeState.Ready, Cordoned: false, Role: not NodeRole.Witness }
                && Node.Has(Duty.Worker)
                && view is not { Score: <= 0 }
            )
        );

    /// <summary>All nodes on the same machine, including this one. Empty if the machine has only this node.</summary>
    public IReadOnlyList<NodeSlot> Machine { get; set; } = [];

    /// <summary>
    /// The nodes that placement rules cannot tell apart from this one. Null if this node is not eligible for instances.
    /// </summary>
    public NodeClass? Class { get; set; }

    /// <inheritdoc cref="Architectures.InUse"/>
    public ILookup<string, string?>? ArchitecturesInUse { get; init; }

    /// <summary>The hardware that other nodes have and this one lacks. If no node reports a kind, only a start can tell.</summary>
    public IReadOnlyList<string> MissingHardware { get; init; } = [];

    /// <summary>The assignments of the whole cluster, or null if only the node's tags matter.</summary>
    public AssignmentTable? Assignments { get; init; }

    /// <summary>Whether a running roll will still reboot the node.</summary>
    public bool AwaitsReboot { get; init; }

    public int Instances { get; private set; }

    /// <summary>Number of the node's instances that should run but have not become healthy yet.</summary>
    public int Starting { get; private set; }

    /// <summary>
    /// The placement score, from 0 to 100,000: the free share of the node's scarcest resource (0 to 1,000) times the node's
    /// self-reported score (0 to 100).
    /// </summary>
    public int Score => FreeShare * ReportedScore;

    public int ReportedScore => view?.Score ?? 0;

    /// <summary>How much of the node's scarcest resource is free, from 0 to 1000.</summary>
    public int FreeShare { get; private set; } = FullShare;

    private NodeCapacity Capacity => view?.Capacity ?? default;

    public void Add(InstanceId instance, Resources resources, IReadOnlyDictionary<string, int> ports, bool starting)
    {
        Count(resources, 1);
        Starting += starting ? 1 : 0;
        _copies[instance.First] = instance;
        foreach (var port in ports.Values)
        {
            _ports[port] = instance;
        }
    }

    /// <summary>Replaces the resources and ports that are reserved for an instance on this node.</summary>
    public void Replace(
        InstanceId instance,
        Resources before,
        IReadOnlyDictionary<string, int> portsBefore,
        Resources after,
        IReadOnlyDictionary<string, int> ports
    )
    {
        Count(before, -1);
        foreach (var port in portsBefore.Values)
        {
            _ports.Remove(port);
        }

        Add(instance, after, ports, starting: false);
    }

    /// <summary>Describes the resource that is insufficient, or returns null if there is enough of each.</summary>
    /// <param name="current">The resources that the instance already has on this node.</param>
    public string? FindShortage(Resources wanted, Resources current)
    {
        if (LacksCpu(wanted, current))
        {
            return $"not enough CPU is left ({wanted.CpuMillis} millicores are needed)";
        }

        return LacksMemory(wanted, current) ? $"not enough memory is free ({wanted.MemoryMb} MiB are needed)" : null;
    }

    public bool HasRoomFor(Resources wanted) => !LacksCpu(wanted, Resources.None) && !LacksMemory(wanted, Resources.None);

    public bool Has(InstanceId instance) => _copies.TryGetValue(instance.First, out var copy) && copy == instance;

    /// <summary>Whether the node has another replica of the same instance.</summary>
    public bool HasOtherCopyOf(InstanceId instance) => _copies.TryGetValue(instance.First, out var copy) && copy != instance;

    public void ReserveForwarded(int port, InstanceId instance) => _forwardedPorts[port] = instance;

    /// <summary>
    /// Returns the instance elsewhere to which the node forwards the port. The reservation stops only a new instance, so that it
    /// never blocks a failover or an update.
    /// </summary>
    public InstanceId? ForwardedTo(int port, InstanceId wanting) =>
        _forwardedPorts.TryGetValue(port, out var target) && Assignments?.Find(wanting) is null ? target : null;

    /// <summary>Returns the other instance that uses the port, if any.</summary>
    public InstanceId? HolderOf(int port, InstanceId except) =>
        _ports.TryGetValue(port, out var holder) && holder != except ? holder : null;

    /// <summary>
    /// Whether the port is free for the instance on all addresses. Nodes that run on the same machine share its ports.
    /// </summary>
    public bool IsFree(int port, InstanceId instance) =>
        HolderOf(port, instance) is null && Machine.All(slot => slot.HolderOf(port, instance) is null);

    private static int Share(int capacity, int used) =>
        capacity <= 0 ? FullShare : (int)Math.Max(0, (capacity - (long)used) * FullShare / capacity);

    private bool LacksCpu(Resources wanted, Resources current) =>
        wanted.CpuMillis > 0 && wanted.CpuMillis > Capacity.CpuMillis - _cpuMillis + current.CpuMillis;

    private bool LacksMemory(Resources wanted, Resources current) =>
        wanted.MemoryMb > 0 && wanted.MemoryMb > Capacity.MemoryMb - _memoryMb + current.MemoryMb;

    private void Count(Resources resources, int sign)
    {
        _cpuMillis += sign * resources.CpuMillis;
        _memoryMb += sign * resources.MemoryMb;
        Instances += sign;
        FreeShare = Math.Min(Share(Capacity.CpuMillis, _cpuMillis), Share(Capacity.MemoryMb, _memoryMb));
    }
}
