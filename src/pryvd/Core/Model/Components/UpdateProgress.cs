using System.Globalization;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Model.Components;

/// <summary>The phase of an update or restart of a whole component.</summary>
public enum UpdatePhase
{
    /// <summary>No update or restart is in progress.</summary>
    None,
    Updating,

    /// <summary>The instances are restarting one after another.</summary>
    Restarting,

    /// <summary>The update is waiting for an operator to approve (promote) the new version for the remaining instances.</summary>
    Waiting,
    Paused,
    Halted,
    RollingBack,
    RolledBack,
}

/// <summary>
/// The phase of a component's update or restart, with an explanation. Shown in the CLI, the dashboard and the metrics. Any node
/// can compute it from the cluster state.
/// </summary>
public sealed record UpdateProgress(UpdatePhase Phase, string Detail)
{
    public static readonly UpdateProgress None = new(UpdatePhase.None, "");

    public static UpdateProgress From(ClusterState state, Component component)
    {
        if (component.Deleting || component.Stopped)
        {
            return None;
        }

        var running = state.Running;
        var obstacle = running
            .Assignments.ForComponent(component.Name)
            .Where(assignment => component.Spec.Has(assignment.Instance))
            .Select(assignment => DataObstacle(state, component, assignment))
            .FirstOrDefault(text => text is not null);
        if (obstacle is not null)
        {
            return new UpdateProgress(UpdatePhase.Halted, obstacle);
        }

        var wanted = running
            .Assignments.ForComponent(component.Name)
            .Where(assignment => assignment.Wanted && component.Spec.Has(assignment.Instance))
            .ToList();
        var updated = wanted.Where(assignment => assignment.RunVersion == component.RunVersion).ToList();

        // A component without instances never counts as updating, because its update would never finish.
        var isInProgress =
            updated.Count < wanted.Count
            || (
                component.Update.Stage != UpdateStage.None
                && running.Assignments.ForComponent(component.Name).Any(assignment => component.Spec.Has(assignment.Instance))
            );
        var failed = component.Update.Failed > 0 ? DescribeFailure(running, component) : "";

        // Instances on unresponsive or removed nodes do not block a restart. They get the new version when their node returns.
        var onlyAbsentRemain =
            component.Update.Stage == UpdateStage.None
            && wanted.TrueForAll(assignment =>
                assignment.RunVersion == component.RunVersion
                || state.Nodes.Find(assignment.Node) is null or { IsUnresponsive: true } or { IsRemoved: true }
            );
        if ((!isInProgress || onlyAbsentRemain) && RestartProgress(state, component, wanted) is { } restart)
        {
            return restart;
        }

        if (component.Update.IsPaused)
        {
            return new UpdateProgress(
                UpdatePhase.Paused,
                $"{CountText(updated, wanted)} the new version; {ResumeHint(component)}"
            );
        }

        if (!isInProgress)
        {
            const string remedy = "To clear this, deploy a corrected file, or the previous one again.";
            return failed.Length > 0 ? new UpdateProgress(UpdatePhase.RolledBack, $"{failed}. {remedy}") : None;
        }

        if (component.Update.Failure == FailureStage.Kept)
        {
            return new UpdateProgress(UpdatePhase.Halted, DescribeKept(component));
        }

        var tried = updated.Where(assignment => assignment.Spec.Checks.SequenceEqual(component.Spec.Checks));
        if (HaltReason(running, component, tried) is { } haltReason && !WillRollBack(running, component))
        {
            return new UpdateProgress(UpdatePhase.Halted, haltReason);
        }

        if (failed.Length > 0)
        {
            return new UpdateProgress(UpdatePhase.RollingBack, failed);
        }

        if (IsWaiting(running, component, updated, wanted.Count))
        {
            return new UpdateProgress(
                UpdatePhase.Waiting,
                $"{updated[0].DisplayName} is healthy with version {component.Version}; continue with "
                    + $"'{Suggestion.Promote.For(component.Name)}', or roll back with '{Suggestion.Rollback.For(component.Name)}'"
            );
        }

        var blocked = component.Blocked is { Operation: BlockedOperation.Update } wait
            ? $"; {state.NameOf(wait.Instance)} waits: {wait.Reason}"
            : "";
        return new UpdateProgress(UpdatePhase.Updating, $"{CountText(updated, wanted)} the new version{blocked}");
    }

