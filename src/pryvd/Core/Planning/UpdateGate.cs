using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>How many more instances may be updated now, or why the update must wait.</summary>
/// <param name="Reason">The reason why the update must wait if <paramref name="Free"/> is 0. Otherwise empty.</param>
/// <param name="ByTime">Whether the update is only waiting for a timer.</param>
internal sealed record UpdateGate(int Free, string Reason, bool ByTime = false)
{
    /// <summary>Decides how many more instances may be updated now.</summary>
    /// <param name="trials">The progress of the instances that already run the new version.</param>
    /// <param name="remaining">The number of instances that still need the new version.</param>
    public static UpdateGate Evaluate(PlanBuilder builder, Component component, IReadOnlyList<Trial> trials, int remaining)
    {
        if (trials.FirstOrDefault(trial => trial.Result == TrialResult.Failed) is { } failed)
        {
            return OnFailure(builder, component, failed);
        }

        var policy = component.Spec.EffectiveUpdatePolicy;
        var trying = trials.Where(trial => trial.Result == TrialResult.Trying).ToList();
        var available = policy.Parallel - trying.Count;
        var canaries = Math.Min(policy.Canaries, trials.Count + remaining);
        if (component.Update.Stage == UpdateStage.Canary)
        {
            if (trying.Count == 0 && trials.Count >= canaries)
            {
                return OnCanariesHealthy(builder, component, trials, remaining);
            }

            available = Math.Min(available, canaries - trials.Count);
        }

        return available > 0
            ? new UpdateGate(available, "")
            : new UpdateGate(0, trying[0].Reason, trying.TrueForAll(trial => trial.ByTime));
    }

    private static UpdateGate OnFailure(PlanBuilder builder, Component component, Trial failed)
    {
        if (component is not { Update.IsTrial: true, Spec.EffectiveUpdatePolicy.Rollback: true })
        {
            return new UpdateGate(0, $"the update is halted, because {failed.Reason}");
        }

        if (builder.Input.Running.Versions.LastThatRan(component) is not { } previous)
        {
            return new UpdateGate(
                0,
                $"the update is halted, because {failed.Reason}. It is not rolled back automatically, because no "
                    + "earlier version is known to have run"
            );
        }

        builder.Step(component, UpdateAction.RollBack, failed.Reason, previous.Version);
        return new UpdateGate(0, $"rolling back to version {previous.Version}, because {failed.Reason}");
    }

    /// <summary>
    /// Decides how an update continues once all canary instances are healthy. If the update policy has a verification check, it
    /// runs on one canary. Otherwise the update waits for an operator.
    /// </summary>
    private static UpdateGate OnCanariesHealthy(
        PlanBuilder builder,
        Component component,
        IReadOnlyList<Trial> trials,
        int remaining
    )
    {
        if (component.Spec.EffectiveUpdatePolicy is not { Verify: not null, Canaries: > 0 })
        {
            return remaining == 0 || component.Spec.EffectiveUpdatePolicy.Canaries == 0
                ? Promote(builder, component, "the update is not waiting for a canary instance")
                : new UpdateGate(
                    0,
                    $"the new version is healthy on {Names(trials)}. Continue with 'pryvd component promote "
                        + $"{component.Name}', or roll back with 'pryvd component rollback {component.Name}'"
                );
        }

        var canary = (trials.FirstOrDefault(trial => trial.Item.Assignment!.Verify == component.RunVersion) ?? trials[0]).Item;
        if (RunOnce.IsDone(canary.Assignment!, builder.Input.Running.StatusOf(canary.Assignment!)))
        {
            return Promote(builder, component, $"{canary.Instance} has exited with code 0, so no process is left to verify");
        }

        // A canary that this plan updates in place is verified by the next plan, because a plan changes an instance only once.
        if (canary.Assignment!.Verify != component.RunVersion && canary.Bucket != Bucket.Update)
        {
            builder.Decide(
                canary,
                DecisionAction.Verify,
                $"version {component.Version} is being verified on this instance before the others are updated"
            );
        }

        return builder.Input.Running.StatusOf(canary.Assignment)?.Reason == StatusReason.Verified
            ? Promote(builder, component, $"version {component.Version} was verified on {canary.Instance}")
            : new UpdateGate(0, $"waiting until version {component.Version} is verified on {canary.Instance}");
    }

    private static UpdateGate Promote(PlanBuilder builder, Component component, string reason)
    {
        builder.Step(component, UpdateAction.Promote, reason);
        return new UpdateGate(0, reason);
    }

    private static string Names(IReadOnlyList<Trial> trials) =>
        string.Join(", ", trials.Take(3).Select(trial => trial.Item.Instance)) + (trials.Count > 3 ? ", ..." : "");
}
