using Grpc.Core;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Store;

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
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var reply = new ListEventsReply { Info = info };
        var sees = Visibility.For(context);
        if (since is { } position)
        {
            var page = VisibleAfter(view, position, request.Subject, sees.IsEverything ? limit : MaxLimit, sees)
                .Take(limit)
                .ToList();
            EventFeed.ThrowIfEventsLost(view, position);
            reply.Events.AddRange(ReplySize.TakeFitting(page.Select(ToProto), item => item.CalculateSize()));
        }
        else
        {
            var events = view.NewestEvents(request.Subject, sees.IsEverything ? limit : ReadView.MaxPage).Events;
            var newest = events.Reverse().Where(sees.Event).Take(limit).Select(ToProto);
            reply.Events.AddRange(Enumerable.Reverse(ReplySize.TakeFitting(newest, item => item.CalculateSize())));
        }

        return reply;
    }

    public override Task WatchEvents(
        WatchEventsRequest request,
        IServerStreamWriter<Pryv.V1.Event> responseStream,
        ServerCallContext context
    ) => watches.RunAsync(context, responseStream, request.Since, _ => new AllEventsFeed(request.Subject));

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

    private static Pryv.V1.Event ToProto(Model.Event item) =>
        new()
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

    /// <summary>Returns the text after the last slash in the event's subject. For a variable, this is its key.</summary>
    private static string KeyOf(Model.Event item) => item.Subject[(item.Subject.LastIndexOf('/') + 1)..];

    private sealed class AllEventsFeed(string subject) : Feed<Pryv.V1.Event>(subject)
    {
        protected override string PositionOf(Pryv.V1.Event message) => message.Position;

        protected override IEnumerable<Pryv.V1.Event> Changes(ReadView view, IReadOnlyList<Model.Event> events) =>
            events.Select(ToProto);
    }
}
