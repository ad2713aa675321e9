using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// The rules for components with the setting <c>rollback: data</c>. An update stops the instance and copies its data before the
/// new version starts. After a rollback, the instance does not start until that copy is restored. Commands, the planner and the
/// nodes all use these rules.
/// </summary>
public static class DataRollbacks
{
    /// <summary>
    /// Whether the cluster state records the data snapshots that are taken before updates. False for log entries from before
    /// cluster version 5.
    /// </summary>
    internal static bool AreRecorded(ClusterState state) => state.Cluster?.ClusterVersion >= FeatureVersions.DataRollbackRecords;

    /// <summary>Returns the component version that last used the instance's data.</summary>
    public static long DataVersionOf(Assignment assignment) =>
        assignment.Rollback.DataVersion > 0 ? assignment.Rollback.DataVersion : assignment.RunVersion;

    /// <summary>Returns the rollback state of an instance after it is updated to the current component version.</summary>
    public static RollbackData AfterUpdate(ClusterState state, Component component, Assignment assignment)
    {
        if (!AreRecorded(state) || !assignment.HomeMade || !Standbys.AreSupported(assignment.Spec))
        {
            return assignment.Rollback with { DataVersion = 0 };
        }

        return Admit(state, component, assignment.Rollback with { DataVersion = DataVersionOf(assignment) });
    }

    /// <summary>
    /// Returns the state needed for data rollbacks when a removed instance is created again and reuses its old data.
    /// </summary>
    public static RollbackData AfterPlacement(ClusterState state, Component component, RollbackData previous)
    {
        if (previous.DataVersion == 0 || !Standbys.AreSupported(component.Spec))
        {
            return RollbackData.None;
        }

        var needsReturn = previous.ReturnTo > 0 && !RunsPresentVersion(state, component, previous.DataVersion);
        return needsReturn ? previous : Admit(state, component, previous with { ReturnTo = 0 });
    }

    /// <summary>
    /// Updates what a rollback of the instance's data would restore, after a failover to a standby copy taken at the given time.
    /// </summary>
    public static RollbackData AfterFailover(Component component, RollbackData data, long standbyMs)
    {
        if (data.Copy is not { } copy)
        {
            return data;
        }

        if (standbyMs > copy.SnapshotTimeMs)
        {
            var hasNewerData = standbyMs < copy.ReturnedMs;
            return hasNewerData ? new RollbackData(0, copy with { ReturnedMs = 0 }, copy.FirstVersion - 1) : data;
        }

        // The instance fails over to a standby copy from before the update, so the new version has never written to this data.
        var needsCheck = data.BlocksStart || (component.Update.IsTrial && copy.ReturnedMs == 0);
        return needsCheck ? new RollbackData(copy.DataVersion, null, 0) : RollbackData.None;
    }

    /// <summary>
    /// Whether a component version newer than the rollback target has used the data. If so, the pre-update copy must be restored
    /// before the target version runs.
    /// </summary>
    public static bool IsNewerThan(ClusterState state, ComponentVersion target, long dataVersion, PreUpdateCopy? copy) =>
        (copy is { ReturnedMs: 0 } && copy.FirstVersion > target.Version)
        || (dataVersion > target.Version && !RunsSame(state, dataVersion, target.Spec));

    /// <summary>
    /// Whether the snapshot taken before the update is too new for the rollback, because a version newer than the target had
    /// already written to the data.
    /// </summary>
    public static bool IsTooNew(ClusterState state, ComponentVersion target, PreUpdateCopy copy) =>
        IsNewerThan(state, target, copy.DataVersion, copy: null);

    /// <summary>
    /// Whether the instance must stay stopped for an update until its standby node has taken a snapshot of the data.
    /// </summary>
    public static bool AwaitsCopy(Component component, Assignment assignment) =>
        assignment.Rollback is { DataVersion: > 0, ReturnTo: 0 } && assignment.SpecVersion == component.Version;

    /// <summary>
    /// Whether the stored snapshot was taken before the update to the given version, and the instance's data has not been
    /// replaced since.
    /// </summary>
    public static bool IsCopyFor(Assignment assignment, long version, PreUpdateSnapshot? preUpdate) =>
        preUpdate?.Version == version && preUpdate.SnapshotTimeMs >= assignment.History.ReplacedMs;

    /// <summary>
    /// Whether the standby copy must be synced before the instance stops for an update. Syncing first shortens the downtime and
    /// proves that the node with the copy works.
    /// </summary>
    public static bool AwaitsCatchUp(ClusterState state, Component component, Assignment assignment, StandbyCopy? standby)
    {
        if (!assignment.Wanted || assignment.RunVersion == component.RunVersion || assignment.Rollback.ReturnTo > 0)
        {
            return false;
        }

        var appliedMs = state.PastMs(state.Running.Versions.Find(component.Name, component.Version)?.TimeMs ?? 0);
        return (standby is not { IsComplete: true } || standby.SnapshotTimeMs < appliedMs)
            && AfterUpdate(state, component, assignment).BlocksStart;
    }

    /// <summary>
    /// Whether a stored version of the component runs the same program as the given spec. False if that version is no longer
    /// stored.
    /// </summary>
    public static bool RunsSame(ClusterState state, long version, ComponentSpec spec) =>
        state.Running.Versions.Find(spec.Name, version) is { } known
        && RuntimeSpec.Fingerprint(known.Spec, withFiles: true) == RuntimeSpec.Fingerprint(spec, withFiles: true);

    /// <summary>
    /// Decides whether the instance's data must be snapshotted before the new version starts, so that it can be rolled back.
    /// </summary>
    private static RollbackData Admit(ClusterState state, Component component, RollbackData data)
    {
        if (
            !component.RollsBackData
            || component.Update.Stage == UpdateStage.Returning
            || RunsPresentVersion(state, component, data.DataVersion)
        )
        {
            return data with { DataVersion = 0 };
        }

        // If the previous update never ran successfully, a rollback would undo both updates. So reuse the snapshot from before
        // the previous update instead of taking a new one.
        if (
            data.Copy is { ReturnedMs: 0 } copy
            && copy.LastRunVersion == data.DataVersion
            && state.Running.Versions.LastThatRan(component)?.Version < copy.FirstVersion
        )
        {
            return new RollbackData(0, copy with { LastRunVersion = component.RunVersion }, 0);
        }

        return new RollbackData(data.DataVersion, null, 0);
    }

    private static bool RunsPresentVersion(ClusterState state, Component component, long version) =>
        version == component.RunVersion || RunsSame(state, version, component.Spec);
}
