using FsCheck;
using FsCheck.Fluent;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Health;

/// <summary>H4, invariant 7: tests the leader's lease table.</summary>
public sealed class LeaseTableTests
{
    private static readonly HealthTiming Timing = HealthTiming.From(TimeSpan.FromSeconds(5));
    private static readonly InstanceId Core = new("core", 0);
    private static readonly NodeReport Report = new()
    {
        Node = new NodeId("id-n1"),
        Run = "a",
        Sequence = 5,
        Capacity = default,
        Score = 100,
        Applied = 0,
        Claims = [new Claim(Core, 7)],
    };

    [Fact]
    public void No_lease_counts_as_expired_while_one_granted_by_a_previous_leader_may_be_valid()
    {
        var leases = LeaseTable.Create(Seconds(100));

        Assert.False(leases.HasExpired(Core, Timing, TimeSpan.Zero, Seconds(104.8)));
        Assert.True(leases.HasExpired(Core, Timing, TimeSpan.Zero, Seconds(104.9)));
        Assert.False(leases.HasExpired(Core, Timing, Seconds(60), Seconds(170)));
    }

    [Fact]
    public void A_lowered_dead_timeout_shortens_new_leases_and_report_intervals_but_not_the_wait_for_older_leases()
    {
        var lowered = HealthTiming.From(Seconds(1), previous: Seconds(5));

        Assert.Equal((Seconds(0.2), Seconds(0.8)), (lowered.ReportInterval, lowered.LeaseTtl));
        Assert.Equal((Timing.Suspect, Timing.Unreachable, Timing.Dead), (lowered.Suspect, lowered.Unreachable, lowered.Dead));
        Assert.False(LeaseTable.Create(Seconds(100)).HasExpired(Core, lowered, TimeSpan.Zero, Seconds(104.8)));
        Assert.Equal(Seconds(9), HealthTiming.From(Seconds(9), previous: Seconds(5)).Dead);
    }

    [Fact]
    public void A_lease_expires_only_after_it_has_expired_on_the_slowest_holder() =>
        Prop.ForAll(Gen.Choose(0, 200).ToArbitrary(), Gen.Choose(0, 200).ToArbitrary(), (leaderDrift, holderDrift) =>
            {
                // Each clock drifts by up to 10 % in either direction. The report arrives instantly, which is the worst case.
                var (leader, holder) = (0.9 + (leaderDrift * 0.001), 0.9 + (holderDrift * 0.001));
                var leases = LeaseTable.Create(TimeSpan.Zero).Grant(Report.Claims[0], Report, TimeSpan.Zero, Timing.LeaseTtl);
                var realEnd = Timing.LeaseTtl / holder;
                return !leases.HasExpired(Core, Timing, TimeSpan.Zero, (realEnd * leader) - TimeSpan.FromMilliseconds(1))
                    && leases.Find(Core)!.Until <= Timing.Dead;
            })
            .Check(Config.QuickThrowOnFailure.WithMaxTest(1000));

    [Fact]
    public void No_grant_makes_a_lease_shorter()
    {
        var leases = LeaseTable
            .Create(TimeSpan.Zero)
            .Grant(Report.Claims[0], Report, TimeSpan.Zero, Seconds(64))
            .Grant(Report.Claims[0], Report with { Run = "b", Sequence = 1 }, Seconds(5), Timing.LeaseTtl);

        Assert.False(leases.HasExpired(Core, Timing, TimeSpan.Zero, Seconds(70)));
    }

    [Fact]
    public void Only_a_later_report_of_the_same_run_that_has_applied_the_stop_releases_a_lease_early()
    {
        var (assignments, changed) = Stopped(wanted: false);
        var leases = LeaseTable.Create(TimeSpan.Zero).Grant(Report.Claims[0], Report, Seconds(20), Timing.LeaseTtl);
        var unclaimed = Report with { Claims = [], Sequence = 6, Applied = changed };

        Assert.Equal(0, leases.Release(unclaimed, assignments).Count);
        Assert.Equal(1, leases.Release(unclaimed with { Sequence = 5 }, assignments).Count);
        Assert.Equal(1, leases.Release(unclaimed with { Run = "b" }, assignments).Count);
        Assert.Equal(1, leases.Release(unclaimed with { Applied = changed - 1 }, assignments).Count);
        Assert.Equal(1, leases.Release(unclaimed with { Claims = Report.Claims }, assignments).Count);
        Assert.Equal(1, leases.Release(unclaimed, Stopped(wanted: true).Assignments).Count);
        Assert.Equal(
            0,
            leases.Release(unclaimed with { MachineEnds = true, Applied = 0 }, Stopped(wanted: true).Assignments).Count
        );
        Assert.Equal(
            1,
            leases.Release(unclaimed with { MachineEnds = true, Claims = Report.Claims }, Stopped(wanted: true).Assignments).Count
        );
    }

    [Fact]
    public void Grants_to_changing_holders_match_a_plain_dictionary_and_leave_earlier_tables_unchanged()
    {
        var random = new Random(1);
        var instances = Enumerable.Range(0, 8).Select(ordinal => Core with { Ordinal = ordinal }).ToArray();
        var (table, ends) = (LeaseTable.Create(TimeSpan.Zero), new Dictionary<InstanceId, TimeSpan>());
        var history = new List<(LeaseTable Table, Dictionary<InstanceId, TimeSpan> Ends)>();
        for (var second = 0; second < 2_000; second++)
        {
            var (now, ttl) = (Seconds(second), Seconds(random.Next(1, 8)));
            var claimed = random.GetItems(instances, random.Next(5));
            var report = Report with { Node = new NodeId($"id-n{random.Next(3)}") };
            table = table.Prune(now).Grant(claimed.Select(instance => (new Claim(instance, 1), ttl)), report, now);
            ends = ends.Where(end => end.Value > now).ToDictionary();
            foreach (
                var instance in claimed.Where(instance => ends.GetValueOrDefault(instance) < now + HealthTiming.WaitFor(ttl))
            )
            {
                ends[instance] = now + HealthTiming.WaitFor(ttl);
            }

            history.Add((table, ends));
        }

        Assert.All(history, step =>
        {
            Assert.Equal(instances.Select(instance => step.Ends.GetValueOrDefault(instance)), instances.Select(step.Table.EndOf));
            Assert.Equal(step.Ends.Count, step.Table.Count);
            Assert.Equal(step.Ends.Values.Min(end => (TimeSpan?)end), step.Table.FindFirstEnd());
        });
    }

    private static (AssignmentTable Assignments, long Changed) Stopped(bool wanted)
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(1, 1));
        world.PutComponent(TestSpec.Create("core", 1));
        world.Apply(Planner.Plan(world.Input));
        var assignment = Assert.Single(world.State.Running.Assignments.All);
        return (AssignmentTable.Empty.Put(assignment with { Wanted = wanted }), assignment.Changed.Value);
    }

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);
}
