using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Planning;

/// <summary>
/// The outcome of updating one instance to the component's current version: passed, still in progress, or failed.
/// </summary>
internal enum TrialResult
{
    Passed,
    Trying,
    Failed,
}

/// <summary>The update progress of an instance that already runs the new version.</summary>
/// <param name="Reason">What the update is waiting for, or what failed.</param>
/// <param name="ByTime">True if the update only has to wait for some time to pass.</param>
internal sealed record Trial(ClassifiedInstance Item, TrialResult Result, string Reason, bool ByTime = false)
{
    /// <summary>Whether the version is still working after its deadline. Only a user may end that.</summary>
    public bool IsOverdue { get; private init; }

    /// <summary>Checks how far one instance has got with its update.</summary>
    /// <param name="isChecksOnly">
    /// True if the update changed only the health checks. The instance then does not restart, so its status may come from the old
    /// checks, and the node must confirm that the new ones pass.
    /// </param>
    /// <returns>Null if the update skips the instance, because the instance should not run or its node is unavailable.</returns>
    public static Trial? Evaluate(PlanBuilder builder, ClassifiedInstance item, bool isChecksOnly)
    {
        if (
            item is not { Bucket: not (Bucket.Stop or Bucket.Remove or Bucket.Ignore), Assignment: { } assignment }
            || assignment.RunVersion != item.Component.RunVersion
            || Absence.AwaitsFirstPrimary(builder.Input.State, assignment)
        )
        {
            return null;
        }

        var status = builder.Input.Running.StatusOf(assignment);
        var isLeaving = item.Bucket is Bucket.Move or Bucket.ReplaceFromDead && builder.HasDecision(item.Instance);
        if (!assignment.Wanted || isLeaving || IsOnDeadNode(builder, assignment))
        {
            return EvaluateAbsent(builder, item, assignment, status);
        }

        if (!builder.Input.Running.IsHealthyAndCurrent(assignment))
        {
            // A failure of the previous checks may be recorded after the instance has got the new ones.
            var trial = EvaluateUnhealthy(builder, item, assignment, status);
            return trial.Result == TrialResult.Failed && isChecksOnly && !HasReported(builder, assignment)
                ? new Trial(item, TrialResult.Trying, $"waiting for the next report about {item.DisplayName}")
                : trial;
        }

        if (isChecksOnly && (status?.Reason == StatusReason.ChecksAwaited || !HasReported(builder, assignment)))
        {
            return new Trial(
                item,
                TrialResult.Trying,
                $"waiting until the changed health checks of {item.DisplayName} have passed"
            );
        }

        return
            item.Component.Update.Stage is UpdateStage.Canary or UpdateStage.Rolling
            && FindMinHealthyWait(builder, item) is { } wait
            ? new Trial(item, TrialResult.Trying, wait, ByTime: true)
            : new Trial(item, TrialResult.Passed, "");
    }

    /// <summary>Waiting for the minimum healthy time reveals crashes that happen shortly after startup.</summary>
    private static string? FindMinHealthyWait(PlanBuilder builder, ClassifiedInstance item) =>
        builder.Input.Running.StatusOf(item.Assignment!) is { State: InstanceState.Healthy } status
        && builder.Input.TimeMs - builder.Input.State.PastMs(status.SinceMs)
            < item.Component.Spec.EffectiveUpdatePolicy.HealthyForMs
            ? $"waiting until {item.DisplayName} has been healthy for {Seconds(item.Component.Spec.EffectiveUpdatePolicy.HealthyForMs)}"
            : null;

    /// <summary>A failure stays a failure when its machine goes away, so that it does not spread to the next instance.</summary>
    private static Trial? EvaluateAbsent(
        PlanBuilder builder,
        ClassifiedInstance item,
        Assignment assignment,
        InstanceStatus? status
    )
    {
        if (
            assignment.Wanted
            && item.Component.Update.IsTrial
            && status?.State is InstanceState.CrashLoop or InstanceState.GaveUp or InstanceState.Failed
            && EvaluateUnhealthy(builder, item, assignment, status) is { Result: TrialResult.Failed } failed
        )
        {
            return failed;
        }

        return builder.Budget.AbsenceOf(item.Component, item.Instance)?.Kind == AbsenceKind.Temporary
            ? new Trial(item, TrialResult.Trying, $"waiting until {item.DisplayName} runs again")
            : null;
    }

