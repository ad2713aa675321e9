using Pryvd.Model.Components;

namespace Pryvd.Tests.Postgres;

public sealed class ReplayLagTests
{
    /// <summary>The positions are ten seconds apart.</summary>
    [Theory]
    [InlineData(new[] { 5, 5, 5 }, new[] { 5, 5, 5 }, 0)]
    [InlineData(new[] { 10, 20, 30 }, new[] { 9, 19, 29 }, 0)]
    [InlineData(new[] { 5, 6, 6, 6 }, new[] { 5, 5, 5, 5 }, 20)]
    [InlineData(new[] { 10, 20, 30, 40, 50 }, new[] { 5, 10, 15, 20, 25 }, 20)]
    [InlineData(new[] { 50, 50, 20 }, new[] { 10, 10, 20 }, 0)]
    public void The_lag_is_the_age_of_the_oldest_position_that_is_not_replayed(int[] received, int[] replayed, int seconds)
    {
        var lag = Enumerable
            .Range(0, received.Length)
            .Aggregate(ReplayLag.None, (last, step) =>
                last.Observe(received[step], replayed[step], TimeSpan.FromSeconds(10 * step))
            );

        Assert.Equal((TimeSpan.FromSeconds(seconds), (long)received[^1] - replayed[^1]), (lag.Age, lag.Bytes));
    }
}
