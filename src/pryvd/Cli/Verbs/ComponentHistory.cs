using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentHistory
{
    private const int MaxFields = 3;

    /// <summary>
    /// The outcome of a version that has not become healthy or failed: it is still current, or was replaced first.
    /// </summary>
    private const string Open = "open";

    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        var stale = Flags.Stale();
        return new Verb(
            "history",
            "Show the versions of a component, newest first, with their author, changes and outcome",
            "pryvd component history core"
        )
        {
            name,
            stale,
        }.WithAction(globals, async call =>
        {
            var history = await Versions.Read(call, call.Value(name), call.Mode(stale));
            var table = new TextTable("VERSION", "CHANGED", "BY", "RESULT", "CHANGES", "REASON");
            foreach (var item in history.Versions)
            {
                var outcome = item.Fate;
                if (outcome == Open)
                {
                    outcome = item == history.Versions[0] && history.Deleted is null ? "current" : "";
                }

                table.Row(
                    $"{item.Version}",
                    item.TimeMs == 0 ? "" : call.Output.Time(item.TimeMs),
                    item.Commit.Length > 0
                        ? $"commit {Model.Git.FollowRecord.Shorten(item.Commit)}"
                        : Lines.ActorName(item.Actor),
                    outcome,
                    Differs(call, item),
                    item.Reason == "" ? CauseOf(call, item) : item.Reason
                );
            }

            var json = new JsonObject
            {
                ["versions"] = JsonText.Array(history.Versions, ToJson),
                ["rollback_to"] = history.RollbackTo == 0 ? null : history.RollbackTo,
                ["info"] = JsonViews.Info(history.Info),
            };
            json["deleted"] = history.Deleted is null ? null : ComponentJson.Deleted(history.Deleted);
            call.Output.Print(
                json,
                table,
                "no versions are stored yet. The history starts with the first change after all nodes are upgraded to "
                    + "this version of pryvd."
            );
            if (history.Deleted is { } deleted && !call.Output.IsJson)
            {
                Report.Note(call.Terminal, ComponentFormatter.Deleted(call.Output, deleted));
            }

            call.Output.Age(history.Info);
        });
    }

    /// <summary>The cause is the command that made the version. A project's commands have no noun.</summary>
    private static string CauseOf(Call call, ComponentVersion item) =>
        call.Project is not null && item.Cause.Split(' ', 2) is ["component", var command] ? command : item.Cause;

    private static string Differs(Call call, ComponentVersion item)
    {
        var fields = ComponentFormatter
            .InTermsOf(call.Project is not null, item.Words.Count > 0 ? item.Words : item.Fields)
            .ToList();
        return string.Join(", ", fields.Take(MaxFields).Select(field => field.Path))
            + (fields.Count > MaxFields ? $" and {fields.Count - MaxFields} more" : "");
    }

    private static JsonObject ToJson(ComponentVersion item) =>
        new()
        {
            ["version"] = item.Version,
            ["time"] = item.TimeMs == 0 ? null : Times.Rfc3339(item.TimeMs),
            ["by"] = JsonText.OrNull(item.Actor),
            ["cause"] = JsonText.OrNull(item.Cause),
            ["commit"] = JsonText.OrNull(item.Commit),
            ["outcome"] = item.Fate,
            ["reason"] = JsonText.OrNull(item.Reason),
            ["fields"] = ComponentJson.Fields(item.Fields),
            ["spec"] = JsonText.Value(item.SpecJson),
        };
}
