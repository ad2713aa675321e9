using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Finds a node for each instance of one component, while other components consume capacity too.</summary>
internal sealed class Search
{
    private const int FewSites = 4;
    private const int FirstClasses = 256;

    private readonly PlanInput _input;
    private readonly NodePool _pool;
    private readonly Component _component;
    private readonly Crowd _crowd;
    private readonly Sites _sites;
    private readonly List<TagConstraint> _ofNode;

    public Search(PlanInput input, NodePool pool, Component component, IEnumerable<Sorted> instances)
    {
        (_input, _pool, _component) = (input, pool, component);
        _ofNode = [.. component.Spec.Constraints.Where(Tags.IsOfNode)];
        _crowd = new Crowd(component.Spec.Spread);
        _sites = pool.SitesOf(component.Spec);
        Demands = string.Join(
            '/',
            (string[])[Sites.KeyOf(component.Spec), .. _ofNode.Select(Tags.Text), $"{component.Spec.Resources}", .. component.Spec.Ports.Select(port => $"{port.Fixed}")]);
        foreach (var item in instances)
        {
            if (item is { Stays: true, Assignment: { } held } && pool.Find(held.Node) is { } slot)
            {
                _crowd.Add(slot);
            }
        }
    }

    public Crowd Crowd => _crowd;

    /// <summary>All placement requirements as text. It is equal for components that fit on the same nodes.</summary>
    public string Demands { get; }

    /// <summary>
    /// Returns the best node, or null (R4): the fewest instances of the component on the node, then in each failure domain, then
    /// the most free capacity.
    /// </summary>
    /// <param name="parallel">Maximum number of instances that may be starting on the node, or null for no limit.</param>
    public Candidate? Best(InstanceId instance, int? parallel)
    {
        if (_sites.All.Count > FewSites && BestOfFirst(instance, parallel) is { } ideal)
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

    /// <summary>Assigns the instance to the node and returns its port numbers, or null if no ports are left.</summary>
    public IReadOnlyDictionary<string, int>? Take(Candidate candidate, InstanceId instance)
    {
        var ports = GivenPorts.Of(candidate.Slot, _component.Spec, instance, null, _input.State.Settings);
        if (ports is not null)
        {
            candidate.Slot.Class!.Change(candidate.Slot, slot => slot.Add(instance, _component.Spec.Resources, ports, starting: true));
            _crowd.Add(candidate.Slot);
        }

        return ports;
    }

    /// <summary>Summarizes the obstacles on all nodes, the most frequent first.</summary>
    public string WhyNone(InstanceId instance, int? parallel)
    {
        var why = _pool.All
            .Select(slot => Obstacle.Of(slot, _component.Spec, instance, parallel) ?? "no port is left in the range of the cluster")
            .GroupBy(reason => reason)
            .OrderByDescending(group => group.Count()).ThenBy(group => group.Key, StringComparer.Ordinal)
            .Select(group => $"{group.Count()}: {group.Key}")
            .Take(5)
            .ToList();
        return why.Count == 0 ? "there is no node" : $"no node can take it ({string.Join("; ", why)})";
    }

    /// <summary>
    /// Returns the node with the most free capacity among those with an unbeatable spread, or null if the first classes have
    /// none. This saves most searches from scanning all failure domains.
    /// </summary>
    private Candidate? BestOfFirst(InstanceId instance, int? parallel)
    {
        var bound = _crowd.LeastIn(_sites.Values);
        NodeSlot? best = null;
        foreach (var nodes in _pool.ByRoom.Take(FirstClasses))
        {
            if (best is not null && Rank.CompareRoom(best, nodes.First) < 0)
            {
                return new Candidate(best, 0, bound);
            }

            if (_sites.Find(nodes) is { } site && CompareDomains(site, bound) <= 0 && BestOf(nodes, instance, parallel) is { } slot && _crowd.On(slot) == 0)
            {
                best = best is null || Rank.CompareRoom(slot, best) < 0 ? slot : best;
            }
        }

        return best is not null && _pool.ByRoom.Count <= FirstClasses ? new Candidate(best, 0, bound) : null;
    }

    /// <summary>Whether any node of the site could beat the best candidate, judged from the site alone.</summary>
    private bool MayWin(Site site, Candidate? best) =>
        best is not { OnNode: 0 }
        || CompareDomains(site, best.InDomains) is var order && (order < 0 || (order == 0 && Rank.CompareRoom(site.Nodes.First, best.Slot) < 0));

    private Candidate Better(Candidate? best, NodeSlot slot, Site site)
    {
        var there = _crowd.On(slot);
        return best is not null && (there > best.OnNode || (there == best.OnNode && CompareDomains(site, best.InDomains) is var order && (order > 0 || (order == 0 && Rank.CompareRoom(slot, best.Slot) > 0))))
            ? best
            : new Candidate(slot, there, _crowd.In(site.Domains));
    }

    private int CompareDomains(Site site, IReadOnlyList<int> best)
    {
        for (var i = 0; i < best.Count; i++)
        {
            var order = _crowd.In(i, site.Domains[i]) - best[i];
            if (order != 0)
            {
                return order;
            }
        }

        return 0;
    }

    private NodeSlot? BestOf(NodeClass nodes, InstanceId instance, int? parallel)
    {
        if (_crowd.On(nodes.First) == 0 && IsPossible(nodes.First, instance, parallel))
        {
            return nodes.First;
        }

        NodeSlot? best = null;
        var fewest = int.MaxValue;
        foreach (var slot in nodes.Slots)
        {
            var there = _crowd.On(slot);
            if (there < fewest && IsPossible(slot, instance, parallel))
            {
                (best, fewest) = (slot, there);
            }

            if (fewest == 0)
            {
                break;
            }
        }

        return best;
    }

    private bool IsPossible(NodeSlot slot, InstanceId instance, int? parallel) =>
        (_ofNode.Count == 0 || _ofNode.All(demand => Tags.Meets(slot, demand)))
        && Obstacle.OfRoom(slot, _component.Spec, instance, Resources.None, parallel) is null;
}
