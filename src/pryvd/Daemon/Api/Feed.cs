using Grpc.Core;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// Streams the current records, then each change. A change carries the record's latest state, so a lagging watcher skips
/// intermediate versions.
/// </summary>
/// <param name="subject">Only events whose object name starts with this prefix are watched.</param>
internal abstract class Feed<T>(string subject)
    where T : class
{
    /// <param name="since">The position to resume after, or empty to start a new watch.</param>
    public async Task RunAsync(ClusterSession session, string since, TimeoutStreamWriter<T> writer, ServerCallContext context)
    {
        var start = await WatchStart.AtAsync(session, since, context);
        foreach (var item in start.IsFromNow ? InitialItems(start.View) : [])
        {
            await writer.WriteAsync(item, PositionOf(item));
        }

        await foreach (var (view, events) in EventFeed.FollowAsync(session, start.Position, subject, context.CancellationToken))
        {
            foreach (var change in Changes(view, events))
            {
                await writer.WriteAsync(change, PositionOf(change));
            }
        }
    }

    /// <summary>
    /// Returns the records that exist when the watch starts. Only the last record may carry a position for resuming the watch,
    /// because a client cannot resume in the middle of this initial list.
    /// </summary>
    protected virtual IEnumerable<T> InitialItems(ReadView view) => [];

    /// <param name="view">A cluster state in which all the given events have already been applied.</param>
    protected abstract IEnumerable<T> Changes(ReadView view, IReadOnlyList<Event> events);

    /// <summary>
    /// Returns the position at which a reader can resume after the message, or empty if the reader must start over.
    /// </summary>
    protected abstract string PositionOf(T message);
}
