using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;

namespace Pryvd.Cli.Verbs;

internal static class EventList
{
    private const int DefaultLimit = 100;

    public static Verb Create(Kit kit)
    {
        var since = Since.Option("Only events since this time, or after this position [default: the newest]");
        var subject = new Option<string>("--subject") { Description = "Only events of this subject, for example node/n1 or var/cluster/KEY", HelpName = "S" };
        var limit = new Option<int?>("--limit") { Description = "Maximum number of events, 1 to 1000 [default: 100, or all if --since is a time]", HelpName = "N" };
        limit.Validators.Add(result =>
        {
            if (result.Tokens.Count == 1 && !(int.TryParse(result.Tokens[0].Value, out var count) && count is >= 1 and <= Since.MostEvents))
            {
                result.AddError($"--limit must be a number from 1 to {Since.MostEvents}.");
            }
        });
        var stale = Flags.Stale();
        return new Verb("list", "List what happened, oldest first", "pryvd event list --limit 20", "pryvd event list --since 10m", "pryvd event list --subject node/n2 -o json")
        { since, subject, limit, stale }.Does(kit, async call =>
        {
            var moment = Since.MomentMs(call, call.Value(since));
            var request = new ListEventsRequest
            {
                Since = moment is null ? call.Value(since) ?? "" : "",
                Subject = call.Value(subject) ?? "",
                Limit = call.Value(limit) ?? (moment is null ? DefaultLimit : Since.MostEvents),
                Mode = call.Mode(stale),
            };
            var reply = await call.Read(options => call.Daemon.Events.ListEventsAsync(request, options));
            var events = reply.Events.Where(one => moment is null || one.TimeMs >= moment).ToList();
            var table = new TextTable("WHEN", "POSITION", "KIND", "SUBJECT", "CHANGE", "BY", "CAUSE");
            foreach (var one in events)
            {
                table.Row(call.Output.Time(one.TimeMs), one.Position, one.Kind, one.Subject, ChangeText.Of(one.Old, one.New, call.Output.IsWhole), Lines.Person(one.Actor), one.Cause);
            }

            var json = new JsonObject { ["events"] = JsonText.Array(events, Shapes.Event), ["info"] = Shapes.Info(reply.Info) };
            call.Output.Print(json, table, "there are no events here.");
            if (moment is not null && events.Count == request.Limit)
            {
                Report.Note(call.Terminal, $"these are the newest {events.Count}; there may be more in that period.");
            }

            call.Output.Age(reply.Info);
        });
    }
}
