using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;
using Step = Pryv.Internal.V1.UpdateStep;

namespace Pryvd.Leader;

/// <summary>
/// Copies the waits that need a person from the plans into the components' records, where every node's alerts find them. Only a
/// difference that lasts is written.
/// </summary>
internal sealed class BlockageRecorder
{
    private static readonly TimeSpan BlockDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan UnblockDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RewordDelay = TimeSpan.FromMinutes(1);

    private Dictionary<(string Component, bool IsBlocked), TimeSpan> _differsSince = [];

    /// <summary>Whether a later plan may lead to a step.</summary>
    public bool IsPending => _differsSince.Count > 0;

    public List<Step> Observe(PlanInput input, Plan plan)
    {
        var steps = new List<Step>();
        var blockages = plan
            .Waits.Where(wait => wait.NeedsOperator)
            .Select(wait => BlockageOf(input.State, wait))
            .OfType<Blockage>()
            .Concat(plan.BlockedStandbys)
            .ToLookup(blockage => blockage.Instance.Component, StringComparer.Ordinal);
        var before = _differsSince;
        _differsSince = [];
        foreach (var component in input.Running.Components.Values.Where(component => !component.Deleting))
        {
            var wanted = blockages[component.Name].MinBy(blockage => blockage.Operation);
            if (wanted != component.Blocked)
            {
                var key = (component.Name, wanted is not null);
                _differsSince[key] = before.GetValueOrDefault(key, input.Now);
                steps.AddRange(
                    input.Now - _differsSince[key] >= DelayOf(component.Blocked, wanted) ? [StepFor(component, wanted)] : []
                );
            }

            if (component is { IsForced: true, Update.Stage: UpdateStage.None } && !HasWork(plan, component))
            {
                steps.Add(Create(component, UpdateSteps.EndForceAction, "no instance waits for an update or a restart"));
            }
        }

        return steps;
    }

    private static TimeSpan DelayOf(Blockage? recorded, Blockage? wanted) =>
        (recorded, wanted) switch
        {
            (_, null) => UnblockDelay,
            _ when recorded?.Operation == wanted.Operation => RewordDelay,
            _ => BlockDelay,
        };

    private static bool HasWork(Plan plan, Component component) =>
        plan.Decisions.Any(decision => decision.Instance.Component == component.Name)
        || plan.Waits.Any(wait => wait.Instance.Component == component.Name && wait.Bucket is Bucket.Update or Bucket.Keep);

    /// <summary>Returns null for a wait that has an alert of its own, or that a roll will end.</summary>
    private static Blockage? BlockageOf(ClusterState state, PlanWait wait)
    {
        if (
            state.Running.Assignments.Find(wait.Instance) is not { } assignment
            || RollJob.FindNodeInMaintenance(state)?.Node.Id == assignment.Node
        )
        {
            return null;
        }

        var isOutdated = assignment.SpecVersion != state.Running.Components[wait.Instance.Component].Version;
        BlockedOperation? operation = (wait.Bucket, state.Nodes.Find(assignment.Node)?.State) switch
        {
            (Bucket.Update, _) => BlockedOperation.Update,
            (Bucket.Wait, NodeState.Maintenance) when isOutdated => BlockedOperation.Update,
            (Bucket.Keep, _) => BlockedOperation.Restart,
            (Bucket.Move, _) or (Bucket.WaitForHome, NodeState.Draining) => BlockedOperation.Move,
            (Bucket.ReplaceFromDead, _) => BlockedOperation.Failover,
            _ => null,
        };
        return operation is { } blocked
            ? new Blockage(blocked, wait.Instance, Clip.AtWord(wait.Reason, Limits.ReasonCharacters))
            : null;
    }

    private static Step StepFor(Component component, Blockage? blockage)
    {
        if (blockage is null)
        {
            return Create(component, UpdateSteps.UnblockAction, "no instance waits for an operator");
        }

        var step = Create(component, UpdateSteps.BlockAction, blockage.Reason);
        (step.Operation, step.Ordinal) = (blockage.Operation.Word(), blockage.Instance.Number);
        return step;
    }

    private static Step Create(Component component, string action, string reason) =>
        new()
        {
            Component = component.Name,
            ComponentVersion = component.Version,
            Action = action,
            Reason = reason,
        };
}
