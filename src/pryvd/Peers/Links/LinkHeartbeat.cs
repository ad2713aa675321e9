using System.Diagnostics;

namespace Pryvd.Peers.Links;

/// <summary>
/// Detects whether the process at the other end still reads what is sent. The kernel acknowledges data for a frozen process until
/// its buffers are full, and after thawing, the process would treat minutes of old messages as current. The receiver therefore
/// acknowledges the first message that arrives a second or more after its last acknowledgement.
/// </summary>
internal sealed class LinkHeartbeat(long openedAt)
{
    /// <summary>Minimum interval between the receiver's acknowledgements.</summary>
    public static readonly TimeSpan AckInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long the sender waits for an acknowledgement.</summary>
    public static readonly TimeSpan AckTimeout = TimeSpan.FromSeconds(3);

    /// <summary>A message sent this long after the last acknowledgement is certain to be acknowledged.</summary>
    private static readonly TimeSpan AckDueAfter = AckInterval + TimeSpan.FromMilliseconds(500);

    private long _answeredAt = openedAt;
    private long _awaitingSince;

    public void OnAck(long now)
    {
        Volatile.Write(ref _answeredAt, now);
        Volatile.Write(ref _awaitingSince, 0);
    }

    /// <summary>Records that a message is being sent. Returns false if an acknowledgement is overdue.</summary>
    /// <param name="now">The current <see cref="Stopwatch.GetTimestamp"/>.</param>
    public bool OnSend(long now)
    {
        var awaitingSince = Volatile.Read(ref _awaitingSince);
        if (awaitingSince > 0)
        {
            return Stopwatch.GetElapsedTime(awaitingSince, now) < AckTimeout;
        }

        if (Stopwatch.GetElapsedTime(Volatile.Read(ref _answeredAt), now) >= AckDueAfter)
        {
            Volatile.Write(ref _awaitingSince, now);
        }

        return true;
    }
}
