using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;

namespace Pryvd.Tests.Health;

public sealed class FlappingTests
{
    private const long MinuteMs = 60_000;

    private static readonly ClusterState State = ClusterState.Empty with { TimeMs = 100 * MinuteMs };

    [Theory]
    [InlineData(new[] { 30, 29 }, null)]
    [InlineData(new[] { 30, 29, 28 }, 3)]
    [InlineData(new[] { 30, 29, 19 }, null)]
    [InlineData(new[] { 40, 31, 22, 13, 2 }, 4)]
    public void Three_failures_with_less_than_ten_minutes_between_them_are_a_series(int[] minutes, int? count) =>
        Assert.Equal(count, Flapping.Find(State, History("no report for 3.5 s", minutes))?.Count);

    [Fact]
    public void Reboots_are_no_failures() =>
        Assert.Null(Flapping.Find(State, History(FailureDetector.ShutdownCause, 30, 29, 28)));

    [Fact]
    public void A_series_ends_ten_minutes_after_its_last_failure()
    {
        var series = Flapping.Find(State, History("no report for 3.5 s", 30, 29, 28))!;

        Assert.Equal((false, true), (series.IsOver((40 * MinuteMs) - 1), series.IsOver(40 * MinuteMs)));
    }

    private static IEnumerable<NodeTransition> History(string cause, params int[] minutes) =>
        from minute in minutes
        from to in (NodeState[])[NodeState.Ready, NodeState.Dead, NodeState.Unreachable]
        select new NodeTransition(new NodeId("a"), 1, null, to, cause, new Actor("n1", -1, 0), minute * MinuteMs, LogIndex.Zero);
}
