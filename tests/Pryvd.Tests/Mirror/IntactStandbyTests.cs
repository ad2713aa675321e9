using System.Text;
using Pryvd.Alerts;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Wire;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Pryvd.Operations;

namespace Pryvd.Tests.Mirror;

/// <summary>With default settings, a standby that is behind takes over by itself exactly if nothing was confirmed without it.</summary>
public sealed class IntactStandbyTests
{
    private const long FirstStream = 7;
    private const long StallMs = 2_000;

    private readonly MirroredCluster _cluster = new();
    private FlowControl _sender = new(FirstStream);
    private long _nowMs;

    public IntactStandbyTests()
    {
        Exchange();
        _sender.OnAcknowledged(new Acknowledgement(0, 0, ReceiverPhase.Ready), _nowMs);
        Exchange();
        Assert.True(_cluster.Record.InSync);
    }

    [Fact]
    public void A_stall_without_a_confirmed_write_needs_no_person()
    {
        Stall();

        Assert.False(_cluster.Record.InSync);
        Assert.True(TakesOver());
    }

    [Fact]
    public void New_senders_that_confirm_nothing_need_no_person()
    {
        foreach (var stream in new[] { 9, 11 })
        {
            _sender = new FlowControl(stream);
            Exchange();
            _sender.OnAcknowledged(new Acknowledgement(0, 0, ReceiverPhase.CatchingUp), _nowMs);
            Exchange();
        }

        var sync = _cluster.Assignment.History.Sync;
        Assert.Equal((11L, false), (sync.Stream, sync.InSync));
        Assert.True(new Promotion(1, FirstStream).IsLossless(sync));
        Assert.True(new Promotion(1, Stream: 11).IsLossless(sync));
        Assert.True(new Promotion(1, Stream: 5).Disproves(sync));
        Assert.True(TakesOver());
    }

    [Theory]
    [InlineData(nameof(WaitFor.Flush))]
    [InlineData(nameof(WaitFor.Receipt))]
    [InlineData(nameof(WaitFor.Progress))]
    [InlineData(nameof(WaitFor.Space))]
    public void A_write_is_confirmed_alone_only_after_the_cluster_has_ruled_out_a_takeover(string name)
    {
        var condition = Enum.Parse<WaitFor>(name);
        Stall();
        _sender.OnAppended(2, _nowMs);
        Assert.False(_sender.TryConfirm(condition, 2, _nowMs));

        Exchange(isCallWaiting: true);

        Assert.True(_sender.TryConfirm(condition, 2, _nowMs));
        Assert.False(TakesOver());
    }

    [Fact]
    public void A_later_sender_does_not_make_up_for_writes_that_were_confirmed_alone()
    {
        Stall();
        Exchange(isCallWaiting: true);

        Assert.True(_cluster.TryRecord(_cluster.Record with { Stream = 9, IsIntact = true }));

        Assert.False(TakesOver());
    }

    [Theory]
    [InlineData("standby", "n3")]
    [InlineData(JobDecision.Replace, "")]
    public void Another_standby_or_other_data_needs_a_person(string action, string node)
    {
        Stall();
        _cluster.Decide(action, node);

        Assert.False(_cluster.Assignment.History.Sync.HasAllWrites);
    }

    [Fact]
    public void A_standby_without_a_mirror_needs_a_person()
    {
        Assert.True(_cluster.TryRecord(_cluster.Record with { Stream = 0, InSync = false }));

        Assert.False(TakesOver());
    }

    [Fact]
    public void A_file_that_was_set_aside_blocks_no_takeover_and_is_reported()
    {
        var promotion = Promotion.From(new Promotion(1) { SetAsideStream = FirstStream }.ToOutput());

        Assert.False(promotion.Disproves(_cluster.Assignment.History.Sync));
        Assert.False(promotion.IsLossless(_cluster.Assignment.History.Sync));
    }

    [Fact]
    public void A_critical_alert_gives_the_command_and_its_cost()
    {
        Stall();
        Exchange(isCallWaiting: true);
        _cluster.KillHome();

        var alert = Assert.Single(InstanceAlerts.Collect(_cluster.State, _cluster.State.TimeMs));

        Assert.Equal((AlertCode.NodeDeadWithInstances, "pryvd failover db/0"), (alert.Code, alert.Command));
        Assert.Contains("loses the writes that it has missed since", alert.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_stored_row_keeps_the_record()
    {
        Stall();
        var written = _cluster.Assignment;

        var read = AssignmentRow.Read("db/0", Encoding.UTF8.GetString(AssignmentRow.Write(written)), (_, _) => written.Spec);

        Assert.Equal(written.History, read.History);
    }

    /// <summary>The standby goes away, and a single write returns before the sender can know that.</summary>
    private void Stall()
    {
        _sender.OnDisconnected();
        _sender.OnAppended(1, _nowMs);
        _nowMs += StallMs;
        Exchange();
    }

    private void Exchange(bool isCallWaiting = false)
    {
        _sender.Record = _cluster.Record;
        if (_sender.NextRequest(_nowMs, isCallWaiting) is { } request)
        {
            Assert.True(_cluster.TryRecord(request));
            _sender.Record = _cluster.Record;
        }
    }

    private bool TakesOver()
    {
        _cluster.KillHome();
        var silence = TimeSpan.FromMinutes(10);
        var copy = new StandbyCopy(_cluster.State.TimeMs, 0, "") { Term = _cluster.Assignment.History.StandbyTerm };
        return AutomaticFailovers.Due(_cluster.State, _ => silence, _ => copy, copy.SnapshotTimeMs).Any();
    }
}
