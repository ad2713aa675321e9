using Pryv.Consensus;
using Pryvd.Model;

namespace Pryvd.Store;

/// <summary>
/// Tracks the oldest request whose reply may not be on disk yet. Requests are tracked in two batches, and each counts as pending
/// until its whole batch is on disk.
/// </summary>
internal sealed class OldestPendingRequest
{
    private Batch _earlier;
    private Batch _later;

    /// <summary>Records a request.</summary>
    /// <param name="at">The index of the request's log entry. Must not decrease between calls.</param>
    public void Added(RequestId request, LogIndex at) =>
        _later = new Batch(_later.Oldest is { } oldest && oldest.CompareTo(request) <= 0 ? oldest : request, at);

    /// <summary>Returns the oldest request id whose reply may not be on disk yet, or null.</summary>
    /// <param name="written">The log index up to which the state's rows are on disk.</param>
    public RequestId? After(LogIndex written)
    {
        for (var batches = 0; batches < 2 && _earlier.UpTo <= written; batches++)
        {
            (_earlier, _later) = (_later, default);
        }

        return _earlier.Oldest is { } earlier && _later.Oldest is { } later && later.CompareTo(earlier) < 0
            ? later
            : _earlier.Oldest;
    }

    private readonly record struct Batch(RequestId? Oldest, LogIndex UpTo);
}
