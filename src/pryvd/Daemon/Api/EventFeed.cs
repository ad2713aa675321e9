using System.Runtime.CompilerServices;
using Grpc.Core;
using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// Streams the events after a position: first the stored events, in pages, then new events as they arrive.
/// </summary>
internal static class EventFeed
{
    private const int PageSize = 128;

    /// <summary>Yields non-empty pages of events. Each page comes with a view of the cluster state after those events.</summary>
    public static async IAsyncEnumerable<(ReadView View, IReadOnlyList<Event> Events)> FollowAsync(
        ClusterSession session,
        EventPosition position,
        string subjectPrefix,
        [EnumeratorCancellation] CancellationToken cancel
    )
    {
        await foreach (var newer in StatesAsync(session, cancel))
        {
            for (var (view, isCaughtUp) = (newer, false); !isCaughtUp; view = session.Store.Read())
            {
                var page = view.EventsAfter(position, subjectPrefix, PageSize);
                ThrowIfEventsLost(view, position);
                (position, isCaughtUp) = (page.Next, page.Events.Count < PageSize);
                if (page.Events.Count > 0)
                {
                    yield return (view, page.Events);
                }
            }
        }
    }

    /// <summary>
    /// Yields the current state, then the new state after each applied command. A slow consumer skips to the newest state.
    /// </summary>
    public static async IAsyncEnumerable<ReadView> StatesAsync(
        ClusterSession session,
        [EnumeratorCancellation] CancellationToken cancel
    )
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            while (true)
            {
                var view = session.Store.Read();
                yield return view;
                await WaitForIndexAsync(session, view.Position.Index + 1, done.Token);
            }
        }
        finally
        {
            await done.CancelAsync();
        }
    }

    public static EventPosition Parse(string text) =>
        EventPosition.TryParse(text, out var position)
            ? position
            : throw Errors.Invalid(
                $"'{Clip.To(text, 80)}' is not a valid position; expected EPOCH:INDEX:NUMBER, as shown with each event."
            );

    /// <summary>
    /// Throws if the cluster has not reached the position, because the reader would miss all events up to it. The position may come
    /// from a node that is ahead, so this node catches up first.
    /// </summary>
    public static async Task RequireReachedAsync(ClusterSession session, EventPosition position, ServerCallContext context)
    {
        if (position <= session.Store.Read().Now)
        {
            return;
        }

        await Reads.ConfirmPromptlyAsync(session, context);
        if (position > session.Store.Read().Now)
        {
            throw NotReached(position);
        }
    }

    public static RpcException NotReached(EventPosition position) =>
        Errors.Invalid($"This cluster has not reached position {position}. Use the position of one of its events.");

    /// <summary>
    /// Throws if events after the position are no longer retained, because the reader would miss them without noticing.
    /// </summary>
    public static void ThrowIfEventsLost(ReadView view, EventPosition position)
    {
        if (view.HasLostAfter(position))
        {
            var oldest = view.OldestEvent();
            throw new RpcException(
                new Status(
                    StatusCode.OutOfRange,
                    $"Events after position {position} are no longer kept; the oldest retained position is "
                        + $"{oldest?.ToString() ?? "yet to come"}. Read the current state and start a new watch."
                )
            );
        }
    }

    /// <summary>
    /// Waits until this node has applied the log index. Throws if the node stops taking part in the cluster first.
    /// </summary>
    public static async Task WaitForIndexAsync(ClusterSession session, LogIndex index, CancellationToken cancel)
    {
        var more = session.Store.WaitAppliedAsync(index, cancel);
        var first = await Task.WhenAny(more, session.Ended);
        if (first != more)
        {
            throw new RpcException(
                new Status(
                    StatusCode.Unavailable,
                    "The watch ended because this node is no longer active in its cluster. Resume the watch on another "
                        + "node, from the last event position."
                )
            );
        }

        await more;
    }
}
