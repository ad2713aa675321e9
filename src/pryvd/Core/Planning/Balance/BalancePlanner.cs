using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Planning;

/// <param name="Notes">Sentences about projects that stay although they belong elsewhere.</param>
internal sealed record BalancePlan(IReadOnlyList<BalanceMove> Moves, IReadOnlyList<string> Notes)
{
    public static readonly BalancePlan Empty = new([], []);
}

/// <summary>
/// Plans the moves that even out the projects. Each project moves at most once: to the node that a person has named, else to its
/// database, else from a fuller node to an emptier one. See DESIGN.md.
/// </summary>
internal sealed class BalancePlanner
{
    /// <summary>With a smaller difference between two nodes, a move would only exchange their loads.</summary>
    private const int MinDifference = 2;

    /// <summary>Unless the node has more than one project above its fair share, a smaller gain is not worth a copy.</summary>
    private const int MinDifferenceForCopy = 3;

    private static readonly Comparer<Host> ByLoad = Comparer<Host>.Create(
        (x, y) => x.Load != y.Load ? x.Load - y.Load : string.CompareOrdinal(x.Name, y.Name)
    );

    private readonly PlanInput _input;
    private readonly PlanBuilder _builder;
    private readonly MoveRules _rules;
    private readonly List<BalanceMove> _moves = [];
    private readonly List<string> _notes = [];

    /// <summary>The nodes that take instances. Any other node keeps what it has.</summary>
    private readonly Dictionary<NodeId, Host> _hosts;

    /// <summary>A sorted list, because it is read far more often than it changes.</summary>
    private readonly List<Host> _emptiestFirst;

    /// <summary>The groups for which no emptier node was found, with the load of their node at that time.</summary>
    private readonly Dictionary<ServingGroup, int> _stuckAt = [];

    private BalancePlanner(PlanInput input)
    {
        (_input, _builder) = (input, new PlanBuilder(input));
        _rules = new MoveRules(_builder);
        var loads = MachineLoads.Score(input.State);
        _hosts = _builder
            .Pool.All.Where(slot => slot.Ineligibility is null)
            .ToDictionary(slot => slot.Node.Id, slot => new Host(slot) { Load = loads[slot.Node.Id].Projects });
        _emptiestFirst = [.. _hosts.Values.Order(ByLoad)];
    }

    /// <param name="includesMoved">Whether projects may leave the nodes to which an operator has moved them.</param>
    public static BalancePlan Plan(PlanInput input, bool includesMoved = false)
    {
        var planner = new BalancePlanner(input);
        var free = ServingGroup
            .All(input.Running)
            .Where(group => group.Members.TrueForAll(planner._rules.IsSettled))
            .Where(group => !planner.SendToNamedNode(group, includesMoved))
            .ToList();
        planner.Join(free.FindAll(group => group.Nodes.Count > 1));
        foreach (var group in free.Where(group => group.Nodes.Count == 1))
        {
            planner._hosts.GetValueOrDefault(group.Nodes[0])?.Movable.Add(group);
        }

        planner.EvenOut();
        return new BalancePlan(planner._moves, planner._notes);
    }

    /// <returns>Whether a person has decided where the group runs, so that balance must not move it.</returns>
    private bool SendToNamedNode(ServingGroup group, bool includesMoved)
    {
        var chosen = includesMoved
            ? []
            : group.ChosenNodes(_input.Running).Select(_builder.Pool.Find).OfType<NodeSlot>().ToList();
        if (chosen.Count > 1)
        {
            return true;
        }

        var (name, reason) = chosen is [var slot]
            ? (slot.Node.Name, "an operator has moved it there")
            : (group.PreferredNode, "it prefers that node");
        if (name.Length == 0)
        {
            return false;
        }

        var node = _input.State.Nodes.FindActive(name);
        if (group.Nodes is [var only] && only == node?.Id)
        {
            return true;
        }

        if (node is not null && FindRoute(group, _hosts.GetValueOrDefault(node.Id)) is { } route)
        {
            Take(route, reason);
            return true;
        }

        var cause = node is null ? "there is no such node" : _builder.Pool.Find(node.Id)!.Ineligibility ?? "it cannot move there";
        _notes.Add($"{group.Name} belongs on {name}, but {cause}.");
        return node is not null && group.Nodes.Contains(node.Id);
    }

    /// <summary>The groups count on no node until each has chosen one, so that they do not avoid each other's present places.</summary>
    private void Join(List<ServingGroup> split)
    {
        split.ForEach(group => Count(group.Nodes, -1));
        foreach (var group in split)
        {
            var best = group
                .Members.SelectMany(_rules.NodesWithData)
                .Distinct()
                .Select(node => FindRoute(group, _hosts.GetValueOrDefault(node)))
                .OfType<Route>()
                .OrderBy(route => route.Copies)
                .ThenBy(route => route.To.Load)
                .ThenBy(route => route.Steps.Count)
                .FirstOrDefault();
            Count(group.Nodes, 1);
            if (best is not null)
            {
                Take(best, "its services and its database belong on one node");
            }
        }
    }

