using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryvd.Model.Alerts;
using Pryvd.Sessions;

namespace Pryvd.Tests.Notify;

/// <summary>A period without a leader is reported by the next leader.</summary>
public sealed class LeaderOutageTests
{
    private const long NowMs = 1_000_000_000;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _clock = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_that_lived_through_the_outage_measures_it_when_it_is_elected(bool ledBefore)
    {
        var member = new LeaderAbsence(_clock);
        member.OnRoleChanged(ledBefore);
        _clock.Advance(60 * Minute);
        if (!ledBefore)
        {
            member.OnLeaderHeard();
        }

        member.OnRoleChanged(leads: false);
        _clock.Advance(5 * Minute);
        member.OnRoleChanged(leads: true);

        Assert.Equal(5, MinutesOfOutage(member));
    }

    [Theory]
    [InlineData(1, 6, 7)]
    [InlineData(30, 0, 0)]
    public void A_new_leader_knows_whether_the_quorum_was_interrupted(int electionSeconds, int ageSeconds, ulong predecessor)
    {
        var member = new LeaderAbsence(_clock);
        _clock.Advance(TimeSpan.FromSeconds(2));
        member.OnLeaderHeard(new MemberId(3));
        _clock.Advance(TimeSpan.FromSeconds(5));
        member.OnLeaderHeard(new MemberId(7));
        _clock.Advance(TimeSpan.FromSeconds(electionSeconds));
        member.OnRoleChanged(leads: true);
        _clock.Advance(Minute);
        member.OnRoleChanged(leads: true);

        Assert.Equal((TimeSpan.FromSeconds(ageSeconds), new MemberId(predecessor)), member.Election);
    }

    [Fact]
    public void A_leader_that_has_just_started_learns_of_the_outage_from_a_survivor()
    {
        var survivor = new LeaderAbsence(_clock);
        survivor.OnLeaderHeard();
        _clock.Advance(5 * Minute);
        var leader = new LeaderAbsence(_clock);
        leader.OnRoleChanged(leads: true);
        survivor.OnLeaderHeard();
        leader.OnReported(survivor.ToReport);
        _clock.Advance(Minute);

        Assert.Equal(5, MinutesOfOutage(leader));
        Assert.Equal(TimeSpan.Zero, survivor.ToReport);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_that_was_only_cut_off_causes_no_report(bool returnsDuringElection)
    {
        var leader = new LeaderAbsence(_clock);
        if (returnsDuringElection)
        {
            leader.OnLeaderHeard();
        }

        leader.OnRoleChanged(leads: true);
        _clock.Advance(returnsDuringElection ? TimeSpan.Zero : Minute);
        leader.OnReported(60 * Minute);
        _clock.Advance(Minute);

        Assert.Null(leader.FindOutage(NowMs));
    }

    [Theory]
    [InlineData(3_600, false, 60L)]
    [InlineData(3_600, true, null)]
    [InlineData(30, false, null)]
    [InlineData(-3_600, false, null)]
    public void A_leader_reports_the_time_that_it_was_off_unless_it_was_brief_or_another_node_led(
        int secondsOff,
        bool hearsLeader,
        long? minutes
    )
    {
        var member = new LeaderAbsence(_clock, beforeStartMs: NowMs - (secondsOff * 1_000L));
        if (hearsLeader)
        {
            member.OnLeaderHeard();
        }

        member.OnRoleChanged(leads: true);

        Assert.Equal(
            minutes,
            member.FindOutage(NowMs) is { } outage ? (outage.EndedMs - outage.SinceMs + 30_000) / 60_000 : null
        );
    }

    [Theory]
    [InlineData(7, 2, true)]
    [InlineData(8, 2, false)]
    [InlineData(7, 3, false)]
    public void The_second_leader_reports_a_power_failure_if_the_first_one_won_without_newer_entries(
        long candidateIndex,
        ulong winner,
        bool isReported
    )
    {
        var (self, term, last) = (new MemberId(1), new Term(2), new LogIndex(7));
        var member = new LeaderAbsence(_clock, beforeStartMs: NowMs - 3_600_000);
        var position = new LogPosition { Index = new LogIndex(candidateIndex) };
        member.OnMessage(new Message.Vote(new MemberId(2), self, term, position, Transfer: false), last);
        member.OnMessage(new Message.Append(new MemberId(winner), self, term, position, last, []), last);
        member.OnLeaderHeard();

        member.OnRoleChanged(leads: true);

        Assert.Equal(isReported, member.FindOutage(NowMs) is { IncludesRestart: true });
    }

    [Fact]
    public void The_time_before_the_start_is_not_reported_again_at_a_later_election()
    {
        var member = new LeaderAbsence(_clock, beforeStartMs: NowMs - 3_600_000);
        member.OnRoleChanged(leads: true);
        Assert.True(member.FindOutage(NowMs)?.IncludesRestart);

        _clock.Advance(TimeSpan.FromMinutes(1));
        member.OnRoleChanged(leads: false);
        member.OnRoleChanged(leads: true);
        Assert.Null(member.FindOutage(NowMs));
    }

    [Fact]
    public void Each_outage_is_recorded_and_sent_once_although_the_leader_changes()
    {
        var rig = new AlertRig(AlertSituations.StateOf(null));
        for (var count = 1; count <= 2; count++)
        {
            rig.SkipWithoutLeader(5 * Minute);
            rig.Run(Minute / 2);
            rig.ChangeLeader();
            rig.Run(5 * Minute);
            rig.ChangeLeader();
            rig.Run(5 * Minute);

            Assert.Equal((count, count, count), (rig.Sent.Count, rig.Unseen.Count(), (int)rig.Writes));
            Assert.Equal(AlertSeverity.Critical, rig.Sent[^1].Severity);
            Assert.Contains("Resolved: The cluster had no leader from ", rig.Sent[^1].Title, StringComparison.Ordinal);
            Assert.Contains("after 5 min", rig.Sent[^1].Text, StringComparison.Ordinal);
        }

        Assert.Empty(rig.Active);
        Assert.Equal(2, rig.Acknowledge("no_leader"));
    }

    private static long? MinutesOfOutage(LeaderAbsence leader) =>
        leader.FindOutage(NowMs) is { } outage ? (outage.EndedMs - outage.SinceMs) / 60_000 : null;
}
