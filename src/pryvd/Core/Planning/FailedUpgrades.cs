using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Decides between the rollback of a failed compose update and keeping it, from what the nodes have found out about its data. A node
/// reports untouched data only while the services at risk are stopped, and returnable data only while all are. It starts nothing
/// until the decision is in the log, so its finding cannot become outdated.
/// </summary>
internal static class FailedUpgrades
{
    /// <summary>Returns why no inspection can allow the return to a previous version, or null.</summary>
    public static string? FindObstacle(ClusterState state, Component component, ComponentVersion previous)
    {
        // The failure of a member rolls back its owner, whose update has finished, and which has therefore served.
        var isUnsafe = DerivedComponents.FindOwnerRollback(state.Running, component, previous) is var (owner, ownerVersion)
            ? Upgrades.NeedsInspection(state, owner, ownerVersion.Spec)
            : Upgrades.NeedsInspection(state, component, previous.Spec)
                && state.Cluster!.ClusterVersion < FeatureVersions.InspectedUpgrades;
        return isUnsafe ? "the previous version may misread the data of the new one" : null;
    }

    /// <summary>Takes the next step of an update whose nodes inspect its data. Returns what the update waits for.</summary>
    public static string Decide(PlanBuilder builder, Component component)
    {
        var (input, failure) = (builder.Input, component.Update.Reason.TrimEnd('.'));
        if (input.Running.Versions.LastThatRan(component) is not { } previous)
        {
            return Keep("no earlier version is known to have run");
        }

        // The version that last succeeded is no target if the failed one has the same file.
        if (
            input
                .Running.Versions.ForComponent(component.Name)
                .Any(item => item.Version > previous.Version && item.Outcome == VersionOutcome.Ran)
        )
        {
            return Keep($"a version after {previous.Version} has already served");
        }

        var isComplete = true;
        foreach (var assignment in input.Running.Assignments.ForComponent(component.Name))
        {
            if (assignment.SpecVersion <= previous.Version)
            {
                continue;
            }

            if (input.State.Nodes.Find(assignment.Node) is not { IsRemoved: false, IsUnresponsive: false })
            {
                return Keep($"node {input.NameOf(assignment.Node)} has not reported whether it has touched data");
            }

            var status = HasAnswered(input, component, assignment) ? input.Running.StatusOf(assignment) : null;
            if (status?.Reason == StatusReason.DataTouched)
            {
                return Keep(status.Detail);
            }

            if (status?.Reason == StatusReason.DataReturnable)
            {
                return FindReturnObstacle(input.State, assignment, previous.Version) is { } obstacle
                    ? Keep($"{status.Detail}, and {obstacle}")
                    : Return(assignment.Rollback.Copy!, previous.Version);
            }

            isComplete &= status?.Reason == StatusReason.DataUntouched;
        }

        if (isComplete)
        {
            builder.Step(component, UpdateAction.RollBack, component.Update.Reason, previous.Version);
        }

        return $"version {component.Version} failed, and is rolled back if that loses no data";

        string Keep(string finding)
        {
            builder.Step(component, UpdateAction.Keep, WithFailure(finding));
            return $"version {component.Version} failed, and stays: {finding}";
        }

        string Return(PreUpdateCopy point, long version)
        {
            var finding =
                $"the project has answered no one since {ClusterTimeText.Format(point.SnapshotTimeMs)}, so its data returns to "
                + "that time, and the data of the failed version is kept for a day";
            builder.Step(component, UpdateAction.Return, WithFailure(finding), version);
            return $"version {component.Version} failed, and is rolled back with its data";
        }

        string WithFailure(string finding) =>
            $"{Clip.AtWord(failure, Math.Max(Limits.ReasonCharacters - finding.Length - "; ".Length, 1))}; {finding}";
    }

    private static string? FindReturnObstacle(ClusterState state, Assignment assignment, long version)
    {
        if (state.Running.Assignments.ForComponent(assignment.Instance.Component).Count() > 1)
        {
            return "the project has several instances";
        }

        // A backup only reads the data, and the restore follows it.
        return JobRules.OpenJobOn(state, assignment.Instance) is { } job && job.Kind != BackupJob.Kind.Name
            ? $"job {job.Id} is using the data"
            : Upgrades.FindReturnObstacle(state, assignment, version);
    }

    /// <summary>Whether the stored status is from a node that knows of this inspection.</summary>
    private static bool HasAnswered(PlanInput input, Component component, Assignment assignment) =>
        input.View.Find(assignment.Node) is { } node
        && node.Applied >= component.Changed.Value
        && !node.Differing.Contains(assignment.Instance);
}
