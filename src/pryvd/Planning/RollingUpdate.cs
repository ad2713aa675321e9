using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Applies a component's current spec to its instances, a few at a time according to its policy. The next ones follow when the
/// previous ones are healthy, and the first failure halts or rolls back the update (H5, R5). Instances that are stopped, or whose
/// process and checks are unchanged, get the spec immediately.
/// </summary>
internal static class RollingUpdate
{
    /// <summary>A replica that has become a follower is usually healthy within seconds.</summary>
    private const long ComingMs = 60_000;

    public static void Plan(PlanDraft draft, IReadOnlyList<Sorted> instances)
    {
        var component = instances[0].Component;
        var outdated = instances.Where(item => item.Bucket == Bucket.Update).ToList();
        if (component.Update.IsPaused)
        {
            outdated.ForEach(item => draft.Wait(item, $"{item.Why}; the update is paused, 'pryvd component resume {component.Name}' continues it"));
            return;
        }

        outdated.RemoveAll(item => !DataGates.AllowsUpdate(draft, item));
        foreach (var item in outdated.Where(item => !item.Assignment!.Wanted))
        {
            UpdateStopped(draft, item);
        }

        outdated.RemoveAll(item => item.Assignment!.Wanted && (TryInPlace(draft, item) || IsAboutToTakeOver(draft, item)));
        var running = outdated.Where(item => item.Assignment!.Wanted).OrderBy(item => draft.Input.Running.IsWell(item.Assignment!)).ThenBy(item => item.Assignment!.Role == InstanceRole.Primary).ThenBy(item => item.Instance).ToList();
        if (running.Count > 0 || component.Update.Stage != UpdateStage.None)
        {
            Go(draft, component, instances, running);
        }
    }

    /// <summary>
    /// Handles a reduced replica count that makes the primary surplus. A follower that restarted now could not take over, which
    /// would look like a failure of the new version.
    /// </summary>
    private static bool IsAboutToTakeOver(PlanDraft draft, Sorted item)
    {
        var primary = draft.Input.Running.Assignments.CopiesOf(item.Instance).FirstOrDefault(copy => copy.Role == InstanceRole.Primary && !item.Component.Spec.Has(copy.Instance));
        if (primary is null || (!Yielding.IsUnderWay(draft.Input.State, primary) && !draft.Input.Running.Assignments.CopiesOf(item.Instance).Any(copy => IsComing(draft, item.Component, copy))))
        {
            return false;
        }

        draft.Wait(item with { ByTime = true }, $"{item.Why}; first another copy takes over from {primary.Instance}, which is no longer needed");
        return true;
    }

    /// <summary>Whether a replica that stays is not healthy yet, but may be shortly.</summary>
    private static bool IsComing(PlanDraft draft, Component component, Assignment copy) =>
        component.Spec.Has(copy.Instance) && copy.Wanted && (draft.Input.Running.StatusOf(copy) is not { } status
            || (!draft.Input.Running.IsWell(copy) && draft.Input.TimeMs - draft.Input.State.PastMs(status.SinceMs) < ComingMs));

    private static void Go(PlanDraft draft, Component component, IReadOnlyList<Sorted> instances, List<Sorted> running)
    {
        var isOfChecks = running.Any(item => item.Assignment!.RunVersion == component.RunVersion) || (running.Count == 0 && component.RunVersion != component.Version);
        var trials = instances.Except(running).Select(item => DataGates.TrialOf(draft.Input, item) ?? Trial.Of(draft, item, isOfChecks)).OfType<Trial>().ToList();
        if (running.Count == 0 && trials.Count == 0)
        {
            // All instances are stopped or on unavailable nodes.
            return;
        }

        var gate = UpdateGate.Of(draft, component, trials, running.Count);
        if (gate.Free == 0)
        {
            running.ForEach(item => draft.Wait(item with { ByTime = gate.ByTime }, $"{item.Why}; {gate.Why}"));
        }

        // The leader plans again soon only while something waits. So trials are listed even if more instances could be updated.
        trials.Where(trial => trial.Result != TrialResult.Passed && trial.Item.Assignment!.Wanted && component.Update.Stage != UpdateStage.None).ToList().ForEach(trial => draft.Wait(trial.Item with { ByTime = trial.ByTime }, trial.Why));
        if (gate.Free == 0)
        {
            return;
        }

        var updated = UpdateNext(draft, running, gate.Free);
        if (updated == 0 && trials.Count > 0 && component.Update.Stage != UpdateStage.None && trials.TrueForAll(trial => trial.Result == TrialResult.Passed) && !instances.Any(IsOnItsWay)
            && !running.Exists(item => AwaitedData(draft, item) is not null))
        {
            draft.Step(component, UpdateAction.Finish, $"version {component.Version} is healthy on {trials.Count} of {instances.Count(item => component.Spec.Has(item.Instance))} instances");
        }
    }

    /// <returns>The number of instances that got the new spec. A wait was recorded for the others.</returns>
    private static int UpdateNext(PlanDraft draft, List<Sorted> running, int free)
    {
        var updated = new List<Sorted>();
        foreach (var item in running)
        {
            if (updated.Count < free)
            {
                updated.AddRange(TryUpdate(draft, item) ? [item] : []);
            }
            else
            {
                draft.Wait(item, $"{item.Why}; {(free == 1 ? "one instance" : $"{free} instances")} at a time: after {string.Join(", ", updated.Select(other => other.Instance))}");
            }
        }

        return updated.Count;
    }

    /// <summary>It was stopped for its update, and is about to run again, or its data is about to come back.</summary>
    private static bool IsOnItsWay(Sorted item) => item is { Bucket: Bucket.Update or Bucket.Start, Assignment.Wanted: false }
        or { Bucket: Bucket.Update, Assignment.Rollback.ReturnTo: > 0 };

