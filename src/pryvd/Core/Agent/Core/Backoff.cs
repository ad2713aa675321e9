namespace Pryvd.Agent.Core;

/// <summary>Exponential backoff with an upper limit.</summary>
internal static class Backoff
{
    /// <param name="failures">Number of consecutive failures, starting at 1.</param>
    public static long Delay(int failures, int firstMs, int lastMs) =>
        Math.Min(lastMs, (long)firstMs << Math.Clamp(failures - 1, 0, 30));
}
