using Pryvd.Api;

namespace Pryvd.Tests.Api;

/// <summary>
/// M9: the recommended election timeout is one of a few round values, and stays at the current value while that is sufficient.
/// </summary>
public sealed class NodeStatusTests
{
    [Theory]
    [InlineData(300, 0, 300)]
    [InlineData(300, 30, 300)]
    [InlineData(300, 31, 500)]
    [InlineData(300, 49, 500)]
    [InlineData(300, 57, 1_000)]
    [InlineData(600, 61, 1_000)]
    [InlineData(60_000, 9_000, 60_000)]
    public void The_recommended_timing_is_a_round_one(int presentMs, double entryMs, int recommendedMs) =>
        Assert.Equal(recommendedMs, NodeStatus.RecommendedElection(presentMs, entryMs));
}
