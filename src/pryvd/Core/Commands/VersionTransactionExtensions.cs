using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Maintains a component's history: its recent versions, who applied them, and their outcomes.</summary>
internal static class VersionTransactionExtensions
{
    /// <summary>Adds the component's new version to the history and prunes old versions.</summary>
    /// <param name="previous">The component before the change, or null if it is new.</param>
    public static void AddVersion(this StateTransaction transaction, Component? previous, Component item)
    {
        if (transaction.State.Cluster is not { ClusterVersion: >= FeatureVersions.VersionHistory })
        {
            return;
        }

        if (previous is not null)
        {
            RecordPreviousVersion(transaction, previous);
        }

        transaction.Put(
            Tables.ComponentVersions,
            new ComponentVersion
            {
                Component = item.Name,
                Version = item.Version,
                SpecJson = item.SpecJson,
                TimeMs = transaction.TimeMs,
                Actor = transaction.Actor,
                Cause = transaction.Cause,
            }
        );
        Prune(transaction, item);
    }

    /// <summary>
    /// Records that the current component version has run successfully. Must be called before the instances restart, because the
    /// check depends on how long they have been healthy, and a restart resets that time.
    /// </summary>
    public static void MarkAsRun(this StateTransaction transaction, Component item)
    {
        if (
            transaction.State.Cluster!.ClusterVersion >= FeatureVersions.AutomaticRollback
            && transaction.State.Running.Versions.Find(item.Name, item.Version) is { Outcome: VersionOutcome.Open }
            && HasRun(transaction, item)
            && IsSettled(transaction.State.Running, item)
        )
        {
            SetOutcome(transaction, item, VersionOutcome.Ran, "");
        }
    }

    public static void MarkAsScale(this StateTransaction transaction, Component item) =>
        transaction.Put(
            Tables.ComponentVersions,
            transaction.State.Running.Versions.Find(item.Name, item.Version)! with
            {
                IsScale = true,
            }
        );

    public static void SetCommit(this StateTransaction transaction, Component item, string commit) =>
        transaction.Put(
            Tables.ComponentVersions,
            transaction.State.Running.Versions.Find(item.Name, item.Version)! with
            {
                Commit = Clip.To(commit, Names.MaxName),
            }
        );

    /// <summary>Records whether the update to the component's current version succeeded.</summary>
    public static void SetOutcome(this StateTransaction transaction, Component item, VersionOutcome outcome, string reason)
    {
        if (transaction.State.Running.Versions.Find(item.Name, item.Version) is { } stored)
        {
            transaction.Put(Tables.ComponentVersions, stored with { Outcome = outcome, Reason = reason });
        }
    }

    /// <summary>
    /// Adds the previous component version to the history if it is missing. The component may have been created before pryvd
    /// recorded version histories.
    /// </summary>
    private static void RecordPreviousVersion(StateTransaction transaction, Component previous)
    {
        var stored = transaction.State.Running.Versions.Find(previous.Name, previous.Version)
            ?? new ComponentVersion
            {
                Component = previous.Name,
                Version = previous.Version,
                SpecJson = previous.SpecJson,
                TimeMs = 0,
                Actor = new Actor("", -1, 0),
                Cause = "",
            };
        transaction.Put(
            Tables.ComponentVersions,
            stored.Outcome == VersionOutcome.Open
            && HasRun(transaction, previous)
            && (
                IsSettled(transaction.State.Running, previous)
                || transaction.State.Cluster!.ClusterVersion < FeatureVersions.SettledOutcomes
            )
                ? stored with
                {
                    Outcome = VersionOutcome.Ran,
                }
                : stored
        );
    }

    /// <summary>
    /// Whether all instances run the version and at least one has been healthy for long enough. One healthy instance is
    /// sufficient, because the others may be failing for unrelated reasons.
    /// </summary>
    private static bool HasRun(StateTransaction transaction, Component item)
    {
        var running = transaction.State.Running;
        var healthyForMs =
            transaction.State.Cluster!.ClusterVersion >= FeatureVersions.AutomaticRollback
                ? item.Spec.EffectiveUpdatePolicy.HealthyForMs
                : 0;
        var wanted = running.Assignments.ForComponent(item.Name).Where(assignment => assignment.Wanted).ToList();
        return wanted.TrueForAll(assignment => assignment.RunVersion == item.RunVersion)
            && wanted.Exists(assignment =>
                running.StatusOf(assignment) is { } status
                && status.SpecVersion == assignment.RunVersion
                && (
                    (status.State == InstanceState.Healthy && transaction.TimeMs - status.SinceMs >= healthyForMs)
                    || RunOnce.IsDone(assignment, status)
                )
            );
    }

    /// <summary>
    /// Whether the component's current version is fully rolled out. If an update changed only the health checks, the instances
    /// must have passed the new checks.
    /// </summary>
    private static bool IsSettled(ComponentTables running, Component item) =>
        item.Update.Stage == UpdateStage.None
        && running
            .Assignments.ForComponent(item.Name)
            .All(assignment =>
                !assignment.Wanted
                || (assignment.SpecVersion == item.Version && running.StatusOf(assignment)?.Reason != StatusReason.ChecksAwaited)
            );

    private static void Prune(StateTransaction transaction, Component component)
    {
        var stored = transaction.State.Running.Versions.ForComponent(component.Name);
        var (count, size) = (stored.Count, stored.Sum(item => (long)item.SpecJson.Length));
        var needed = NeededVersions(transaction.State, component);
        foreach (var item in stored.SkipLast(1).Where(item => !needed.Contains(item.Version)))
        {
            if (count <= transaction.State.Settings.ComponentVersions && size <= Limits.SpecHistoryCharacters)
            {
                break;
            }

            (count, size) = (count - 1, size - item.SpecJson.Length);
            transaction.Remove(Tables.ComponentVersions, item);
        }
    }

    /// <summary>Returns the versions that run or are approved, and the one to which a failed trial would return.</summary>
    private static HashSet<long> NeededVersions(ClusterState state, Component component)
    {
        if (state.Cluster!.ClusterVersion < FeatureVersions.ApprovedVersions)
        {
            return [];
        }

        var fallback = component.Update.IsTrial ? state.Running.Versions.LastThatRan(component) : null;
        return
        [
            component.Approved,
            fallback?.Version ?? 0,
            .. state.Running.Assignments.ForComponent(component.Name).Select(item => item.SpecVersion),
        ];
    }
}
