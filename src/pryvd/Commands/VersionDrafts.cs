using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>The history of a component: its last versions, who put them, and what became of them.</summary>
internal static class VersionDrafts
{
    /// <summary>Adds the version that a component has just got, and forgets those past their bound.</summary>
    /// <param name="former">The component as it was; null when it is new.</param>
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

    /// <summary>Notes that the present version has run, before a restart hides for how long.</summary>
    public static void NoteRun(this Draft draft, Component item)
    {
        if (draft.State.Cluster!.ClusterVersion >= CommandVersions.Fourth && draft.State.Running.Versions.Find(item.Name, item.Version) is { Fate: VersionFate.Open }
            && HasRun(draft, item) && IsSettled(draft.State.Running, item))
        {
            Settle(draft, item, VersionFate.Ran, "");
        }
    }

    /// <summary>Notes what became of the present version.</summary>
    public static void Settle(this Draft draft, Component item, VersionFate fate, string reason)
    {
        if (draft.State.Running.Versions.Find(item.Name, item.Version) is { } kept)
        {
            draft.Put(Tables.ComponentVersions, kept with { Fate = fate, Reason = reason });
        }
    }

    /// <summary>A component may be older than the history.</summary>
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

    /// <summary>All its instances have the version, and one of them at least has been healthy for a while: the others may have troubles of their own.</summary>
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
