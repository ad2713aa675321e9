using System.Collections.Immutable;

namespace Pryvd.Model.Components;

/// <summary>
/// Measures for how long a follower has had log records that it has not replayed. Unlike the age of the last replayed commit, this
/// is zero for an idle database.
/// </summary>
public sealed record ReplayLag
{
    /// <summary>A follower with a longer lag raises an alert.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    public static readonly ReplayLag None = new();

    private const int MaxSamples = 1_000;

    public long Bytes { get; private init; }

    public TimeSpan Age { get; private init; }

    /// <summary>The received positions that are not replayed yet, each with the time at which it was first seen.</summary>
    private ImmutableList<(long Position, TimeSpan At)> Waiting { get; init; } = [];

    /// <param name="now">The time of a monotonic clock.</param>
    public ReplayLag Observe(long received, long replayed, TimeSpan now)
    {
        // A rewind takes received positions back.
        var waiting = Waiting.RemoveAll(sample => sample.Position <= replayed || sample.Position > received);
        if (received > (waiting.IsEmpty ? replayed : waiting[^1].Position) && waiting.Count < MaxSamples)
        {
            waiting = waiting.Add((received, now));
        }

        return new ReplayLag
        {
            Bytes = Math.Max(0, received - replayed),
            Age = waiting.IsEmpty ? TimeSpan.Zero : now - waiting[0].At,
            Waiting = waiting,
        };
    }
}
