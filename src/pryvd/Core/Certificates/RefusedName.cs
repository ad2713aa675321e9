using System.Globalization;

namespace Pryvd.Certificates;

/// <summary>
/// The backoff of a name that the authority has refused. Let's Encrypt blocks a name after 1,152 failures in a row, and forgives
/// one a day.
/// </summary>
/// <param name="Circumstances">The wait ends early if this text changes.</param>
internal sealed record RefusedName(string Host, int Failures, DateTimeOffset NextAttempt, string Circumstances, string Error)
{
    private const int FailuresWithoutDelay = 3;
    private const int FirstDelayMs = 3_600_000;
    private const int MaxDelayMs = 24 * FirstDelayMs;

    public static TimeSpan DelayAfter(int failures) =>
        failures <= FailuresWithoutDelay
            ? TimeSpan.Zero
            : TimeSpan.FromMilliseconds(Model.Backoff.Delay(failures - FailuresWithoutDelay, FirstDelayMs, MaxDelayMs));

    /// <summary>Reads the lines of <see cref="ToLine"/>. Malformed lines are skipped.</summary>
    public static IEnumerable<RefusedName> Parse(string text)
    {
        foreach (var words in text.Split('\n').Select(line => line.Split(' ', 5)))
        {
            if (
                words.Length == 5
                && int.TryParse(words[1], CultureInfo.InvariantCulture, out var failures)
                && uint.TryParse(words[2], CultureInfo.InvariantCulture, out var next)
            )
            {
                yield return new RefusedName(words[0], failures, DateTimeOffset.FromUnixTimeSeconds(next), words[3], words[4]);
            }
        }
    }

    /// <summary>A wait beyond the longest delay comes from a clock that was wrong.</summary>
    public bool IsWaiting(DateTimeOffset now) => (NextAttempt - now).TotalMilliseconds is > 0 and <= MaxDelayMs;

    public string ToLine() => $"{Host} {Failures} {NextAttempt.ToUnixTimeSeconds()} {Circumstances} {Error}";
}
