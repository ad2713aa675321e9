using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>Says how an instance could get to another node for the sake of balance, and keeps the room of the chosen moves.</summary>
internal sealed class MoveRules(PlanBuilder builder)
{
    /// <summary>A move leaves this share of its target's memory available.</summary>
    private const double SpareMemory = 0.1;

    private readonly Dictionary<string, SpreadTally> _tallies = new(StringComparer.Ordinal);
    private readonly HashSet<(string Project, string Node)> _failed = FailedMoves.Find(builder.Input.State);

    /// <summary>The memory that the chosen moves will use on each node.</summary>
    private readonly Dictionary<NodeId, long> _promisedMb = [];

    private ClusterState State => builder.Input.State;

    /// <summary>Whether the instance and all of its replicas serve their component's current version.</summary>
    public bool IsSettled(Assignment assignment) =>
        State.Running.Components[assignment.Instance.Component] is { Update.Stage: UpdateStage.None, Deleting: false } component
        && (assignment.Role == InstanceRole.Alone ? [assignment] : CopiesOf(assignment)).TrueForAll(copy =>
            copy.SpecVersion == component.Version
            && !copy.IsRestartPending(component)
            && State.Running.IsServing(copy)
            && State.Nodes.Find(copy.Node) is { State: NodeState.Ready }
        );

    /// <summary>A replica of a database never leaves a drained node, but nothing ties its data to that node.</summary>
    public static bool MayCopy(Assignment assignment) =>
        DrainMoves.MovesWithData(assignment)
        || assignment is { Role: InstanceRole.Follower, HomeMade: true, Spec.Kind: MemberKind.Database };

    /// <summary>Returns the nodes that already have the instance's data.</summary>
    public IEnumerable<NodeId> NodesWithData(Assignment serving) =>
        serving.Role == InstanceRole.Alone
            ? new[] { serving.Node, serving.Standby }.OfType<NodeId>()
            : CopiesOf(serving).Select(copy => copy.Node);

    public TargetFilter CreateFilter(Assignment member) =>
        new(
            [.. NodesWithData(member).Select(builder.Pool.Find).OfType<NodeSlot>()],
            member.Role != InstanceRole.Alone || MayMove(member),
            DataResidency.SpecOf(State, member.Instance, member.Spec)
        );

    /// <summary>Returns the steps after which all members serve on the node, or null if one of them cannot.</summary>
    public List<BalanceMove>? FindSteps(ServingGroup group, NodeSlot target)
    {
        if (
            target.Ineligibility is not null
            || MachineFaults.Find(target.Node) is not null
            || _failed.Contains((group.Name, target.Node.Name))
        )
        {
            return null;
        }

        var steps = new List<BalanceMove>();
        foreach (var member in group.Members.Where(member => member.Node != target.Node.Id))
        {
            if (!TryAddSteps(group, member, target, steps))
            {
                return null;
            }
        }

        var needed = Arriving(steps).Select(assignment => assignment.Spec.Resources).ToList();
        var total = new Resources(needed.Sum(one => one.CpuMillis), needed.Sum(one => one.MemoryMb));
        return target.FindShortage(total, Resources.None) is null && HasMemory(target, Arriving(steps).Sum(UsedMb))
            ? steps
            : null;
    }

    /// <summary>Room that a move frees is not used, so the steps fit in any order, and also if some are skipped.</summary>
    public void Reserve(List<BalanceMove> steps, NodeSlot target)
    {
        foreach (var assignment in Arriving(steps))
        {
            var ports = assignment
                .Spec.Ports.Where(port => port.Fixed is not null)
                .ToDictionary(port => port.Name, port => port.Fixed!.Value);
            target.Add(assignment.Instance, assignment.Spec.Resources, ports, starting: false);
            _promisedMb[target.Node.Id] = _promisedMb.GetValueOrDefault(target.Node.Id) + UsedMb(assignment);
            TallyOf(assignment).Move(builder.Pool.Find(assignment.Node)!, target);
            if (assignment.Standby != target.Node.Id)
            {
                builder.Space.Promise(target.Node.Id, assignment);
            }
        }
    }

