using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class EventList
{
    private const int DefaultLimit = 100;

    public static Verb Create(GlobalOptions globals)
    {
        var since = Since.Option("Only events since this time, or after this event position [default: the newest]");
        var subject = new Option<string>("--subject")
        {
            Description = "Only events about this object, for example node/n1 or var/cluster/KEY",
            HelpName = "S",
        };
        var limit = new Option<int?>("--limit")
        {
            Description = "Maximum number of events, 1 to 1000 [default: 100, or all if --since is a time]",
            HelpName = "N",
        };
        limit.Validators.Add(result =>
        {
            if (
                result.Tokens.Count == 1
                && !(int.TryParse(result.Tokens[0].Value, out var count) && count is >= 1 and <= Since.MaxEvents)
            )
            {
                result.AddError($"--limit must be a number from 1 to {Since.MaxEvents}.");
            }
        });
        var stale = Flags.Stale();
        return new Verb(
            "list",
            "List events, oldest first",
            "pryvd event list --limit 20",
            "pryvd event list --since 10m",
            "pryvd event list --subject node/n2 -o json"
        )
        {
            since,
            subject,
            limit,
            stale,
        }.WithAction(globals, async call =>
        {
            var sinceMs = Since.TimeMs(call, call.Value(since));
            var request = new ListEventsRequest
            {
                Since = sinceMs is null ? call.Value(since) ?? "" : "",
                Subject = call.Value(subject) ?? "",
                Limit = call.Value(limit) ?? (sinceMs is null ? DefaultLimit : Since.MaxEvents),
                Mode = call.Mode(stale),
                Describe = !call.Output.IsJson,
            };
            var reply = await call.Read(options => call.Daemon.Events.ListEventsAsync(request, options));
            var events = reply.Events.Where(one => sinceMs is null || one.TimeMs >= sinceMs).ToList();
            var table = new TextTable("WHEN", "POSITION", "KIND", "SUBJECT", "CHANGE", "BY", "CAUSE");
            foreach (var one in events)
            {
                table.Row(
                    call.Output.Time(one.TimeMs),
                    one.Position,
                    one.Kind,
                    one.Subject,
                    ChangeText.Describe(one, call.Output.IsUntruncated),
                    Lines.ActorName(one.Actor),
                    one.Cause
                );
            }

            var json = new JsonObject
            {
                ["events"] = JsonText.Array(events, JsonViews.Event),
                ["info"] = JsonViews.Info(reply.Info),
            };
            call.Output.Print(json, table, "there are no matching events.");
            if (sinceMs is not null && events.Count == request.Limit)
            {
                Report.Note(call.Terminal, $"these are the newest {events.Count}; there may be more in that period.");
            }

            call.Output.Age(reply.Info);
        });
    }
}