    /// <summary>
    /// Returns why the instance's data cannot be copied or rolled back without an operator's help, or null if it can.
    /// </summary>
    private static string? DataObstacle(ClusterState state, Component component, Assignment assignment)
    {
        var data = assignment.Rollback;
        if (!data.BlocksStart)
        {
            return null;
        }

        var subject = $"instance/{assignment.Instance}";
        var lastJob = state.Jobs.Values.LastOrDefault(job => job.Subjects.Contains(subject));
        if (lastJob is { IsOpen: true })
        {
            return null;
        }

        var waive = $"'{Suggestion.Rollback.For(component.Name)} --to {component.Version}'";
        if (data.ReturnTo > 0)
        {
            var isReachable = data.Copy is { } copy && state.Nodes.Find(copy.Node) is { IsRemoved: false, IsUnresponsive: false };
            var hasFailed = lastJob is { State: JobState.Failed or JobState.Cancelled } && lastJob.Changed > component.Changed;
            return isReachable && !hasFailed
                ? null
                : $"the data of {assignment.DisplayName} cannot be rolled back to before the update. Restore a backup with "
                    + $"'{Suggestion.BackupRestore.For(assignment)}', or keep the newer data with {waive}";
        }

        // With automatic rollback, no operator is needed: the update is rolled back when its deadline passes.
        var isLate = UpdateDeadline.HasPassedForCopy(state, state.TimeMs, component.Spec, assignment);
        var isAlone = !state.Nodes.Active.Any(node =>
            node.Id != assignment.Node && !node.IsUnresponsive && node.Role != NodeRole.Witness
        );
        return assignment.SpecVersion == component.Version && !WillRollBack(state.Running, component) && (isLate || isAlone)
            ? $"{assignment.DisplayName} is stopped because its data has not been copied to another node before the update. "
                + $"Run {waive} to start the project without a copy"
            : null;
    }

    /// <summary>
    /// Returns the progress of a rolling restart, or null if no instance on an available node is waiting for a restart.
    /// </summary>
    private static UpdateProgress? RestartProgress(ClusterState state, Component component, List<Assignment> wanted)
    {
        var restarted = wanted.Where(assignment => !assignment.IsRestartPending(component)).ToList();
        if (
            !wanted.Exists(assignment =>
                assignment.IsRestartPending(component)
                && state.Nodes.Find(assignment.Node) is { State: NodeState.Ready or NodeState.Draining }
            )
        )
        {
            return null;
        }

        if (component.Update.IsPaused)
        {
            return new UpdateProgress(UpdatePhase.Paused, $"{CountText(restarted, wanted)} restarted; {ResumeHint(component)}");
        }

        if (HaltReason(state.Running, component, restarted) is { } haltReason)
        {
            return new UpdateProgress(UpdatePhase.Halted, haltReason);
        }

        return new UpdateProgress(UpdatePhase.Restarting, $"{CountText(restarted, wanted)} restarted");
    }

    /// <summary>A rollback gets a new number, which would otherwise look like the version that failed.</summary>
    private static string DescribeFailure(ComponentTables running, Component component)
    {
        var (failed, reason) = (component.Update.Failed, component.Update.Reason);
        var restored = running
            .Versions.ForComponent(component.Name)
            .LastOrDefault(item => item.Version < failed && item.SpecJson == component.SpecJson);
        var current = restored is null ? "" : $", so version {component.Version} repeats version {restored.Version}";
        return $"version {failed} failed ({reason.TrimEnd('.')}){current}";
    }

    private static string DescribeKept(Component component) =>
        $"version {component.Version} failed ({component.Update.Reason.TrimEnd('.')}). It stays, because the previous version may "
        + $"misread its data. '{Suggestion.Rollback.For(component.Name)} --data' returns the code and the data, and sets aside all writes "
        + $"since its restore point. '{Suggestion.Rollback.For(component.Name)}' starts the old code on the present data";

    private static string CountText(List<Assignment> subset, List<Assignment> all) =>
        string.Create(CultureInfo.InvariantCulture, $"{subset.Count} of {all.Count} instances have");

    private static string ResumeHint(Component component) => $"continue with '{Suggestion.Resume.For(component.Name)}'";

    private static string? HaltReason(ComponentTables running, Component component, IEnumerable<Assignment> subset) =>
        subset
            .Select(assignment =>
                // Ignore a status that says the update failed, if the instance has since been assigned the version that it still
                // runs.
                running.StatusOf(assignment)
                    is { } status
                && (status.Reason == StatusReason.GivenUp)
                    != (status.SpecVersion == assignment.RunVersion && status.Restart == assignment.Restart)
                    ? status
                    : null
            )
            .OfType<InstanceStatus>()
            .Where(status => status.Reason != StatusReason.Working)
            .Where(status =>
                status.Reason == StatusReason.GivenUp
                || (status.SpecVersion == component.RunVersion && component.Update.IsFailedBy(status.State))
            )
            .Select(status =>
                status.State == InstanceState.Healthy
                    ? $"on {DisplayNames.Format(component.Spec, $"{status.Instance}")}, {StatusReasons.WithoutVersions(status.Detail)}"
                    : $"{DisplayNames.Format(component.Spec, $"{status.Instance}")} is {status.State.Word()}{(status.Detail.Length > 0 ? $": {status.Detail}" : "")}"
            )
            .FirstOrDefault();

    private static bool WillRollBack(ComponentTables running, Component component) =>
        component is { Update.IsTrial: true, Spec.EffectiveUpdatePolicy.Rollback: true }
        && running.Versions.LastThatRan(component) is not null;

    private static bool IsWaiting(ComponentTables running, Component component, List<Assignment> updated, int all) =>
        component is { Update.Stage: UpdateStage.Canary, Spec.EffectiveUpdatePolicy: { Verify: null } policy }
        && updated.Count >= Math.Min(policy.Canaries, all)
        && updated.TrueForAll(running.IsHealthyAndCurrent);
}
