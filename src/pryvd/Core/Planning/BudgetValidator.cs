using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Checks that a plan stops no more instances on purpose than <c>parallel</c> allows. It shares no code with
/// <see cref="StopBudget"/>, and counts only the instances that are down beyond doubt, because a rejected plan delays failovers.
/// </summary>
internal static class BudgetValidator
{
    public static IEnumerable<string> Validate(PlanInput input, Plan plan)
    {
        var stops = plan
            .Decisions.Where(decision => StopsOnPurpose(input, decision))
            .Select(decision => input.Running.Assignments.Find(decision.Instance)!)
            .GroupBy(assignment => assignment.Instance.Component, StringComparer.Ordinal);
        foreach (var stopped in stops)
        {
            var component = input.Running.Components[stopped.Key];
            var parallel = component.Spec.Update?.Parallel ?? 1;
            var down =
                component.IsForced || stopped.Any(assignment => MayBeForced(input.State, assignment))
                    ? 0
                    : CountDown(input, component);
            if (stopped.Count() + down > parallel)
            {
                yield return $"{component.Name} would have {stopped.Count() + down} instances down, but at most {parallel} are allowed";
            }
        }
    }

    private static bool StopsOnPurpose(PlanInput input, Decision decision)
    {
        if (
            input.Running.Assignments.Find(decision.Instance) is not { } assignment
            || input.Running.Components.GetValueOrDefault(decision.Instance.Component) is not { Spec.Schedule: null } component
            || !input.Running.IsServing(assignment)
        )
        {
            return false;
        }

        return decision.Action switch
        {
            DecisionAction.Restart => true,
            DecisionAction.Update => assignment.RunVersion != component.RunVersion
                && !MajorUpdates.Crosses(component, assignment),
            DecisionAction.Stop or DecisionAction.Place => decision.Bucket is Bucket.Move or Bucket.Update,
            _ => false,
        };
    }

    private static bool MayBeForced(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is not { State: not NodeState.Decommissioning } node
        || state.Jobs.Values.Any(job =>
            job.IsOpen && job.Subjects.Contains($"node/{node.Name}") && (job.Kind == RollJob.Kind.Name || job.Get(DrainJob.Force))
        );

    private static int CountDown(PlanInput input, Component component)
    {
        var all = input.Running.Assignments.ForComponent(component.Name).ToList();

        // New followers are not down: they cannot start until their instance has been updated and is a primary.
        var alone = all.Where(item => item.Role == InstanceRole.Alone).Select(item => item.Instance.First).ToHashSet();
        return all.Count(assignment =>
            component.Spec.Has(assignment.Instance)
            && input.State.Nodes.Find(assignment.Node) is { State: NodeState.Ready or NodeState.Draining }
            && !input.Running.IsServing(assignment)
            && input.Running.StatusOf(assignment) is not ({ State: InstanceState.DataLost } or { Reason: StatusReason.Done })
            && !(assignment.Role == InstanceRole.Follower && alone.Contains(assignment.Instance.First))
            && !Displacement.MayBeDisplaced(assignment)
        );
    }
}
