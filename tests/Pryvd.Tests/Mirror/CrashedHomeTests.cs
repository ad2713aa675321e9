using Pryvd.Mirror.Control;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Tests.Mirror;

public sealed class CrashedHomeTests
{
    private readonly MirroredCluster _cluster = new();
    private readonly CrashedHome _home = new();

    public CrashedHomeTests()
    {
        Record(inSync: false, isGated: false);
        Record(inSync: true, isGated: true);
    }

    [Theory]
    [InlineData(true, nameof(CrashVerdict.FailOver))]
    [InlineData(false, nameof(CrashVerdict.Start))]
    public void It_fails_over_only_to_a_standby_that_has_kept_running(bool hasReceipts, string expected)
    {
        Assert.Equal(CrashVerdict.Wait, Judge(seconds: 0));

        _home.StandbyHasReceipts = hasReceipts;

        Assert.Equal(expected, $"{Judge(seconds: 1)}");
    }

    [Fact]
    public void It_waits_for_a_silent_standby_for_a_minute_after_the_cluster_is_back()
    {
        Assert.Equal(CrashVerdict.Wait, Judge(seconds: 0, isStateCurrent: false));
        Assert.Equal(CrashVerdict.Wait, Judge(seconds: 600));
        Assert.Equal(CrashVerdict.Wait, Judge(seconds: 660));
        Assert.Equal(CrashVerdict.StartBehind, Judge(seconds: 661));
    }

    [Fact]
    public void It_knows_that_it_may_be_behind_a_standby_that_was_replaced_meanwhile()
    {
        Assert.Equal(CrashVerdict.Wait, Judge(seconds: 0));

        _cluster.Decide("standby", "n3");

        Assert.Equal(CrashVerdict.StartBehind, Judge(seconds: 15));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void It_starts_at_once_if_the_standby_has_promised_nothing_beyond_flushes(bool inSync)
    {
        Record(inSync, isGated: false);

        Assert.Equal(CrashVerdict.Start, Judge(seconds: 0));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_standby_that_has_kept_running_may_be_ahead_without_any_promise(bool inSync)
    {
        Record(inSync, isGated: false);

        _home.StandbyHasReceipts = true;

        Assert.Equal(CrashVerdict.StartBehind, Judge(seconds: 0));
    }

    [Fact]
    public void A_project_with_a_gate_may_be_behind_a_silent_standby_that_has_left_sync()
    {
        Record(inSync: false, isGated: false);
        var web = new PartSpec
        {
            Name = "web",
            Command = [],
            Image = new ImageSpec("web", "sha256:1", []),
        };
        var project = _cluster.Assignment with { Spec = _cluster.Assignment.Spec with { Parts = [web] } };

        Assert.Equal(CrashVerdict.StartBehind, _home.Judge(_cluster.State, project, isStateCurrent: true, TimeSpan.Zero));

        _home.StandbyHasReceipts = false;

        Assert.False(_home.MayBeBehind);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void A_promotion_tells_the_leader_whether_the_standby_has_its_receipts(bool hasReceipts, bool isUnverified)
    {
        var promotion = new Promotion(1_000, Stream: 7, isUnverified) { HasReceipts = hasReceipts };

        Assert.Equal(promotion, Promotion.From(promotion.ToOutput()));
    }

    private CrashVerdict Judge(int seconds, bool isStateCurrent = true) =>
        _home.Judge(_cluster.State, _cluster.Assignment, isStateCurrent, TimeSpan.FromSeconds(seconds));

    private void Record(bool inSync, bool isGated) =>
        Assert.True(_cluster.TryRecord(new SyncRecord(_cluster.Record.Epoch, Stream: 7, inSync) { IsGated = isGated }));
}
