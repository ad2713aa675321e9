namespace Pryvd.Model;

/// <summary>Exponential backoff with an upper limit.</summary>
internal static class Backoff
{
    /// <param name="failures">Number of consecutive failures, starting at 1.</param>
    public static long Delay(int failures, int firstMs, int lastMs) =>
        Math.Min(lastMs, (long)firstMs << Math.Clamp(failures - 1, 0, 30));

    /// <summary>Returns the delay that follows <paramref name="delay"/>.</summary>
    public static TimeSpan Next(TimeSpan delay, TimeSpan max) => delay * 2 < max ? delay * 2 : max;

    /// <summary>Returns the delay that follows <paramref name="delayMs"/>.</summary>
    public static int NextMs(int delayMs, int maxMs) => Math.Min(maxMs, delayMs * 2);
}