    /// <summary>Whether the instance may run on the node, and its component is then spread at least as well as now.</summary>
    public bool Fits(Assignment assignment, NodeSlot target) =>
        Obstacle.Find(target, DataResidency.SpecOf(State, assignment.Instance, assignment.Spec), assignment.Instance, null)
            is null
        && !(DefaultStandbys.PrefersVoter(assignment.Spec) && assignment.Node == builder.Input.OnlyVoter)
        && TallyOf(assignment).Allows(builder.Pool.Find(assignment.Node)!, target)
        && builder.Space.FindShortageForMove(target.Node.Id, assignment) is null
        && StartErrors.Find(State, assignment, target.Node) is null
        && !(assignment.History.Sync.IsMirrored && builder.Input.View.Find(target.Node.Id)!.LacksFuse);

    private static bool MayMove(Assignment member) => member.Spec.MayRunElsewhere || MayCopy(member);

    /// <summary>Most compose files reserve no memory, so the measured use counts too. It is 0 if unknown.</summary>
    private long UsedMb(Assignment assignment) =>
        builder.Input.View.Find(assignment.Node)?.Memory?.InstanceMb.GetValueOrDefault($"{assignment.Instance}") ?? 0;

    private bool HasMemory(NodeSlot target, long neededMb) =>
        neededMb <= 0
        || builder.Input.View.Find(target.Node.Id) is not { Memory: { } memory } view
        || neededMb + _promisedMb.GetValueOrDefault(target.Node.Id)
            <= memory.AvailableMb - (SpareMemory * view.Capacity.MemoryMb);

    private bool TryAddSteps(ServingGroup group, Assignment member, NodeSlot target, List<BalanceMove> steps)
    {
        if (member.Role == InstanceRole.Alone)
        {
            if (FindAction(member, target) is not { } action)
            {
                return false;
            }

            steps.Add(Step(member, member.Instance, action));
            return true;
        }

        if (ReplicationCheck.IsMissing(member.Spec) || AutomaticSwitchovers.HasUnreplicatedData(State, member))
        {
            return false;
        }

        var followers = CommitQuorum.FollowersOf(State.Running, member);
        if (!followers.Exists(copy => copy.Node == target.Node.Id))
        {
            if (followers.Find(copy => copy.ChosenNode != copy.Node && MayCopy(copy) && Fits(copy, target)) is not { } follower)
            {
                return false;
            }

            steps.Add(Step(follower, follower.Instance, BalanceAction.Copy));
        }

        steps.Add(Step(member, member.Instance.First, BalanceAction.Switchover));
        return true;

        BalanceMove Step(Assignment from, InstanceId instance, BalanceAction action) =>
            new(group.Name, instance, builder.Input.NameOf(from.Node), target.Node.Name, action);
    }

    private BalanceAction? FindAction(Assignment member, NodeSlot target)
    {
        if (!MayMove(member) || !Fits(member, target))
        {
            return null;
        }

        if (!member.Spec.KeepsData)
        {
            return BalanceAction.Restart;
        }

        if (member.Standby == target.Node.Id)
        {
            return BalanceAction.Swap;
        }

        // The standby stays where it is, and must not end up in the instance's failure domain.
        var (standby, home) = (member.Standby is { } id ? builder.Pool.Find(id) : null, builder.Pool.Find(member.Node)!);
        return standby is null || Tags.IsAtLeastAsFar(member.Spec, standby, home, target) ? BalanceAction.Copy : null;
    }

    private IEnumerable<Assignment> Arriving(List<BalanceMove> steps) =>
        steps
            .Where(step => step.Action != BalanceAction.Switchover)
            .Select(step => State.Running.Assignments.Find(step.Instance)!);

    private List<Assignment> CopiesOf(Assignment assignment) => [.. State.Running.Assignments.CopiesOf(assignment.Instance)];

    private SpreadTally TallyOf(Assignment assignment)
    {
        var component = assignment.Instance.Component;
        if (!_tallies.TryGetValue(component, out var tally))
        {
            var slots = State.Running.Assignments.ForComponent(component).Select(other => builder.Pool.Find(other.Node));
            _tallies[component] = tally = new SpreadTally(assignment.Spec.Spread, slots.OfType<NodeSlot>());
        }

        return tally;
    }
}
