using Pryvd.Hosting;

namespace Pryvd.Tests.Hosting;

public sealed class AlignedDelayTests
{
    [Theory]
    [InlineData(500, 7_000, 500)]
    [InlineData(500, 7_130, 370)]
    [InlineData(500, 7_498, 502)]
    [InlineData(60_000, 7_130, 60_000)]
    public void A_short_delay_ends_at_a_multiple_of_its_interval(int interval, int now, int delay) =>
        Assert.Equal(
            TimeSpan.FromMilliseconds(delay),
            AlignedDelay.Until(TimeSpan.FromMilliseconds(interval), TimeSpan.FromMilliseconds(now))
        );
}
