using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class EventWatch
{
    public static Verb Create(GlobalOptions globals)
    {
        var since = Since.Option("Start with the events since this time, or after this event position [default: from now on]");
        var subject = new Option<string>("--subject")
        {
            Description = "Only events about this object, for example node/n1",
            HelpName = "S",
        };
        return new Verb(
            "watch",
            "Print each event as it happens, without gaps or duplicates, until Ctrl-C (exit 130)",
            "pryvd event watch",
            "pryvd event watch --since 10m",
            "pryvd event watch --since 1:120:0 -o json"
        )
        {
            since,
            subject,
        }.WithAction(globals, async call =>
        {
            var startPosition = call.Value(since) is { } sinceText
                ? await Since.PositionAsync(call, sinceText)
                : await NewestPosition(call);
            await new Watch(call).FollowState(
                (position, options) =>
                    call.Daemon.Events.WatchEvents(
                        new WatchEventsRequest
                        {
                            Since = position,
                            Subject = call.Value(subject) ?? "",
                            Describe = !call.Output.IsJson,
                        },
                        options
                    ),
                startPosition,
                (Event one) => one.Position,
                one =>
                    call.Output.Item(
                        JsonViews.Event(one),
                        Lines.Event(one, call.Output.Time(one.TimeMs), call.Output.IsUntruncated)
                    )
            );
        });
    }

    // Returns the position of the newest event. The watch starts from this position, so that no event is lost if the connection
    // breaks before the first event arrives.
    private static async Task<string> NewestPosition(Call call)
    {
        var request = new ListEventsRequest
        {
            Limit = 1,
            Mode = new ReadMode { Stale = true },
        };
        var reply = await call.Once(options => call.Daemon.Events.ListEventsAsync(request, options));
        return reply.Events.LastOrDefault()?.Position ?? "";
    }
}
