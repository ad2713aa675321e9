using System.Diagnostics;

namespace Pryvd.Peers.Links;

/// <summary>
/// Detects a frozen peer process. The receiver acknowledges messages, at most once per second. TCP acknowledgements are not
/// enough, because the kernel keeps accepting data for a frozen process, which would later treat the old messages as current.
/// </summary>
internal sealed class LinkHeartbeat(long openedAt)
{
    /// <summary>Minimum interval between the receiver's acknowledgements.</summary>
    public static readonly TimeSpan AckInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long the sender waits for an acknowledgement.</summary>
    public static readonly TimeSpan AckTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The receiver rate-limits its acknowledgements. The sender therefore expects one only for a message sent at least this long
    /// after the last acknowledgement.
    /// </summary>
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
