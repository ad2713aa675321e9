using Grpc.Core;
using Pryvd.Model;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// The starting point of a watch. A watch either resumes after a position that the client supplies, or begins by sending all
/// current records.
/// </summary>
/// <param name="IsFromNow">Whether the watch begins by sending all records in the current state.</param>
internal sealed record WatchStart(ReadView View, EventPosition Position, bool IsFromNow)
{
    /// <summary>
    /// Determines the starting point and sends the response headers, so that the reader knows the watch has started.
    /// </summary>
    public static async Task<WatchStart> AtAsync(ClusterSession session, string since, ServerCallContext context)
    {
        var start = since.Length > 0 ? await AfterAsync(session, since, context) : await NowAsync(session, context);
        await context.WriteResponseHeadersAsync([]);
        return start;
    }

    private static async Task<WatchStart> AfterAsync(ClusterSession session, string since, ServerCallContext context)
    {
        var position = EventFeed.Parse(since);
        await EventFeed.RequireReachedAsync(session, position, context);
        var view = session.Store.Read();
        EventFeed.ThrowIfEventsLost(view, position);
        return new WatchStart(view, position, IsFromNow: false);
    }

    /// <summary>Returns a starting point whose state includes every write that was acknowledged before this call.</summary>
    private static async Task<WatchStart> NowAsync(ClusterSession session, ServerCallContext context)
    {
        await Reads.ConfirmAsync(session, context);
        var view = session.Store.Read();
        return new WatchStart(view, view.Now, IsFromNow: true);
    }
}
