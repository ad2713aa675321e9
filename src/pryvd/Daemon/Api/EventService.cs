using Grpc.Core;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Store;
using Pryvd.Summaries;

namespace Pryvd.Api;

/// <summary>Lists and watches cluster events.</summary>
internal sealed class EventService(Reads reads, Watches watches) : Events.EventsBase
{
    private const int DefaultLimit = 100;
    private const int MaxLimit = 1_000;

    public override async Task<ListEventsReply> ListEvents(ListEventsRequest request, ServerCallContext context)
    {
        var limit = ReplySize.Limit(request.Limit, DefaultLimit, MaxLimit, "limit");
        var since = request.Since.Length > 0 ? EventFeed.Parse(request.Since) : (EventPosition?)null;
        var before = request.Before.Length > 0 ? EventFeed.Parse(request.Before) : (EventPosition?)null;
        if (since is not null && (before is not null || request.Text.Length > 0))
        {
            throw Errors.Invalid("since cannot be combined with before or text; omit since to search from the newest event.");
        }

        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var reply = new ListEventsReply { Info = info };
        var sees = Visibility.For(context);
        if (since is { } position)
        {
            if (position > view.Now && request.Mode is not { Stale: true })
            {
                throw EventFeed.NotReached(position);
            }

            var page = VisibleAfter(view, position, request.Subject, sees.IsEverything ? limit : MaxLimit, sees)
                .Take(limit)
                .Select(item => ToProto(view.State, item, request.Describe))
                .ToList();
            EventFeed.ThrowIfEventsLost(view, position);
            reply.Events.AddRange(ReplySize.TakeFitting(page, item => item.CalculateSize()));
            return reply;
        }

        var search = new TextSearch(request.Text);
        var scanLimit = sees.IsEverything && search.IsEmpty ? limit + 1 : ReadView.MaxPage;
        var scanned = view.NewestEvents(request.Subject, scanLimit, before).Events;
        var found = scanned
            .Reverse()
            .Where(sees.Event)
            .Select(item => ToProto(view.State, item, request.Describe || !search.IsEmpty))
            .Where(item => search.IsEmpty || search.Matches(SearchTextOf(item)))
            .Take(limit + 1)
            .ToList();
        var shown = ReplySize.TakeFitting(found.Take(limit), item => item.CalculateSize());
        reply.Events.AddRange(Enumerable.Reverse(shown));
        if (shown.Count < found.Count)
        {
            reply.NextBefore = shown[^1].Position;
        }
        else if (scanned.Count == scanLimit)
        {
            reply.NextBefore = scanned[0].Position.ToString();
        }

        return reply;
    }

    public override Task WatchEvents(
        WatchEventsRequest request,
        IServerStreamWriter<Pryv.V1.Event> responseStream,
        ServerCallContext context
    ) => watches.RunAsync(context, responseStream, request.Since, _ => new AllEventsFeed(request.Subject, request.Describe));

    /// <summary>User 0 is shown as root.</summary>
    private static string SearchTextOf(Pryv.V1.Event item)
    {
        var actor = item.Actor.StartsWith("0@", StringComparison.Ordinal) ? $"root{item.Actor[1..]}" : item.Actor;
        return $"{item.Subject} {item.Kind} {item.Change} {actor} {item.Cause}";
    }

    private static IEnumerable<Model.Event> VisibleAfter(
        ReadView view,
        EventPosition position,
        string subject,
        int pageSize,
        Visibility sees
    )
    {
        EventPage page;
        do
        {
            page = view.EventsAfter(position, subject, pageSize);
            position = page.Next;
            foreach (var item in page.Events.Where(sees.Event))
            {
                yield return item;
            }
        } while (page.Events.Count == pageSize);
    }

    private static Pryv.V1.Event ToProto(ClusterState state, Model.Event item, bool describe)
    {
        var shown = new Pryv.V1.Event
        {
            Position = item.Position.ToString(),
            Index = item.Position.Index.Value,
            TimeMs = item.TimeMs,
            Actor = RequestIds.AuthorOf(item.Actor, item.Cause),
            Kind = item.Kind,
            Subject = item.Subject,
            Old = VarMessages.MaskPassword(KeyOf(item), item.Old),
            New = VarMessages.MaskPassword(KeyOf(item), item.New),
            Cause = item.Cause,
        };
        if (describe)
        {
            shown.Change = EventChanges.Describe(shown, state.Running);
        }

        return shown;
    }

    /// <summary>Returns the text after the last slash in the event's subject. For a variable, this is its key.</summary>
    private static string KeyOf(Model.Event item) => item.Subject[(item.Subject.LastIndexOf('/') + 1)..];

    private sealed class AllEventsFeed(string subject, bool describe) : Feed<Pryv.V1.Event>(subject)
    {
        protected override string PositionOf(Pryv.V1.Event message) => message.Position;

        protected override IEnumerable<Pryv.V1.Event> Changes(ReadView view, IReadOnlyList<Model.Event> events) =>
            events.Select(item => ToProto(view.State, item, describe));
    }
}
