using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>Finds a node for each instance of one component, using a node pool that is shared with other components.</summary>
internal sealed class NodeSearch
{
    private const int FewSites = 4;
    private const int FirstClasses = 256;

    private readonly PlanInput _input;
    private readonly NodePool _pool;
    private readonly Component _component;
    private readonly SpreadCounts _counts;
    private readonly Sites _sites;
    private readonly List<TagConstraint> _nodeConstraints;
    private IReadOnlyList<(string Key, IEnumerable<string> Names)>? _variables;
    private bool _needsVariables;
    private bool _isUnsetEverywhere;

    public NodeSearch(PlanInput input, NodePool pool, Component component, IEnumerable<ClassifiedInstance> instances)
    {
        (_input, _pool, _component) = (input, pool, component);
        _nodeConstraints = [.. component.Spec.Constraints.Where(Tags.IsNodeNameConstraint)];
        _counts = new SpreadCounts(component.Spec.Spread);
        _sites = pool.SitesOf(component.Spec);
        RequirementsKey = string.Join(
            '/',
            (string[])
                [
                    Sites.KeyOf(component.Spec),
                    .. _nodeConstraints.Select(Tags.Text),
                    .. MachineNeeds.HardwareOf(component.Spec),
                    $"{component.Spec.Resources}",
                    pool.ArchitecturesInUse.Count > 0 ? component.Name : "",
                    .. component.Spec.Ports.Select(port => $"{port.Fixed}"),
                ]
        );
        foreach (var item in instances)
        {
            if (item is { Stays: true, Assignment: { } assignment } && pool.Find(assignment.Node) is { } slot)
            {
                _counts.Add(slot);
            }
        }

        // This component may have been generated to run extra copies of another component's service. Count that other component's
        // instances too, because they run the same service.
        var main =
            component.Spec.Kind == MemberKind.Main ? [] : input.Running.Assignments.ForComponent(component.Spec.ProjectName);
        foreach (var assignment in main)
        {
            if (pool.Find(assignment.Node) is { } slot)
            {
                _counts.Add(slot);
            }
        }
    }

    public SpreadCounts Counts => _counts;

    /// <summary>All placement requirements as one string. Components with equal strings fit on the same nodes.</summary>
    public string RequirementsKey { get; }

    /// <summary>
    /// Returns the best node for the instance, or null if none fits. Nodes are ranked by fewest instances of the component on the
    /// node, then fewest in each failure domain, then most free capacity.
    /// </summary>
    /// <param name="parallel">Maximum number of instances that may be starting on the node, or null for no limit.</param>
    public Candidate? Best(InstanceId instance, int? parallel)
    {
        var best = FindBest(instance, parallel);
        if (best is null || _isUnsetEverywhere || HasVariables(best.Slot))
        {
            return best;
        }

        // A node on which the instance would wait for a variable is the last resort.
        _needsVariables = true;
        var other = FindBest(instance, parallel);
        (_needsVariables, _isUnsetEverywhere) = (false, other is null);
        return other ?? best;
    }

    private bool HasVariables(NodeSlot slot) =>
        UnsetVariables
            .Unset(_input.State, slot.Node, _component.Name, _variables ??= UnsetVariables.KeysOf(_component.Spec))
            .Count == 0;

    private Candidate? FindBest(InstanceId instance, int? parallel)
    {
        if (_sites.All.Count > FewSites && FastPathBest(instance, parallel) is { } ideal)
        {
            return ideal;
        }

        Candidate? best = null;
        foreach (var site in _sites.All)
        {
            if (MayWin(site, best) && BestOf(site.Nodes, instance, parallel) is { } slot)
            {
                best = Better(best, slot, site);
            }
        }

        return best;
    }

    /// <summary>Returns the best node on which the instance fits once other instances have given way, or null.</summary>
    public Candidate? BestByDisplacing(InstanceId instance, int? parallel)
    {
        var spec = _component.Spec;
        var slots =
            from slot in _pool.All
            where slot.Ineligibility is null && Obstacle.FindInTags(slot, spec) is null
            let available = Displacement.AvailableTo(_input, slot.Node.Id, spec)
            where Obstacle.FindInCapacity(slot, spec, instance, available, parallel) is null
            orderby _counts.On(slot), slot.FreeShare descending
            select slot;
        return slots.FirstOrDefault() is { } best ? new Candidate(best, _counts.On(best), []) : null;
    }