    private static Trial EvaluateUnhealthy(
        PlanBuilder builder,
        ClassifiedInstance item,
        Assignment assignment,
        InstanceStatus? status
    )
    {
        var (isTrial, version) = (item.Component.Update.IsTrial, item.Component.Version);
        var isCurrentStatus =
            status is { Reason: not StatusReason.PortTaken } && (!isTrial || status.SpecVersion == assignment.RunVersion);
        if (isTrial && status?.Reason == StatusReason.Working)
        {
            return EvaluateWorking(builder, item, assignment);
        }

        if (isCurrentStatus && item.Component.Update.IsFailedBy(status!.State))
        {
            return new Trial(
                item,
                TrialResult.Failed,
                $"{item.DisplayName} is {StateText.Describe(status.State)} with version {version}: {status.Detail}"
            );
        }

        if (isTrial && status?.Reason == StatusReason.GivenUp && HasReported(builder, assignment))
        {
            return new Trial(item, TrialResult.Failed, $"on {item.DisplayName}, {StatusReasons.WithoutVersions(status.Detail)}");
        }

        var isRestarting = isCurrentStatus && status!.State == InstanceState.Healthy;
        return
            isTrial
            && status?.Reason != StatusReason.Releasing
            && !isRestarting
            && IsPastDeadline(builder, item.Component, assignment)
            ? new Trial(
                item,
                TrialResult.Failed,
                $"{item.DisplayName} was not healthy {Seconds(item.Component.Spec.EffectiveUpdatePolicy.DeadlineMs)} after "
                    + $"it was updated to version {version}{DetailSuffix(status)}"
            )
            : new Trial(item, TrialResult.Trying, $"waiting until {item.DisplayName} is healthy with version {version}");
    }

    /// <summary>A rollback could cut a migration off. The other services often fail only because they wait for it.</summary>
    private static Trial EvaluateWorking(PlanBuilder builder, ClassifiedInstance item, Assignment assignment)
    {
        var (component, working) = (item.Component, $"version {item.Component.Version} is still computing or writing");
        return IsPastDeadline(builder, component, assignment)
            ? new Trial(
                item,
                TrialResult.Trying,
                $"{working} after {Seconds(component.Spec.EffectiveUpdatePolicy.DeadlineMs)}, and is not stopped, because it "
                    + $"may be converting its data. '{Suggestion.Logs.For(component.Name)}' shows its output, and "
                    + $"'{Suggestion.Rollback.For(component.Name)} --data' ends it"
            )
            {
                IsOverdue = true,
            }
            : new Trial(item, TrialResult.Trying, $"waiting for {item.DisplayName}, on which {working}");
    }

    private static bool IsPastDeadline(PlanBuilder builder, Component component, Assignment assignment) =>
        assignment.VersionAssignedMs > 0
        && UpdateDeadline.HasPassed(builder.Input.State, builder.Input.TimeMs, component.Spec, assignment)
        && builder.Input.State.Nodes.Find(assignment.Node) is { State: NodeState.Ready or NodeState.Draining };

    /// <summary>
    /// Whether the instance's stored status is up to date: its node has seen the latest assignment and reports the same status.
    /// Also true for a node in maintenance, so that the update does not wait for it.
    /// </summary>
    private static bool HasReported(PlanBuilder builder, Assignment assignment) =>
        builder.Input.State.Nodes.Find(assignment.Node) is not { State: NodeState.Ready or NodeState.Draining }
        || builder.Input.View.Find(assignment.Node) is { } node
            && node.Applied >= assignment.Changed.Value
            && !node.Differing.Contains(assignment.Instance);

    private static bool IsOnDeadNode(PlanBuilder builder, Assignment assignment) =>
        builder.Input.State.Nodes.Find(assignment.Node)?.State is null or NodeState.Dead;

    private static string DetailSuffix(InstanceStatus? status) => status is null or { Detail: "" } ? "" : $": {status.Detail}";

    private static string Seconds(int ms) => string.Create(CultureInfo.InvariantCulture, $"{ms / 1_000.0:0.#} s");
}
