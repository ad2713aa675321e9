namespace Pryvd.Api;

/// <summary>Resource limits for the watches of one node. Tests use lower values.</summary>
/// <param name="AtOnce">Maximum number of concurrent watches.</param>
/// <param name="Patience">How long one message may wait for a slow reader.</param>
internal sealed record WatchLimits(int AtOnce, TimeSpan Patience)
{
    public static readonly WatchLimits Default = new(256, TimeSpan.FromSeconds(30));
}
