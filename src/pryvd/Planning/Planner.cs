using Pryvd.Model;

namespace Pryvd.Planning;

/// <summary>
/// Compares the desired state with the actual one and makes the decisions that are due now (R3, R4, H2). The same input gives the
/// same plan. Once a plan has been carried out, the next one is empty.
/// </summary>
public static class Planner
{
    public static Plan Plan(PlanInput input)
    {
        var draft = new PlanDraft(input);
        Remove(draft);
        Stop(draft);
        Promote(draft);
        ReplaceFromDead(draft);
        Place(draft);
        Move(draft);
        Update(draft);
        GivenPorts.Replace(draft);
        Restart(draft);
        Start(draft);
        DataGates.RecordCopies(draft);
        Syncing.Plan(draft);
        StandbyPlaces.Plan(draft);
        Wait(draft);
        return draft.Finish();
    }

    private static void Remove(PlanDraft draft)
    {
        foreach (var item in draft.In(Bucket.Remove))
        {
            draft.Decide(item, DecisionAction.Remove, item.Why);
        }
    }

    private static void Stop(PlanDraft draft)
    {
        foreach (var item in draft.In(Bucket.Stop))
        {
            draft.Decide(item, DecisionAction.Stop, item.Why);
        }
    }

    private static void Promote(PlanDraft draft)
    {
        foreach (var item in draft.In(Bucket.Promote))
        {
            draft.Promote(item);
        }
    }

    /// <summary>
    /// Replaces all instances at once, up to the limit of concurrent starts per node. A lost rack thus takes one plan, and no
    /// surviving node is overloaded.
    /// </summary>
    private static void ReplaceFromDead(PlanDraft draft)
    {
        foreach (var item in draft.In(Bucket.ReplaceFromDead))
        {
            draft.Place(item, draft.Input.State.Settings.FailoverParallel);
        }
    }

    private static void Place(PlanDraft draft)
    {
        EachNode.Place(draft);
        foreach (var item in draft.In(Bucket.Place))
        {
            draft.Place(item, parallel: null);
        }
    }

    private static void Move(PlanDraft draft)
    {
        foreach (var component in draft.In(Bucket.Move).GroupBy(item => item.Component.Name, StringComparer.Ordinal))
        {
            Moving.MoveAll(draft, [.. component]);
        }
    }

    private static void Update(PlanDraft draft)
    {
        foreach (var component in draft.Components.Where(KeepsRoles))
        {
            RollingUpdate.Plan(draft, [.. component]);
        }
    }

    /// <summary>Nothing else in a component changes while one of its replicas is taking over.</summary>
    private static bool KeepsRoles(IEnumerable<Sorted> instances) => instances.All(item => item.Bucket != Bucket.Promote);

    private static void Restart(PlanDraft draft)
    {
        foreach (var component in draft.Components.Where(KeepsRoles))
        {
            RollingRestart.Plan(draft, [.. component]);
        }
    }

    private static void Start(PlanDraft draft)
    {
        foreach (var item in draft.In(Bucket.Start).Where(item => DataGates.AllowsStart(draft, item) && !draft.AwaitsRelease(item)))
        {
            draft.Decide(item, DecisionAction.Start, item.Why);
        }
    }

    /// <summary>A dead node may stay dead for a long time, and only an operator ends a node's maintenance.</summary>
    private static bool NeedsPerson(PlanDraft draft, Sorted item) =>
        item.Bucket == Bucket.Lost || (!item.ByTime && item.Assignment is { } held && draft.Input.State.Nodes.Find(held.Node) is { State: NodeState.Dead or NodeState.Maintenance });

    private static void Wait(PlanDraft draft)
    {
        foreach (var item in draft.Sorted.Where(item => item.Bucket is Bucket.WaitForHome or Bucket.Lost or Bucket.Wait))
        {
            draft.Wait(item, item.Why, NeedsPerson(draft, item));
        }
    }
}
