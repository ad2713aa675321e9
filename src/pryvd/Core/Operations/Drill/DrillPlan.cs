using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>An instance of a drill, with the names of its node and of the node that takes it over.</summary>
internal sealed record DrillLeg(InstanceId Instance, string Home, string Standby);

/// <summary>Chooses where each instance of a drill goes, and stores that choice in the job.</summary>
internal static class DrillPlan
{
    private const int MaxInstances = 16;

    /// <summary>The name that the operator gave: a project, a service or an instance.</summary>
    public static readonly JobField<string> Name = JobField.Text("name");

    private static readonly JobField<IReadOnlyList<InstanceId>> Instances = JobField.InstanceList("instances");
    private static readonly JobField<IReadOnlyList<string>> Homes = JobField.List("homes");
    private static readonly JobField<IReadOnlyList<string>> Standbys = JobField.List("standbys");

    public static List<DrillLeg> LegsOf(Job drill) =>
        [
            .. drill
                .Get(Instances)
                .Zip(drill.Get(Homes), drill.Get(Standbys))
                .Select(leg => new DrillLeg(leg.First, leg.Second, leg.Third)),
        ];

    /// <summary>Returns the job with its plan, or the reason why the drill is refused. Databases go first, as in a drain.</summary>
    public static (Job? Planned, string Refusal) Create(Job drill, StepInput input)
    {
        var name = drill.Get(Name);
        var assignments = (Target.Resolve(input.State.Running, name)?.Assignments ?? [])
            .Where(item => item is { Role: not InstanceRole.Follower, Spec: { OnEachNode: false, Kind: not MemberKind.Spread } })
            .OrderBy(item => item.Role != InstanceRole.Primary)
            .ToList();
        if (!assignments.Exists(item => item.Role == InstanceRole.Primary || item.Standby is not null))
        {
            return (null, $"{name} has neither a standby nor replicas. Set 'standby: continuous' to give it a standby");
        }

        if (assignments.Count > MaxInstances)
        {
            return (
                null,
                $"{name} has more than {MaxInstances} instances. Name one of them, such as {assignments[0].DisplayName}"
            );
        }

        var standbys = new List<string>();
        foreach (var assignment in assignments)
        {
            var destination = Choose(assignment, input);
            if (destination.Node is null)
            {
                return (null, destination.Error);
            }

            standbys.Add(destination.Node.Name);
        }

        var planned = drill
            .With(Instances, [.. assignments.Select(item => item.Instance.First)])
            .With(Homes, [.. assignments.Select(item => input.State.Nodes.Find(item.Node)!.Name)])
            .With(Standbys, standbys);
        return (planned, "");
    }

    /// <summary>Returns why the instance's standby or followers could not take over now, or null.</summary>
    public static string? FindProtectionGap(Assignment assignment, StepInput input)
    {
        var instance = assignment.Instance.First;
        if (assignment.Role == InstanceRole.Primary)
        {
            return FindFollower(assignment, input) is null ? $"no follower of {input.State.NameOf(instance)} is in sync" : null;
        }

        if (!assignment.Spec.KeepsData)
        {
            return null;
        }

        if (assignment.Standby is not { } standby)
        {
            return $"{input.State.NameOf(instance)} has no standby";
        }

        var isInSync =
            assignment.History.Sync.IsMirrored && !Model.Components.Standbys.IsCopy(assignment.Spec)
                ? assignment.History.Sync.InSync
                : input.StandbyOf(assignment) is { IsComplete: true, Error: "" } copy
                    && copy.Lineage == assignment.History.Lineage;
        return isInSync && input.IsResponsive(standby) ? null : $"the standby of {input.State.NameOf(instance)} is not in sync";
    }

    /// <summary>Without a 'position' hook, a follower's health is all that is known about it.</summary>
    public static bool IsReadyFollower(ClusterState state, Assignment copy) =>
        copy.Role == InstanceRole.Follower
        && state.Running.IsServing(copy)
        && (copy.InSync || !copy.Spec.Hooks.ContainsKey(HookNames.Position));

    private static Destination Choose(Assignment assignment, StepInput input)
    {
        if (!input.State.Running.IsServing(assignment) || input.State.Nodes.Find(assignment.Node)?.State != NodeState.Ready)
        {
            return Destination.None($"{assignment.DisplayName} is not healthy on a ready node");
        }

        if (FindProtectionGap(assignment, input) is { } gap)
        {
            return Destination.None($"{gap}. '{Suggestion.Show.For(assignment.Spec.ProjectName)}' shows its state");
        }

        if (assignment.Role == InstanceRole.Primary)
        {
            return new Destination(input.State.Nodes.Find(FindFollower(assignment, input)!.Node), assignment.Ports, "");
        }

        var destination = input.DestinationOf(assignment, assignment.Standby);
        if (destination.Node is { } node && MachineNeeds.FindUnmet(input.State, assignment, node) is { } need)
        {
            destination = Destination.None(need.Explain(node.Name));
        }

        return destination.Node is null
            ? Destination.None($"{assignment.DisplayName} cannot move: {destination.Error}")
            : destination;
    }

    private static Assignment? FindFollower(Assignment primary, StepInput input) =>
        input
            .State.Running.Assignments.CopiesOf(primary.Instance)
            .FirstOrDefault(copy =>
                IsReadyFollower(input.State, copy)
                && input.IsResponsive(copy.Node)
                && AutomaticSwitchovers.Stays(input.State, copy)
            );
}
