using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>Computes the delay before a retry.</summary>
internal static class RetryBackoff
{
    private const int InitialMilliseconds = 50;
    private const int MaxMilliseconds = 1000;

    /// <summary>
    /// Exponential backoff with jitter: the result is between half and all of the full delay, so that clients do not retry at the
    /// same time.
    /// </summary>
    /// <param name="attempt">0 for the delay after the first failure.</param>
    /// <param name="random">A random number from 0 to 1.</param>
    public static TimeSpan Delay(int attempt, double random)
    {
        var full = Backoff.Delay(Math.Min(attempt, 16) + 1, InitialMilliseconds, MaxMilliseconds);
        return TimeSpan.FromMilliseconds(full * (0.5 + (random / 2)));
    }
}
