namespace Pryvd.Api;

/// <summary>Resource limits for the watches of one node. Tests use lower values.</summary>
/// <param name="MaxConcurrent">Maximum number of concurrent watches.</param>
/// <param name="WriteTimeout">How long one message may wait for a slow reader.</param>
internal sealed record WatchLimits(int MaxConcurrent, TimeSpan WriteTimeout)
{
    public static readonly WatchLimits Default = new(256, TimeSpan.FromSeconds(30));
}