    /// <summary>Each move lowers the sum of the squared loads, so this ends.</summary>
    private void EvenOut()
    {
        var fairShare = _hosts.Values.Sum(host => host.Load) / (double)Math.Max(1, _hosts.Count);
        var hasMoved = true;
        while (hasMoved)
        {
            hasMoved =
                Relieve(source => TrySwap(source) || TryEmptiest(source, mayCopy: false, MinDifference) || TryTwoSwaps(source))
                || Relieve(source =>
                    TryEmptiest(source, mayCopy: true, source.Load > fairShare + 1 ? MinDifference : MinDifferenceForCopy)
                );
        }
    }

    /// <summary>Moves groups off the fullest nodes for as long as the function finds a way.</summary>
    private bool Relieve(Func<Host, bool> tryMove)
    {
        var before = _moves.Count;
        var fullest = new PriorityQueue<Host, int>(_emptiestFirst.Select(host => (host, -host.Load)));
        while (fullest.TryDequeue(out var source, out _))
        {
            if (IsGain(source, _emptiestFirst[0]) && tryMove(source))
            {
                fullest.Enqueue(source, -source.Load);
            }
        }

        return _moves.Count > before;
    }

    private bool TrySwap(Host source) => TryTake(FindSwap(source, target => IsGain(source, target)), source);

    /// <summary>One project makes way for another, because two restarts cost less than a copy.</summary>
    private bool TryTwoSwaps(Host source)
    {
        foreach (var middle in source.Movable.SelectMany(SwapTargetsOf).Distinct().ToList())
        {
            if (
                FindSwap(middle, target => IsGain(source, target)) is { } onward
                && FindSwap(source, target => target == middle) is { } first
            )
            {
                Take(onward, $"it makes way for a project of {source.Name}, which has {source.Load}");
                Take(first, $"{source.Name} has {source.Load} projects");
                return true;
            }
        }

        return false;
    }

    /// <summary>Without a copy, only a group without data can go to any node.</summary>
    private bool TryEmptiest(Host source, bool mayCopy, int minDifference)
    {
        foreach (var group in source.Movable.Where(group => mayCopy == group.Members.Exists(member => member.Spec.KeepsData)))
        {
            if (_stuckAt.GetValueOrDefault(group) >= source.Load)
            {
                continue;
            }

            if (FindEmptiest(group, source.Load - minDifference) is { } route)
            {
                return TryTake(route, source);
            }

            _stuckAt[group] = source.Load;
        }

        return false;
    }

    private Route? FindEmptiest(ServingGroup group, int maxLoad)
    {
        var filters = group.Members.ConvertAll(_rules.CreateFilter);
        foreach (var target in _emptiestFirst)
        {
            if (target.Load > maxLoad)
            {
                break;
            }

            if (TargetFilter.AllAllow(filters, target.Slot) && FindRoute(group, target) is { } route)
            {
                return route;
            }
        }

        return null;
    }

    private Route? FindSwap(Host source, Func<Host, bool> isWanted) =>
        source
            .Movable.SelectMany(SwapTargetsOf, (group, target) => (Group: group, Target: target))
            .Where(swap => isWanted(swap.Target))
            .OrderBy(swap => swap.Target.Load)
            .ThenBy(swap => swap.Group.Members.Count)
            .Select(swap => FindRoute(swap.Group, swap.Target))
            .FirstOrDefault(route => route is { Copies: 0 });

    private IEnumerable<Host> SwapTargetsOf(ServingGroup group) =>
        _rules
            .NodesWithData(group.Members[0])
            .Where(node => node != group.Nodes[0])
            .Select(node => _hosts.GetValueOrDefault(node))
            .OfType<Host>();

    private Route? FindRoute(ServingGroup group, Host? target) =>
        target is not null && _rules.FindSteps(group, target.Slot) is { } steps ? new Route(group, target, steps) : null;

    private static bool IsGain(Host source, Host target) => source.Load - target.Load >= MinDifference;

    private bool TryTake(Route? route, Host source)
    {
        if (route is not null)
        {
            Take(route, $"{source.Name} has {source.Load} projects, and {route.To.Name} has {route.To.Load}");
        }

        return route is not null;
    }

    private void Take(Route route, string reason)
    {
        _moves.AddRange(route.Steps.Select(step => step with { Reason = reason }));
        _rules.Reserve(route.Steps, route.To.Slot);
        _hosts.GetValueOrDefault(route.Group.Nodes[0])?.Movable.Remove(route.Group);
        Count(route.Group.Nodes, -1);
        Count([route.To.Slot.Node.Id], 1);
    }

    private void Count(List<NodeId> nodes, int change)
    {
        foreach (var host in nodes.Select(node => _hosts.GetValueOrDefault(node)).OfType<Host>())
        {
            _emptiestFirst.RemoveAt(_emptiestFirst.BinarySearch(host, ByLoad));
            host.Load += change;
            _emptiestFirst.Insert(~_emptiestFirst.BinarySearch(host, ByLoad), host);
        }
    }

    private sealed class Host(NodeSlot slot)
    {
        public NodeSlot Slot => slot;

        public string Name => slot.Node.Name;

        /// <summary>The number of projects after the moves so far.</summary>
        public int Load { get; set; }

        public List<ServingGroup> Movable { get; } = [];
    }

    private sealed record Route(ServingGroup Group, Host To, List<BalanceMove> Steps)
    {
        public int Copies => Steps.Count(step => step.Action == BalanceAction.Copy);
    }
}
