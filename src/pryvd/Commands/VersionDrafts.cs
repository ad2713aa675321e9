using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Maintains a component's history: its recent versions, who applied them, and their outcomes.</summary>
internal static class VersionDrafts
{
    /// <summary>Adds the component's new version to the history and prunes old versions.</summary>
    /// <param name="former">The component before the change, or null if it is new.</param>
    public static void Keep(this Draft draft, Component? former, Component item)
    {
        if (draft.State.Cluster is not { ClusterVersion: >= CommandVersions.Second })
        {
            return;
        }

        if (former is not null)
        {
            KeepFormer(draft, former);
        }

        draft.Put(Tables.ComponentVersions, new ComponentVersion
        {
            Component = item.Name,
            Version = item.Version,
            SpecJson = item.SpecJson,
            TimeMs = draft.TimeMs,
            Actor = draft.Actor,
            Cause = draft.Cause,
        });
        Prune(draft, item.Name);
    }

    /// <summary>
    /// Records that the current version has run successfully, before a restart resets the time for which it has been healthy.
    /// </summary>
    public static void NoteRun(this Draft draft, Component item)
    {
        if (draft.State.Cluster!.ClusterVersion >= CommandVersions.Fourth && draft.State.Running.Versions.Find(item.Name, item.Version) is { Fate: VersionFate.Open }
            && HasRun(draft, item) && IsSettled(draft.State.Running, item))
        {
            Settle(draft, item, VersionFate.Ran, "");
        }
    }

    /// <summary>Records the outcome of the current version.</summary>
    public static void Settle(this Draft draft, Component item, VersionFate fate, string reason)
    {
        if (draft.State.Running.Versions.Find(item.Name, item.Version) is { } kept)
        {
            draft.Put(Tables.ComponentVersions, kept with { Fate = fate, Reason = reason });
        }
    }

    /// <summary>Creates the history entry if it is missing, because the component may predate version histories.</summary>
    private static void KeepFormer(Draft draft, Component former)
    {
        var kept = draft.State.Running.Versions.Find(former.Name, former.Version) ?? new ComponentVersion
        {
            Component = former.Name,
            Version = former.Version,
            SpecJson = former.SpecJson,
            TimeMs = 0,
            Actor = new Actor("", -1, 0),
            Cause = "",
        };
        draft.Put(Tables.ComponentVersions, kept.Fate == VersionFate.Open && HasRun(draft, former) && (IsSettled(draft.State.Running, former) || draft.State.Cluster!.ClusterVersion < CommandVersions.Third) ? kept with { Fate = VersionFate.Ran } : kept);
    }

    /// <summary>
    /// Whether all instances run the version and at least one has been healthy for long enough. One is sufficient, because the
    /// others may be failing for unrelated reasons.
    /// </summary>
    private static bool HasRun(Draft draft, Component item)
    {
        var running = draft.State.Running;
        var healthyForMs = draft.State.Cluster!.ClusterVersion >= CommandVersions.Fourth ? item.Spec.Updating.HealthyForMs : 0;
        var wanted = running.Assignments.Of(item.Name).Where(held => held.Wanted).ToList();
        return wanted.TrueForAll(held => held.RunVersion == item.RunVersion) && wanted.Exists(held =>
            running.StatusOf(held) is { } status && status.SpecVersion == held.RunVersion
            && ((status.State == InstanceState.Healthy && draft.TimeMs - status.SinceMs >= healthyForMs) || RunOnce.IsDone(held, status)));
    }

    /// <summary>Nothing of it was still being tried out: where its checks alone have changed, what runs was healthy by those before. Until 0.6: nodes of 0.2 do not ask this.</summary>
    private static bool IsSettled(ComponentTables running, Component item) =>
        item.Update.Stage == UpdateStage.None && running.Assignments.Of(item.Name).All(held => !held.Wanted || (held.SpecVersion == item.Version && running.StatusOf(held)?.Note != StatusNote.ChecksAwaited));

    private static void Prune(Draft draft, string component)
    {
        var kept = draft.State.Running.Versions.Of(component);
        var size = kept.Sum(item => (long)item.SpecJson.Length);
        for (var i = 0; i < kept.Count - 1 && (kept.Count - i > draft.State.Settings.ComponentVersions || size > Limits.KeptSpecCharacters); i++)
        {
            size -= kept[i].SpecJson.Length;
            draft.Remove(Tables.ComponentVersions, kept[i]);
        }
    }
}
