using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>
/// The rules of an update to another major version of PostgreSQL. Replicas of two versions cannot follow each other, so the primary
/// goes first. The followers keep the old data, and can take over, until it serves again. Then all of them copy it.
/// </summary>
internal static class MajorUpdates
{
    public const string AwaitingPrimary = "the primary gets the other major version of PostgreSQL first";

    /// <summary>Whether a replica's update changes its major version.</summary>
    public static bool Crosses(Component component, Assignment replica) =>
        replica.Role != InstanceRole.Alone && MajorVersions.Differ(replica.Spec, component.Spec);

    /// <summary>Whether a replica that <see cref="Crosses"/> is updated now, regardless of the others.</summary>
    public static bool IsDue(ComponentTables running, Component component, Assignment replica) =>
        replica.Role == InstanceRole.Primary
        || (
            running.Assignments.PrimaryOf(replica.Instance) is { } primary
            && !Crosses(component, primary)
            && running.IsHealthyAndCurrent(primary)
            && !replica.InSync
        );

    /// <summary>Whether a follower runs another major version than its primary, so that their positions cannot be compared.</summary>
    public static bool IsLeftBehind(ComponentTables running, Assignment primary, Assignment follower) =>
        MajorVersions.Differ(RunningSpecOf(running, follower), RunningSpecOf(running, primary));

    /// <summary>Returns why a failed update must stay, if its rollback would give converted data an earlier PostgreSQL.</summary>
    public static string? FindRollbackObstacle(ClusterState state, Component failed, ComponentVersion previous)
    {
        var running = state.Running;
        var (project, target) = DerivedComponents.FindOwnerRollback(running, failed, previous) ?? (failed, previous);

        // Both kinds of update decide for themselves whether the component's own data returns with the code.
        var returnsData = project == failed && (failed.RollsBackData || Upgrades.NeedsInspection(state, failed, target.Spec));
        var mayHaveServed = Target
            .ComponentsOf(running, project)
            .Where(member => member.Name != failed.Name || !returnsData)
            .SelectMany(member => running.Assignments.ForComponent(member.Name))
            .Where(item => item.Role != InstanceRole.Follower && running.StatusOf(item)?.Reason != StatusReason.GivenUp)
            .Any(item => MajorVersions.Between(target.Spec, item.Spec).Any(change => !item.Spec.HasDatabase(change.Now.Name)));
        return mayHaveServed ? "the earlier PostgreSQL cannot read the converted data" : null;
    }

    private static ComponentSpec RunningSpecOf(ComponentTables running, Assignment replica) =>
        running.Versions.Find(replica.Instance.Component, running.StatusOf(replica)?.SpecVersion ?? 0)?.Spec ?? replica.Spec;
}
