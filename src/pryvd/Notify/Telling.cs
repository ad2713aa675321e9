using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify;

/// <summary>
/// Decides what to send to one receiver, and when. Simultaneous alerts are batched into one message, and the delay between
/// messages doubles while they keep coming. The recorded state survives a change of leader.
/// </summary>
/// <param name="recorded">The state recorded by this leader or a previous one.</param>
internal sealed class Telling(Told recorded)
{
    /// <summary>Alerts that begin within this time are sent in one message.</summary>
    public static readonly TimeSpan Gathers = TimeSpan.FromSeconds(10);

    /// <summary>The initial and maximum delay between two messages. The delay resets after an hour without a message.</summary>
    public const int FirstPauseMs = 60_000;
    public const int LongestPauseMs = 15 * 60_000;
    private const long CalmMs = 60 * 60_000;

    /// <summary>Changes that have not been sent yet are recorded after this time, and at most this often.</summary>
    public static readonly TimeSpan RecordsAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan FirstRetry = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromMinutes(5);

    /// <summary>A single failure may be transient.</summary>
    private const int TriesForProblem = 2;

    private Told _recorded = recorded;
    private TimeSpan? _newsSince;
    private TimeSpan? _differsSince;
    private TimeSpan _nextTry;
    private bool _isDue;
    private int _tries;

    public Told Now { get; private set; } = recorded;

    /// <summary>
    /// Returns the message to send now, or null. It also records new alerts, so it must be called even while the receiver is
    /// unreachable.
    /// </summary>
    /// <param name="cluster">Name of the cluster.</param>
    /// <param name="matters">The current alerts.</param>
    /// <param name="wants">Returns true if a notice passes the receiver's filters.</param>
    /// <param name="isSilenced">Returns true if the alert with a key is silenced. Neither its start nor its resolution is sent
    /// until the silence ends.</param>
    /// <param name="at">Monotonic time.</param>
    /// <param name="nowMs">Cluster time.</param>
    public Letter? Next(string cluster, Matters matters, Func<Notice, bool> wants, Func<string, bool> isSilenced, TimeSpan at, long nowMs)
    {
        Now = Now with { Open = Opened(matters, wants, isSilenced, nowMs) };
        var over = Now.Open.Where(item => matters.IsOver(item.Key) && !isSilenced(item.Key)).Select(item => new EndedMatter(item.Key, Math.Max(0, nowMs - item.Value.SinceMs), item.Value.IsTold)).ToList();
        var begun = matters.Lasting.Where(notice => Now.Open.TryGetValue(notice.Key, out var matter) && !matter.IsTold).ToList();
        var letter = new Letter(cluster, begun, over, Now.Open.Count(item => item.Value.IsTold && !matters.IsOver(item.Key)));
        _newsSince = letter.IsEmpty ? null : _newsSince ?? at;
        return at - _newsSince >= Gathers && MayTry(at) && !IsPause(nowMs) ? letter : null;
    }

    public bool MayTry(TimeSpan at) => at >= _nextTry;

    public void Sent(Letter letter, long nowMs)
    {
        var open = Now.Open.RemoveRange(letter.Over.Select(ended => ended.Key)).SetItems(
            letter.Begun.Where(notice => Now.Open.ContainsKey(notice.Key)).Select(notice => KeyValuePair.Create(notice.Key, Now.Open[notice.Key] with { IsTold = true })));
        Now = Now with { Open = open, SentMs = nowMs, PauseMs = nowMs - Now.SentMs is >= 0 and < CalmMs ? Math.Min(LongestPauseMs, 2 * Math.Max(Now.PauseMs, FirstPauseMs / 2)) : FirstPauseMs };
        (_newsSince, _isDue) = (null, true);
        Answered();
    }

    /// <summary>Clears the error and the retry backoff, because the receiver is reachable.</summary>
    public void Answered()
    {
        (_tries, _nextTry, _isDue) = (0, TimeSpan.Zero, _isDue || Now.Problem.Length > 0);
        Now = Now with { Problem = "" };
    }

    /// <summary>Schedules a retry with exponential backoff.</summary>
    /// <param name="problem">The error message. The first recorded error is kept until delivery works again.</param>
    public void Failed(string problem, TimeSpan at)
    {
        _nextTry = at + (_tries < 5 ? FirstRetry * (1 << _tries) : LongestRetry);
        if (++_tries >= TriesForProblem && Now.Problem.Length == 0)
        {
            (Now, _isDue) = (Now with { Problem = problem }, true);
        }
    }

    /// <summary>Returns the state to record now, or null.</summary>
    public Told? ToRecord(TimeSpan at)
    {
        _differsSince = Now.SaysAs(_recorded) ? null : _differsSince ?? at;
        return _differsSince is { } since && (_isDue || at - since >= RecordsAfter) ? Now : null;
    }

    public void Recorded(Told told) => (_recorded, _differsSince, _isDue) = (told, null, false);

    /// <summary>A send time in the future is ignored, because the cluster time may have been set back.</summary>
    private bool IsPause(long nowMs) => nowMs >= Now.SentMs && nowMs - Now.SentMs < Now.PauseMs;

    private System.Collections.Immutable.ImmutableSortedDictionary<string, OpenMatter> Opened(Matters matters, Func<Notice, bool> wants, Func<string, bool> isSilenced, long nowMs)
    {
        var open = Now.Open.ToBuilder();
        open.RemoveRange(Now.Open.Where(item => !item.Value.IsTold && isSilenced(item.Key)).Select(item => item.Key));
        foreach (var notice in matters.Lasting.Where(notice => !Now.Open.ContainsKey(notice.Key) && !isSilenced(notice.Key) && wants(notice)).Take(Told.MaxOpen - open.Count))
        {
            open[notice.Key] = new OpenMatter(nowMs - (long)matters.AgeOf(notice.Key).TotalMilliseconds, IsTold: false);
        }

        return open.ToImmutable();
    }
}