    /// <summary>Assigns the instance to the node and returns its port numbers, or null if no ports are left.</summary>
    /// <param name="preferred">Free port numbers to use, by name.</param>
    public IReadOnlyDictionary<string, int>? Assign(
        Candidate candidate,
        InstanceId instance,
        IReadOnlyDictionary<string, int>? preferred = null
    )
    {
        var ports = AutoPorts.Allocate(candidate.Slot, _component.Spec, instance, preferred, _input.State);
        if (ports is not null)
        {
            candidate.Slot.Class!.Change(candidate.Slot, slot =>
                slot.Add(instance, _component.Spec.Resources, ports, starting: true)
            );
            _counts.Add(candidate.Slot);
        }

        return ports;
    }

    /// <summary>Summarizes why no node can accept the instance, with the most frequent reason first.</summary>
    public string WhyNone(InstanceId instance, int? parallel)
    {
        var reason = _pool
            .All.Select(slot =>
                Obstacle.Find(slot, _component.Spec, instance, parallel) ?? "no port is free in the cluster's port range"
            )
            .GroupBy(reason => reason)
            .OrderByDescending(group => group.Count())
            .ThenBy(group => group.Key, StringComparer.Ordinal)
            .Select(group => $"{group.Count()}: {group.Key}")
            .Take(5)
            .ToList();
        return reason.Count == 0 ? "the cluster has no nodes" : $"no node can take it ({string.Join("; ", reason)})";
    }

    /// <summary>
    /// A fast path that searches only the groups of nodes with the most free capacity. Returns the best node among them that
    /// spreads the instances optimally, or null if there is none.
    /// </summary>
    private Candidate? FastPathBest(InstanceId instance, int? parallel)
    {
        var bound = _counts.MinPerDomain(_sites.Values);
        NodeSlot? best = null;
        foreach (var nodes in _pool.ByFreeCapacity.Take(FirstClasses))
        {
            if (best is not null && NodeRanking.CompareFreeCapacity(best, nodes.First) < 0)
            {
                return new Candidate(best, 0, bound);
            }

            if (
                _sites.Find(nodes) is { } site
                && CompareDomains(site, bound) <= 0
                && BestOf(nodes, instance, parallel) is { } slot
                && _counts.On(slot) == 0
            )
            {
                best = best is null || NodeRanking.CompareFreeCapacity(slot, best) < 0 ? slot : best;
            }
        }

        return best is not null && _pool.ByFreeCapacity.Count <= FirstClasses ? new Candidate(best, 0, bound) : null;
    }

    /// <summary>
    /// Whether this group of nodes could contain a better node than the best one found so far. This is a quick test that does not
    /// look at each node.
    /// </summary>
    private bool MayWin(Site site, Candidate? best) =>
        best is not { OnNode: 0 }
        || CompareDomains(site, best.InDomains) is var comparison
            && (comparison < 0 || (comparison == 0 && NodeRanking.CompareFreeCapacity(site.Nodes.First, best.Slot) < 0));

    private Candidate Better(Candidate? best, NodeSlot slot, Site site)
    {
        var onNode = _counts.On(slot);
        return
            best is not null
            && (
                onNode > best.OnNode
                || (
                    onNode == best.OnNode
                    && CompareDomains(site, best.InDomains) is var comparison
                    && (comparison > 0 || (comparison == 0 && NodeRanking.CompareFreeCapacity(slot, best.Slot) > 0))
                )
            )
            ? best
            : new Candidate(slot, onNode, _counts.In(site.Domains));
    }

    private int CompareDomains(Site site, IReadOnlyList<int> best)
    {
        for (var i = 0; i < best.Count; i++)
        {
            var comparison = _counts.In(i, site.Domains[i]) - best[i];
            if (comparison != 0)
            {
                return comparison;
            }
        }

        return 0;
    }

    private NodeSlot? BestOf(NodeClass nodes, InstanceId instance, int? parallel)
    {
        if (_counts.On(nodes.First) == 0 && IsPossible(nodes.First, instance, parallel))
        {
            return nodes.First;
        }

        NodeSlot? best = null;
        var fewest = int.MaxValue;
        foreach (var slot in nodes.Slots)
        {
            var onNode = _counts.On(slot);
            if (onNode < fewest && IsPossible(slot, instance, parallel))
            {
                (best, fewest) = (slot, onNode);
            }

            if (fewest == 0)
            {
                break;
            }
        }

        return best;
    }

    private bool IsPossible(NodeSlot slot, InstanceId instance, int? parallel) =>
        (_nodeConstraints.Count == 0 || _nodeConstraints.All(constraint => Tags.Meets(slot, constraint)))
        && Obstacle.FindInCapacity(slot, _component.Spec, instance, Resources.None, parallel) is null
        && (!_needsVariables || HasVariables(slot));
}
