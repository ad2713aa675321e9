using System.Text;
using Pryvd.Commands;
using Pryvd.Mirror.Control;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Pryvd.Operations;

namespace Pryvd.Tests.Mirror;

public sealed class MirroredFailoverTests
{
    private const long Stream = 7;

    private readonly MirroredCluster _cluster = new();

    public MirroredFailoverTests()
    {
        Record(inSync: false);
        Record(inSync: true);
    }

    private StandbyCopy Copy => new(_cluster.State.TimeMs, 0, "") { Term = _cluster.Assignment.History.StandbyTerm };

    private StepInput Input =>
        new()
        {
            State = _cluster.State,
            NowMs = _cluster.State.TimeMs,
            StandbyOf = _ => Copy,
            IsFenced = _ => true,
        };

    [Theory]
    [InlineData(true, 0, 5)]
    [InlineData(true, 86_400, 5)]
    [InlineData(false, 0, 120)]
    public void Only_a_standby_that_is_in_sync_takes_over_at_once(bool inSync, int ageSeconds, int expectedSeconds)
    {
        AcceptLoss();
        Record(inSync);
        _cluster.KillHome();

        Assert.Equal(expectedSeconds, Enumerable.Range(5, 200).First(IsDue));

        bool IsDue(int seconds) =>
            AutomaticFailovers
                .Due(
                    _cluster.State,
                    _ => TimeSpan.FromSeconds(seconds),
                    _ => Copy,
                    Copy.SnapshotTimeMs + ((ageSeconds + seconds) * 1_000L)
                )
                .Any();
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 120)]
    public void Lost_data_is_replaced_at_once_only_by_a_standby_that_is_in_sync(bool inSync, int expectedSeconds)
    {
        AcceptLoss();
        Record(inSync);
        _cluster.LoseData();

        Assert.Equal(expectedSeconds, Enumerable.Range(0, 200).First(IsDue));

        bool IsDue(int seconds) =>
            AutomaticFailovers
                .Due(_cluster.State, _ => TimeSpan.Zero, _ => Copy, _cluster.State.TimeMs + (seconds * 1_000L))
                .Any();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_standby_that_is_in_sync_replaces_a_machine_that_may_have_shut_down(bool inSync)
    {
        AcceptLoss();
        Record(inSync);
        _cluster.KillHome(mayHaveShutDown: true);

        var stored = NodeRow.Write(_cluster.State.Nodes.FindActive("n1")!);
        Assert.True(NodeRow.Read("id1", Encoding.UTF8.GetString(stored)).MayHaveShutDown);
        Assert.Equal(inSync, IsDue());

        _cluster.ReviveHome();
        _cluster.KillHome();
        Assert.True(IsDue());

        bool IsDue() =>
            AutomaticFailovers.Due(_cluster.State, _ => TimeSpan.FromMinutes(10), _ => Copy, Copy.SnapshotTimeMs).Any();
    }

    [Fact]
    public void A_failover_without_a_delay_ends_if_the_standby_falls_behind()
    {
        _cluster.KillHome();
        var job = JobRules.Start(AutomaticFailovers.CreateJob(_cluster.Assignment), Input).Job;
        Record(inSync: false);

        var change = JobRules.Next(job, Input)!;

        Assert.NotEqual(JobState.Running, change.Job.State);
        Assert.Empty(change.Instances);
    }

    [Theory]
    [InlineData(null, true, 60_000, true)]
    [InlineData(null, false, 0, false)]
    [InlineData(0, true, 60_000, true)]
    [InlineData(0, false, 0, false)]
    [InlineData(5_000, false, 5_000, true)]
    [InlineData(5_000, false, 5_001, false)]
    public void A_standby_takes_over_by_itself_only_within_the_allowed_loss(int? maxLossMs, bool inSync, int lagMs, bool isDue)
    {
        const int silenceMs = 600_000;
        _cluster.Put(_cluster.Assignment.Spec with { StandbyMaxLossMs = maxLossMs });
        Record(inSync);
        _cluster.KillHome();

        var nowMs = Copy.SnapshotTimeMs + lagMs + silenceMs;
        Assert.Equal(
            isDue,
            AutomaticFailovers.Due(_cluster.State, _ => TimeSpan.FromMilliseconds(silenceMs), _ => Copy, nowMs).Any()
        );
    }

    [Theory]
    [InlineData(10L, "5 7", true)]
    [InlineData(11L, "5", false)]
    [InlineData(null, "5 7 unverified", true)]
    public void A_promotion_claims_only_what_another_machine_confirms(long? known, string text, bool isLossless)
    {
        var promotion = Promotion.Check(timeMs: 5, Stream, position: 10, known);

        Assert.Equal(
            (text, promotion),
            (WorkText.Write(promotion.ToOutput()), Promotion.From(WorkText.ReadOutput(JobWork.Take, text)))
        );
        Assert.Equal(isLossless, promotion.IsLossless(_cluster.Assignment.History.Sync));
    }

    [Fact]
    public void A_long_gap_and_repeated_dropouts_count_as_unprotected()
    {
        var (time, epoch, seconds) = (new UnprotectedTime(), 0, 0);
        Observe(inSync: true, after: 0);
        Observe(inSync: false, after: 59);
        Assert.False(time.IsTooLong);
        Observe(inSync: false, after: 1);
        Assert.True(time.IsTooLong);

        for (var returns = 0; returns < 5; returns++)
        {
            Assert.False(time.KeepsDroppingOut);
            Observe(inSync: true, after: 10);
        }

        Assert.Equal((true, 0, 60), (time.KeepsDroppingOut, time.Current.TotalSeconds, time.Total.TotalSeconds));
        time.Observe(new(epoch, Stream, InSync: true), TimeSpan.FromSeconds(seconds) + UnprotectedTime.DropoutPeriod);
        Assert.False(time.KeepsDroppingOut);

        void Observe(bool inSync, int after) =>
            time.Observe(new(++epoch, Stream, inSync), TimeSpan.FromSeconds(seconds += after));
    }

    [Fact]
    public void The_record_does_not_change_while_the_standby_is_promoted()
    {
        var work = new JobWork { Node = _cluster.Assignment.Standby!.Value, Action = JobWork.Take };
        var job = AutomaticFailovers.CreateJob(_cluster.Assignment) with { Id = 1, Work = work };
        var command = _cluster.CommandFor(_cluster.Record with { InSync = false });

        Assert.Null(StandbySyncCommand.FindConflict(_cluster.State, command));
        Assert.NotNull(StandbySyncCommand.FindConflict(_cluster.State with { Jobs = _cluster.State.Jobs.Add(1, job) }, command));
    }

    [Theory]
    [InlineData("standby", "n3")]
    [InlineData("standby", "")]
    [InlineData(JobDecision.Replace, "")]
    public void Another_standby_or_other_data_ends_the_sync_and_voids_earlier_requests(string action, string node)
    {
        var request = _cluster.Record;
        _cluster.Decide(action, node);

        Assert.False(_cluster.TryRecord(request));
        Assert.False(_cluster.Record.InSync);
    }

    [Fact]
    public void Only_the_node_of_the_instance_changes_the_record() =>
        Assert.False(_cluster.TryRecord(_cluster.Record, node: "id2"));

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void The_stored_row_tells_a_standby_in_sync_from_a_follower_in_sync(bool standby, bool follower)
    {
        Record(standby);
        var written = _cluster.Assignment with { InSync = follower };

        var read = AssignmentRow.Read("db/0", Encoding.UTF8.GetString(AssignmentRow.Write(written)), (_, _) => written.Spec);

        Assert.Equal((written.History, follower), (read.History, read.InSync));
    }

    private void AcceptLoss() => _cluster.Put(_cluster.Assignment.Spec with { StandbyMaxLossMs = 3_600_000 });

    private void Record(bool inSync) => Assert.True(_cluster.TryRecord(new SyncRecord(_cluster.Record.Epoch, Stream, inSync)));
}
