using System.Text;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// All nodes and their free capacity. Interchangeable nodes are grouped and sorted by free capacity, so a search checks only the
/// first node of each group.
/// </summary>
internal sealed class NodePool
{
    private readonly Dictionary<NodeId, NodeSlot> _slots = [];
    private readonly Dictionary<string, NodeClass> _classes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Sites> _sites = new(StringComparer.Ordinal);
    private readonly SortedSet<NodeClass> _byFreeCapacity = new(NodeClass.FreeCapacityComparer.Instance);
    private readonly List<string> _keys;

    public NodePool(PlanInput input, IReadOnlyList<ClassifiedInstance> sorted)
    {
        _keys = [.. KeysOf(SpecsToPlace(input, sorted))];
        var toReboot = RollJob.FindNodesToReboot(input.State);
        ArchitecturesInUse = Architectures.InUse(input.State);
        var hardware = input.State.Nodes.Active.SelectMany(NodeHardware.Of).Distinct().ToList();
        foreach (var node in input.State.Nodes.Active)
        {
            var view = input.View.Find(node.Id);
            _slots[node.Id] = new NodeSlot(
                node,
                view,
                Tags.Merge(node, view?.Tags ?? TagSet.Empty),
                NodeEligibility.FindObstacle(node, input)
            )
            {
                AwaitsReboot = toReboot.Contains(node.Name),
                ArchitecturesInUse = ArchitecturesInUse,
                Assignments = input.Running.Assignments,
                MissingHardware = hardware.Count == 0 ? [] : [.. hardware.Except(NodeHardware.Of(node))],
            };
        }

        GroupLocalNodes();
        foreach (var item in sorted)
        {
            if (item.Assignment is { } assignment && _slots.TryGetValue(assignment.Node, out var slot))
            {
                slot.Add(
                    assignment.Instance,
                    Displacement.ReservationOf(input, assignment),
                    assignment.AllPorts,
                    IsStarting(input, assignment)
                );
            }

            if (item.Assignment is { PortNode: { } portNode } away)
            {
                foreach (var port in FollowingPorts.Of(away.Spec))
                {
                    Find(portNode)?.ReserveForwarded(port.Fixed!.Value, away.Instance);
                }
            }
        }

        foreach (var slot in _slots.Values.Where(slot => slot.Ineligibility is null))
        {
            ClassOf(slot).Add(slot);
        }
    }

    /// <inheritdoc cref="Architectures.InUse"/>
    public ILookup<string, string?> ArchitecturesInUse { get; }

    /// <summary>All nodes, sorted by name.</summary>
    public IEnumerable<NodeSlot> All => _slots.Values;

    /// <summary>All groups of equivalent nodes, sorted by the free capacity of each group's best node, highest first.</summary>
    public IReadOnlyCollection<NodeClass> ByFreeCapacity => _byFreeCapacity;

    public NodeSlot? Find(NodeId node) => _slots.GetValueOrDefault(node);

    public Sites SitesOf(ComponentSpec spec)
    {
        var key = Sites.KeyOf(spec);
        if (!_sites.TryGetValue(key, out var sites))
        {
            _sites[key] = sites = new Sites(_classes.Values.Where(item => item.Meets(spec)), spec.Spread);
        }

        return sites;
    }

    /// <summary>Groups the nodes with loopback addresses, which all run on the same machine, as in `pryvd dev`.</summary>
    private void GroupLocalNodes()
    {
        var local = _slots
            .Values.Where(slot =>
                slot.Node.Host is "::1" or "localhost" || slot.Node.Host.StartsWith("127.", StringComparison.Ordinal)
            )
            .ToList();
        local.ForEach(slot => slot.Machine = local);
    }

    private static bool IsStarting(PlanInput input, Assignment assignment) =>
        assignment.Wanted
        && (input.Running.StatusOf(assignment)?.State ?? InstanceState.Pending)
            is InstanceState.Pending
                or InstanceState.Fetching
                or InstanceState.Preparing
                or InstanceState.Starting;

    /// <summary>
    /// Returns the tag keys that components use for placement. Two nodes count as equivalent for placement based on these tags
    /// only; other tags are ignored.
    /// </summary>
    private static SortedSet<string> KeysOf(IEnumerable<ComponentSpec> specs)
    {
        var keys = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var spec in specs)
        {
            keys.UnionWith(spec.Spread);
            keys.UnionWith(spec.StaysIn is { Length: > 0 } staysIn ? [staysIn] : []);
            keys.UnionWith(
                spec.Constraints.Where(constraint => !Tags.IsNodeNameConstraint(constraint)).Select(constraint => constraint.Key)
            );
        }

        return keys;
    }

    /// <summary>Returns the current specs, and the earlier ones that an instance may still get.</summary>
    private static IEnumerable<ComponentSpec> SpecsToPlace(PlanInput input, IReadOnlyList<ClassifiedInstance> instances) =>
        input
            .Running.Components.Values.SelectMany(component =>
                new[] { component.Spec, ApprovedVersions.Find(input.Running, component)?.Spec }
            )
            .Concat(
                instances
                    .Where(item => item.Assignment?.SpecVersion < item.Component.Version)
                    .Select(item => item.Assignment!.Spec)
            )
            .OfType<ComponentSpec>();

    private NodeClass ClassOf(NodeSlot slot)
    {
        var key = new StringBuilder();
        foreach (var tag in _keys)
        {
            // Encode a missing tag differently from a tag with an empty value.
            key.Append(Tags.ValueOf(slot, tag) is { } value ? "=" + value : "-").Append('\n');
        }

        var name = key.ToString();
        if (!_classes.TryGetValue(name, out var found))
        {
            _classes[name] = found = new NodeClass(slot, _byFreeCapacity);
        }

        return found;
    }
}