    /// <summary>
    /// An instance whose process is unchanged gets the new spec immediately, since nothing has to stop. Changed checks are rolled
    /// out gradually, because a wrong one would stop all instances.
    /// </summary>
    private static bool TryInPlace(PlanDraft draft, Sorted item)
    {
        var (held, spec) = (item.Assignment!, item.Component.Spec);
        if (held.RunVersion != item.Component.RunVersion || !held.Spec.Checks.SequenceEqual(spec.Checks) || Obstacle.OfTags(draft.Pool.Find(held.Node)!, spec) is not null)
        {
            return false;
        }

        draft.Decide(item, DecisionAction.Update, $"{item.Why}, which runs the same process: it is not restarted", held.Ports);
        return true;
    }

    /// <summary>Returns whether a decision was made. Otherwise a wait was recorded.</summary>
    private static bool TryUpdate(PlanDraft draft, Sorted item)
    {
        var held = item.Assignment!;
        var slot = draft.Pool.Find(held.Node)!;
        var spec = item.Component.Spec;
        if (Misfit(slot, item) is { } misfit)
        {
            return Leave(draft, item, misfit);
        }

        if (spec.IsLeased && !held.Spec.IsLeased)
        {
            draft.Decide(item, DecisionAction.Stop, $"{item.Why}, which needs a lease: it is stopped once, because its current run has none");
            return true;
        }

        return Update(draft, item, slot);
    }

    private static void UpdateStopped(PlanDraft draft, Sorted item)
    {
        var held = item.Assignment!;
        var slot = draft.Pool.Find(held.Node)!;
        if (Misfit(slot, item) is { } misfit)
        {
            Leave(draft, item, misfit);
        }
        else if (item.Component.Spec.IsLeased && !held.Spec.IsLeased && !draft.Input.IsStopped(held))
        {
            draft.Wait(item, $"{item.Why}: waiting until node {slot.Node.Name} reports that it has stopped");
        }
        else
        {
            Update(draft, item, slot);
        }
    }

    private static bool Update(PlanDraft draft, Sorted item, NodeSlot slot)
    {
        var (held, spec) = (item.Assignment!, item.Component.Spec);
        if (held.Wanted && AwaitedData(draft, item) is { } why)
        {
            draft.Wait(item, $"{item.Why}; {why}");
            return false;
        }

        if (held.Wanted && draft.AwaitsRelease(item))
        {
            return false;
        }

        if (GivenPorts.Of(slot, spec, item.Instance, held.Ports, draft.Input.State.Settings) is not { } ports)
        {
            draft.Wait(item, $"{item.Why}; no port is left on node {slot.Node.Name} in the range of the cluster");
            return false;
        }

        Change(slot, changed => changed.Replace(item.Instance, held.Spec.Resources, held.Ports, spec.Resources, ports));
        draft.Decide(item, DecisionAction.Update, item.Why, ports);
        return true;
    }

    /// <summary>
    /// With <c>rollback: data</c>, a copy is made before a new version starts and restored before the previous version returns.
    /// Returns the reason for waiting on either, or null.
    /// </summary>
    private static string? AwaitedData(PlanDraft draft, Sorted item)
    {
        var (held, copy) = (item.Assignment!, draft.Input.StandbyOf(item.Assignment!));
        if (DataRollbacks.AreRecorded(draft.Input.State) && !DataReturns.IsDue(draft.Input.State, item.Component, held, copy))
        {
            return DataGates.StopDelay(draft.Input, item.Component, held);
        }

        // Until 0.6: the rest is for clusters with nodes of 0.4.
        if (Standbys.AreKept(item.Component, held) && copy?.Kept?.Version != item.Component.Version)
        {
            const string copying = "first a copy of its data is made for a possible rollback";
            if (held.Standby is null)
            {
                return $"{copying}; no other node has a standby of it yet";
            }

            return copy is { Problem.Length: > 0 } ? $"{copying}: {copy.Problem}" : copying;
        }

        if (!DataReturns.IsDue(draft.Input.State, item.Component, held, copy))
        {
            return null;
        }

        return DataReturns.Trouble(draft.Input.State, item.Component, held) is { } job
            ? $"its data from before the update is restored first, which job {job.Id} could not do ({job.Message}); the restore is retried every 10 minutes, and 'pryvd component rollback {item.Component.Name}' rolls back without the data"
            : "its data from before the update is restored first";
    }

    private static void Change(NodeSlot slot, Action<NodeSlot> change)
    {
        if (slot.Class is { } nodes)
        {
            nodes.Change(slot, change);
        }
        else
        {
            change(slot);
        }
    }

    private static string? Misfit(NodeSlot slot, Sorted item) =>
        Obstacle.OfTags(slot, item.Component.Spec)
        ?? Obstacle.OfRoom(slot, item.Component.Spec, item.Instance, item.Assignment!.Spec.Resources, parallel: null);

    /// <summary>
    /// Handles a node that does not fit the new spec. The instance may move, unless its data ties it to the node.
    /// </summary>
    private static bool Leave(PlanDraft draft, Sorted item, string misfit)
    {
        var why = $"{item.Why}, which does not fit node {draft.Input.NameOf(item.Assignment!.Node)}: {misfit}";
        if (!Buckets.IsMovable(item.Component, item.Assignment) || !draft.HasRoom(item))
        {
            draft.Wait(item, $"{why}; change the component, free resources on that node, or move {item.Instance} with 'pryvd component move {item.Instance}'", needsPerson: !draft.IsMakingRoom);
            return false;
        }

        Moving.Move(draft, item with { Bucket = Bucket.Move, Why = why });
        return true;
    }
}
