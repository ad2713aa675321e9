using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Planning;

/// <summary>How many more instances may be updated now, or why the update must wait.</summary>
/// <param name="Reason">The reason why the update must wait if <paramref name="Free"/> is 0. Otherwise empty.</param>
/// <param name="ByTime">Whether the update is only waiting for a timer.</param>
internal sealed record UpdateGate(int Free, string Reason, bool ByTime = false)
{
    /// <summary>Whether the update stands until an operator promotes it, repairs it or rolls it back.</summary>
    public bool AwaitsOperator { get; private init; }

    /// <summary>Whether the update stands for a reason that the component's state does not show.</summary>
    public bool IsBlocked { get; private init; }

    /// <summary>Decides how many more instances may be updated now.</summary>
    /// <param name="trials">The progress of the instances that already run the new version.</param>
    /// <param name="pending">The number of instances that could get the new version now.</param>
    /// <param name="skipped">The instances that neither have a trial nor can be updated now.</param>
    public static UpdateGate Evaluate(
        PlanBuilder builder,
        Component component,
        IReadOnlyList<Trial> trials,
        int pending,
        List<ClassifiedInstance> skipped
    )
    {
        if (component.Update.Failure == FailureStage.Inspecting)
        {
            return new UpdateGate(0, FailedUpgrades.Decide(builder, component), ByTime: true);
        }

        if (trials.FirstOrDefault(trial => trial.Result == TrialResult.Failed) is { } failed)
        {
            return OnFailure(builder, component, failed);
        }

        if (trials.FirstOrDefault(trial => trial.IsOverdue) is { } overdue)
        {
            return new UpdateGate(0, overdue.Reason) { AwaitsOperator = true, IsBlocked = true };
        }

        var policy = component.Spec.EffectiveUpdatePolicy;
        var trying = trials.Where(trial => trial.Result == TrialResult.Trying).ToList();
        var available = policy.Parallel - trying.Count;
        if (component.Update.Stage == UpdateStage.Canary)
        {
            var absent = skipped.FindAll(item =>
                item.Assignment is { } assignment && ApprovedVersions.IsUpdated(component, assignment)
            );
            var canaries = Math.Min(policy.Canaries, trials.Count + pending);
            if (trying.Count == 0 && trials.Count >= canaries)
            {
                var remaining = pending + skipped.Count - absent.Count;
                return trials.Count < policy.Canaries && builder.Budget.AwaitsAny(component)
                    ? new UpdateGate(0, "waiting until all instances serve")
                    : OnCanariesHealthy(builder, component, trials, remaining);
            }

            available = Math.Min(available, Math.Min(canaries, policy.Canaries - absent.Count) - trials.Count);
            if (available <= 0 && trying.Count == 0)
            {
                var reason =
                    $"the canary {absent[0].DisplayName} does not run; '{Suggestion.Promote.For(component.Name)}' continues without it";
                return new UpdateGate(0, reason) { AwaitsOperator = true, IsBlocked = true };
            }
        }

        return available > 0
            ? new UpdateGate(available, "")
            : new UpdateGate(0, trying[0].Reason, trying.TrueForAll(trial => trial.ByTime));
    }

    private static UpdateGate OnFailure(PlanBuilder builder, Component component, Trial failed)
    {
        if (component is not { Update: { IsTrial: true, Failure: FailureStage.None }, Spec.EffectiveUpdatePolicy.Rollback: true })
        {
            return Halt(builder, component, failed.Reason);
        }

        if (builder.Input.Running.Versions.LastThatRan(component) is not { } previous)
        {
            return Halt(
                builder,
                component,
                $"{failed.Reason}. It is not rolled back automatically, because no earlier version is known to have run"
            );
        }

        var obstacle = FailedUpgrades.FindObstacle(builder.Input.State, component, previous)
            ?? MajorUpdates.FindRollbackObstacle(builder.Input.State, component, previous);
        if (obstacle is not null)
        {
            return Halt(builder, component, $"{failed.Reason}. It is not rolled back automatically, because {obstacle}");
        }

        if (Upgrades.NeedsInspection(builder.Input.State, component, previous.Spec))
        {
            builder.Step(component, UpdateAction.Inspect, failed.Reason);
            return new UpdateGate(0, failed.Reason);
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
                    $"the new version is healthy on {Names(trials)}. Continue with "
                        + $"'{Suggestion.Promote.For(component.Name)}', or roll back with '{Suggestion.Rollback.For(component.Name)}'"
                )
                {
                    AwaitsOperator = true,
                };
        }

        var canary = (trials.FirstOrDefault(trial => trial.Item.Assignment!.Verify == component.RunVersion) ?? trials[0]).Item;
        if (RunOnce.IsDone(canary.Assignment!, builder.Input.Running.StatusOf(canary.Assignment!)))
        {
            return Promote(builder, component, $"{canary.DisplayName} has exited with code 0, so no process is left to verify");
        }

        // A plan changes an instance only once.
        if (canary.Assignment!.Verify != component.RunVersion && !builder.HasDecision(canary.Instance))
        {
            builder.Decide(
                canary,
                DecisionAction.Verify,
                $"version {component.Version} is being verified on this instance before the others are updated"
            );
        }

        return builder.Input.Running.StatusOf(canary.Assignment)?.Reason == StatusReason.Verified
            ? Promote(builder, component, $"version {component.Version} was verified on {canary.DisplayName}")
            : new UpdateGate(0, $"waiting until version {component.Version} is verified on {canary.DisplayName}");
    }

    private static UpdateGate Halt(PlanBuilder builder, Component component, string cause) =>
        new(0, $"the update is halted, because {cause}")
        {
            AwaitsOperator = true,
            IsBlocked = UpdateProgress.From(builder.Input.State, component).Phase != UpdatePhase.Halted,
        };

    private static UpdateGate Promote(PlanBuilder builder, Component component, string reason)
    {
        builder.Step(component, UpdateAction.Promote, reason);
        return new UpdateGate(0, reason);
    }

    private static string Names(IReadOnlyList<Trial> trials) =>
        string.Join(", ", trials.Take(3).Select(trial => trial.Item.Instance)) + (trials.Count > 3 ? ", ..." : "");
}
