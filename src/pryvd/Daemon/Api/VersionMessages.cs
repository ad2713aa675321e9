using System.Globalization;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Specs;
using Component = Pryvd.Model.Components.Component;
using ComponentVersion = Pryvd.Model.Components.ComponentVersion;
using DeletedComponent = Pryvd.Model.Components.DeletedComponent;

namespace Pryvd.Api;

/// <summary>Converts the version history of a component to API messages.</summary>
internal static class VersionMessages
{
    private const long MsPerHour = 3_600_000;

    /// <summary>Returns null if the component does not exist and has no deleted version that could be restored.</summary>
    public static GetComponentHistoryReply? ToProto(ClusterState state, string name, ReadInfo info)
    {
        var (component, versions) = (state.Running.Components.GetValueOrDefault(name), state.Running.Versions.ForComponent(name));
        var deleted = component is null ? state.Running.Deleted.GetValueOrDefault(name) : null;
        if (component is null && (deleted is null || versions.Count == 0))
        {
            return null;
        }

        var shown = versions
            .Select((item, i) => ToProto(item, i == 0 ? null : versions[i - 1], RestorePoints.TimeOf(versions, item)))
            .Reverse();
        var reply = new GetComponentHistoryReply { Versions = { shown }, Info = info };
        foreach (var version in reply.Versions.Where(item => item.RestorePointMs > 0))
        {
            version.RestorePointAtStop = versions.Any(item => item.EndedMs == version.RestorePointMs);
            version.ReturnsData = version.RestorePointAtStop && IsRecorded(state, name, version.RestorePointMs);
        }

        if (component is { Deleting: false })
        {
            reply.RollbackTo = state.Running.Versions.DefaultRollbackTarget(component)?.Version ?? 0;
            if (RestorePoints.LastDeploy(versions) is { } deploy && RestorePoints.AppliesTo(deploy.Spec))
            {
                // A second deploy after a failed one has found the data as the first left it.
                var proven = component.Update.Failure == FailureStage.Kept ? state.Running.Versions.LastThatRan(component) : null;
                reply.DataRollbackTo = (proven ?? versions.Last(item => item.Version < deploy.Version)).Version;
            }
        }
        else if (versions.Count > 0)
        {
            reply.RollbackTo = versions[^1].Version;
        }

        if (deleted is not null)
        {
            reply.Deleted = ToProto(state, deleted);
        }
        else if (component is { Deleting: true })
        {
            reply.Deleted = Deleting(state, component);
        }

        return reply;
    }

    /// <summary>Whether this is the point that the cluster would restore by itself, and the project has no other data.</summary>
    private static bool IsRecorded(ClusterState state, string name, long pointMs) =>
        state.Running.Assignments.ForComponent(name).ToList() is [{ Spec.HasDatabases: false } only]
        && only.Rollback.Copy is { ReturnedMs: 0 } point
        && point.SnapshotTimeMs == pointMs
        && CopyPolicy.NeedsPreUpdateCopy(state, only.Instance, point.Node, state.TimeMs);

    /// <summary>Describes what happens to a component's data when the component is deleted.</summary>
    public static string AfterDelete(ClusterState state, DeleteComponent command)
    {
        if (command.Data == DataRetention.Purged.Word())
        {
            return command.KeepsCopies
                ? $"its data stays as a copy; '{Suggestion.DataList.For(command.Name)}' shows until when."
                : "its data is deleted; offline nodes delete their copies as soon as they are back.";
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"its last version and its data stay until "
                + $"{DateTimeOffset.FromUnixTimeMilliseconds(state.TimeMs + (state.Settings.DeletedHours * MsPerHour)):yyyy-MM-dd HH:mm} "
                + $"UTC. '{Suggestion.Rollback.For(command.Name)}' restores both, and "
                + $"'{Suggestion.Delete.For(command.Name)} --purge' deletes them now."
        );
    }

    /// <summary>Returns the deleted components that a rollback can restore.</summary>
    public static IEnumerable<Pryv.V1.DeletedComponent> Deleted(ClusterState state) =>
        state
            .Running.Deleted.Values.Where(item => state.Running.Versions.ForComponent(item.Name).Count > 0)
            .Where(item => SeparateParts.DeletionOf(state.Running, item.Name) == item)
            .Select(item => ToProto(state, item));

    private static Pryv.V1.DeletedComponent ToProto(ClusterState state, DeletedComponent item) =>
        new()
        {
            Name = item.Name,
            Version = item.Version,
            Data = item.DataRetention.Word(),
            EndsMs = item.ExpiresMs,
            Nodes =
            {
                state
                    .Running.OrphanedHomes.Values.Where(home =>
                        home.Instance.Component == item.Name
                        || SeparateParts.DeletionOf(state.Running, home.Instance.Component) == item
                    )
                    .Select(home => state.Nodes.Find(home.Node)?.Name)
                    .OfType<string>()
                    .Distinct(),
            },
        };

    private static Pryv.V1.DeletedComponent Deleting(ClusterState state, Component component) =>
        new()
        {
            Name = component.Name,
            Version = component.Version,
            Data = component.DataRetention.Word(),
            EndsMs =
                component.DataRetention == DataRetention.Expires ? state.TimeMs + (state.Settings.DeletedHours * MsPerHour) : 0,
            Nodes =
            {
                Target
                    .ComponentsOf(state.Running, component)
                    .SelectMany(item => state.Running.Assignments.ForComponent(item.Name))
                    .Where(assignment => assignment is { HomeMade: true, Spec.KeepsData: true })
                    .Select(assignment => state.Nodes.Find(assignment.Node)?.Name)
                    .OfType<string>()
                    .Distinct(),
            },
        };

    private static Pryv.V1.ComponentVersion ToProto(ComponentVersion item, ComponentVersion? before, long restorePointMs)
    {
        var diff = before is null ? null : ComponentMessages.ToProto(SpecDiff.FromJson(before.SpecJson, item.Spec));
        return new Pryv.V1.ComponentVersion
        {
            Version = item.Version,
            TimeMs = item.TimeMs,
            Actor = item.Actor.Node.Length == 0 ? "" : RequestIds.AuthorOf(item.Actor, item.Cause),
            Cause = item.Cause,
            Commit = item.Commit,
            Fields = { diff?.Fields ?? [] },
            Words = { diff?.Words ?? [] },
            Changes = { diff is null ? [] : ChangesOf(diff, before!, item) },
            SpecJson = item.SpecJson,
            Fate = item.Outcome.Word(),
            Reason = item.Reason,
            RestorePointMs = restorePointMs,
        };
    }

    private static IEnumerable<string> ChangesOf(ComponentDiff diff, ComponentVersion before, ComponentVersion after) =>
        after.Spec.WithAllParts().Parts.Count == 0
            ? FieldChangeText.Lines(diff.Words).Select(line => line[FieldChangeText.Indent.Length..])
            : ProjectChangeText.Lines(diff, ServicesOf(before), ServicesOf(after));

    private static List<string> ServicesOf(ComponentVersion version) =>
        [.. version.Spec.WithAllParts().Parts.Select(part => part.Name)];
}
