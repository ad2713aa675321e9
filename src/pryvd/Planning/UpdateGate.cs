using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>The number of further instances that may get the new version now, or the reason why none may (H5, R5, R10).</summary>
/// <param name="Why">The reason if <paramref name="Free"/> is 0, otherwise empty.</param>
/// <param name="ByTime">Whether the wait only needs time to pass.</param>
internal sealed record UpdateGate(int Free, string Why, bool ByTime = false)
{
    /// <param name="trials">The trials of the instances that have the new version.</param>
    /// <param name="left">The number of instances that do not have it yet.</param>
    public static UpdateGate Of(PlanDraft draft, Component component, IReadOnlyList<Trial> trials, int left)
    {
        if (trials.FirstOrDefault(trial => trial.Result == TrialResult.Failed) is { } failed)
        {
            return OfFailed(draft, component, failed);
        }

        var policy = component.Spec.Updating;
        var trying = trials.Where(trial => trial.Result == TrialResult.Trying).ToList();
        var room = policy.Parallel - trying.Count;
        var canaries = Math.Min(policy.Canaries, trials.Count + left);
        if (component.Update.Stage == UpdateStage.Canary)
        {
            if (trying.Count == 0 && trials.Count >= canaries)
            {
                return OfCanary(draft, component, trials, left);
            }

            room = Math.Min(room, canaries - trials.Count);
        }

        return room > 0 ? new UpdateGate(room, "") : new UpdateGate(0, trying[0].Why, trying.TrueForAll(trial => trial.ByTime));
    }

    private static UpdateGate OfFailed(PlanDraft draft, Component component, Trial failed)
    {
        if (component is not { Update.IsTrial: true, Spec.Updating.Rollback: true })
        {
            return new UpdateGate(0, $"the update is halted, because {failed.Why}");
        }

        if (draft.Input.Running.Versions.LastThatRan(component) is not { } back)
        {
            return new UpdateGate(0, $"the update is halted, because {failed.Why}; no earlier version is known to have run, so there is no automatic rollback");
        }

        draft.Step(component, UpdateAction.RollBack, failed.Why, back.Version);
        return new UpdateGate(0, $"rolling back to version {back.Version}, because {failed.Why}");
    }

    /// <summary>
    /// Called when all canaries are healthy. If the policy has a verification, it runs on one of them. Otherwise an operator
    /// decides.
    /// </summary>
    private static UpdateGate OfCanary(PlanDraft draft, Component component, IReadOnlyList<Trial> trials, int left)
    {
        if (component.Spec.Updating is not { Verify: not null, Canaries: > 0 })
        {
            return left == 0 || component.Spec.Updating.Canaries == 0
                ? Promote(draft, component, "no instance waits for its canaries")
                : new UpdateGate(0, $"healthy on {Names(trials)}; 'pryvd component promote {component.Name}' continues, 'pryvd component rollback {component.Name}' rolls back");
        }

        var canary = (trials.FirstOrDefault(trial => trial.Item.Assignment!.Verify == component.RunVersion) ?? trials[0]).Item;
        if (canary.Assignment!.Verify != component.RunVersion)
        {
            draft.Decide(canary, DecisionAction.Verify, $"version {component.Version} is verified on it before the others get it");
        }

        return draft.Input.Running.StatusOf(canary.Assignment)?.Note == StatusNote.Verified
            ? Promote(draft, component, $"version {component.Version} was verified on {canary.Instance}")
            : new UpdateGate(0, $"waiting until version {component.Version} is verified on {canary.Instance}");
    }

    private static UpdateGate Promote(PlanDraft draft, Component component, string why)
    {
        draft.Step(component, UpdateAction.Promote, why);
        return new UpdateGate(0, why);
    }

    private static string Names(IReadOnlyList<Trial> trials) => string.Join(", ", trials.Take(3).Select(trial => trial.Item.Instance)) + (trials.Count > 3 ? ", ..." : "");
}
