using Pryvd.Model;

namespace Pryvd.Planning;

/// <summary>
/// Compares the desired state with the actual state and decides which changes to make now. The same input always produces the
/// same plan. Planning again right after a plan has been applied produces an empty plan.
/// </summary>
public static class Planner
{
    public static Plan Plan(PlanInput input)
    {
        var builder = new PlanBuilder(input);
        Remove(builder);
        Stop(builder);
        Promote(builder);
        ReplaceFromDead(builder);
        MovePlanner.ReserveRoom(builder);
        Place(builder);
        MovePlanner.MoveAll(builder);
        var updating = Update(builder);
        AutoPorts.ReplaceTaken(builder);
        Restart(builder, updating);
        Start(builder);
        DataGates.RecordCopies(builder);
        InSyncPlanner.Plan(builder);
        QuorumPlanner.Plan(builder);
        StandbyPlanner.Plan(builder);
        RecordWaits(builder);
        return builder.Build();
    }

    private static void Remove(PlanBuilder builder)
    {
        foreach (var item in builder.In(Bucket.Remove))
        {
            builder.Decide(item, DecisionAction.Remove, item.Reason);
        }
    }

    private static void Stop(PlanBuilder builder)
    {
        foreach (var item in builder.In(Bucket.Stop))
        {
            builder.Decide(item, DecisionAction.Stop, item.Reason);
        }
    }

    private static void Promote(PlanBuilder builder)
    {
        foreach (var item in builder.In(Bucket.Promote))
        {
            builder.Promote(item);
        }
    }

    /// <summary>
    /// Reassigns all instances from dead nodes in one plan, up to the limit of concurrent starts per node. The limit protects the
    /// surviving nodes from overload.
    /// </summary>
    private static void ReplaceFromDead(PlanBuilder builder)
    {
        foreach (var item in builder.In(Bucket.ReplaceFromDead))
        {
            builder.Place(item, builder.Input.State.Settings.FailoverParallel);
        }
    }

    private static void Place(PlanBuilder builder)
    {
        PerNodePlanner.Place(builder);
        foreach (var item in builder.In(Bucket.Place))
        {
            builder.Place(item, parallel: null);
        }
    }

    /// <returns>The components whose update proceeds without an operator.</returns>
    private static HashSet<string> Update(PlanBuilder builder)
    {
        var updating = new HashSet<string>(StringComparer.Ordinal);
        foreach (var component in builder.Components.Where(HasNoPromotion))
        {
            if (RollingUpdate.Plan(builder, [.. component]))
            {
                updating.Add(component.Key);
            }
        }

        return updating;
    }

    /// <summary>Whether no replica of the component is being promoted. Updates and restarts wait during a promotion.</summary>
    private static bool HasNoPromotion(IEnumerable<ClassifiedInstance> instances) =>
        instances.All(item => item.Bucket != Bucket.Promote);

    private static void Restart(PlanBuilder builder, HashSet<string> updating)
    {
        foreach (var component in builder.Components.Where(HasNoPromotion))
        {
            RollingRestart.Plan(builder, [.. component], updating.Contains(component.Key));
        }
    }

    private static void Start(PlanBuilder builder)
    {
        foreach (
            var item in builder
                .In(Bucket.Start)
                .Concat(builder.StartingUnchanged)
                .Where(item => DataGates.AllowsStart(builder, item) && !builder.AwaitsRelease(item))
        )
        {
            builder.Decide(item, DecisionAction.Start, item.Reason);
        }
    }

    /// <summary>
    /// Whether an operator must act to end the instance's wait: its data is lost, or its node is dead or in maintenance.
    /// </summary>
    private static bool NeedsOperator(PlanBuilder builder, ClassifiedInstance item) =>
        item.Bucket == Bucket.Lost
        || (
            !item.ByTime
            && item.Assignment is { } assignment
            && builder.Input.State.Nodes.Find(assignment.Node) is { State: NodeState.Dead or NodeState.Maintenance }
        );

    private static void RecordWaits(PlanBuilder builder)
    {
        foreach (var item in builder.Instances.Where(item => item.Bucket is Bucket.WaitForHome or Bucket.Lost or Bucket.Wait))
        {
            var hold = item.Bucket == Bucket.WaitForHome ? MovePlanner.FindHoldOfJob(builder, item) : null;
            builder.Wait(
                item,
                hold is null ? item.Reason : $"{item.Reason}; {hold.Reason}",
                hold?.NeedsOperator ?? NeedsOperator(builder, item)
            );
        }
    }
}
