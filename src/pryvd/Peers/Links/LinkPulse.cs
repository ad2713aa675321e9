using System.Diagnostics;

namespace Pryvd.Peers.Links;

/// <summary>
/// Detects whether the process at the other end still reads what is sent. The kernel acknowledges data for a frozen process until
/// its buffers are full, and after thawing, the process would treat minutes of old messages as current. The receiver therefore
/// acknowledges the first message that arrives a second or more after its last acknowledgement.
/// </summary>
internal sealed class LinkPulse(long openedAt)
{
    /// <summary>Minimum interval between the receiver's acknowledgements.</summary>
    public static readonly TimeSpan Pace = TimeSpan.FromSeconds(1);

    /// <summary>How long the sender waits for an acknowledgement.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>A message sent this long after the last acknowledgement is certain to be acknowledged.</summary>
    private static readonly TimeSpan Certain = Pace + TimeSpan.FromMilliseconds(500);

    private long _answeredAt = openedAt;
    private long _askedAt;

    public void Answered(long now)
    {
        Volatile.Write(ref _answeredAt, now);
        Volatile.Write(ref _askedAt, 0);
    }

    /// <summary>Records that a message is being sent. Returns false if an acknowledgement is overdue.</summary>
    /// <param name="now">The current <see cref="Stopwatch.GetTimestamp"/>.</param>
    public bool Sent(long now)
    {
        var askedAt = Volatile.Read(ref _askedAt);
        if (askedAt > 0)
        {
            return Stopwatch.GetElapsedTime(askedAt, now) < Patience;
        }

        if (Stopwatch.GetElapsedTime(Volatile.Read(ref _answeredAt), now) >= Certain)
        {
            Volatile.Write(ref _askedAt, now);
        }

        return true;
    }
}
