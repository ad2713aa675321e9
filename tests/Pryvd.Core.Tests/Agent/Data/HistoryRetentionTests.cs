using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Agent.Data;

/// <summary>History reaches back as far as promised, has a bound, and gives way.</summary>
public sealed class HistoryRetentionTests
{
    private const long Minute = 60_000;
    private const long Hour = 60 * Minute;
    private const long Start = 1_800_000_123_456;

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(2).WithLatestVersion();

    public HistoryRetentionTests()
    {
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("db")));
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "db", 0, "n1")));
    }

    [Theory]
    [InlineData(1_000, Hour / 6)]
    [InlineData(20_000, 3 * Hour)]
    [InlineData(Minute, 27 * Hour)]
    [InlineData(7 * Minute, 50 * Hour)]
    [Trait("Length", "Slow")]
    public void Recent_rounds_and_one_per_hour_are_kept_but_not_beyond_their_listed_expiry(long interval, long span)
    {
        var history = new List<DataCopy>();
        var (now, promised) = (Start, new Dictionary<long, long>());
        for (; now <= Start + span; now += interval)
        {
            history.Add(Snapshot(now));
            promised[now] = CopyPolicy.WithHistoryExpiry(history, _records.State)[^1].ExpiresMs!.Value;
            history = [.. history.Except(Deleted(history, now))];
            Assert.All(history, copy => Assert.True(promised[copy.TimeMs] >= now));
        }

        now -= interval;
        Assert.InRange(history.Count, 1, 120 + 61 + 25);
        for (var wanted = Math.Max(Start, now - (23 * Hour)); wanted <= now; wanted += Minute / 2)
        {
            var age = wanted - history.Last(copy => copy.TimeMs <= wanted).TimeMs;
            Assert.InRange(age, 0, now - wanted <= Hour ? Math.Max(interval, Minute) : Hour + interval);
        }
    }

    [Fact]
    public void The_oldest_snapshots_give_way_when_the_disk_is_short()
    {
        List<DataCopy> history = [Snapshot(Start + Minute), Snapshot(Start), Snapshot(Start + (2 * Minute))];

        Assert.Empty(Deleted(history, Start + (3 * Minute)));
        Assert.Equal([Snapshot(Start)], Deleted(history, Start + (3 * Minute), isDiskShort: true));
    }

    [Fact]
    public void The_newest_snapshot_stays_while_the_instance_has_lost_its_data()
    {
        List<DataCopy> history = [Snapshot(Start), Snapshot(Start + Minute)];
        Assert.Equal(history, Deleted(history, Start + (100 * Hour)));

        Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("db", 0), "data_lost"));

        Assert.Equal([history[0]], Deleted(history, Start + (100 * Hour), isDiskShort: true));
    }

    [Fact]
    public void Nothing_is_deleted_while_a_restore_runs_or_right_after_the_clock_jumped()
    {
        List<DataCopy> history = [Snapshot(Start), Snapshot(Start + Minute)];
        var later = Start + (100 * Hour);
        Assert.Empty(CopyPolicy.PlanRetention(history, _records.State, later, runningSinceMs: later - Minute));

        var job = RestoreJob.Create([new InstanceId("db", 0)], new CopySource(new("id2"), "0a"), isTest: false);
        Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(job, []))));

        Assert.Empty(Deleted(history, later, isDiskShort: true));
    }

    [Fact]
    public void History_outside_the_place_where_the_data_must_stay_is_deleted_at_once()
    {
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("db") with { StaysIn = "node" }));

        Assert.Single(Deleted([Snapshot(Start)], Start));
    }

    [Fact]
    public void The_oldest_and_the_two_newest_copies_of_shrunk_data_are_kept_until_space_is_short()
    {
        var copies = Enumerable
            .Range(0, 5)
            .Select(number =>
                Snapshot(Start + (number * Hour)) with
                {
                    Role = CopyRole.Retired,
                    Reason = CopyReason.Shrunk,
                    ExpiresMs = Start + (48 * Hour),
                }
            )
            .ToList();

        Assert.Equal(copies[1..3], Deleted(copies, copies[^1].TimeMs));
        Assert.Equal([copies[^1]], copies.Except(Deleted(copies, copies[^1].TimeMs, isDiskShort: true)));
    }

    [Fact]
    public void A_diverged_point_stays_for_a_week_and_gives_way_last()
    {
        List<DataCopy> history = [Snapshot(Start) with { Reason = CopyReason.Diverged }, Snapshot(Start + Minute)];

        Assert.Equal([history[1]], Deleted(history, Start + Hour, isDiskShort: true));
        Assert.Equal([history[1]], Deleted(history, Start + (167 * Hour)));
        Assert.Contains(history[0], Deleted(history, Start + (169 * Hour)));
    }

    [Theory]
    [InlineData("db", 1)]
    [InlineData("log", 0)]
    public void Only_an_instance_that_has_grown_gives_up_its_history(string grown, int expected)
    {
        List<DataCopy> history = [Snapshot(Start), Snapshot(Start + Minute)];

        var decisions = CopyPolicy.PlanRetention(history, _records.State, Start + Minute, 0, true, [new InstanceId(grown, 0)]);

        Assert.Equal(expected, decisions.Count);
    }

    private static DataCopy Snapshot(long timeMs) =>
        new()
        {
            Node = new NodeId("id2"),
            Folder = $"db/0{CopyPolicy.HistorySuffix}{timeMs}",
            Role = CopyRole.History,
            Instance = new InstanceId("db", 0),
            HasMarker = true,
            TimeMs = timeMs,
        };

    private List<DataCopy> Deleted(List<DataCopy> history, long nowMs, bool isDiskShort = false) =>
        [.. CopyPolicy.PlanRetention(history, _records.State, nowMs, isDiskShort: isDiskShort).Select(decision => decision.Copy)];

    private void Apply(Pryv.Internal.V1.CommandEnvelope envelope)
    {
        envelope.Version = FeatureVersions.DataHistory;
        var reply = _records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok && reply.Refused.Count == 0, $"{reply}");
    }
}
