using Pryv.Internal.V1;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>Invariant 32: a replicated PostgreSQL starts by itself only with every acknowledged commit.</summary>
public sealed class DatabaseStartTests
{
    private const string Remedy = "'pryvd component switchover shop.db/0 --accept-loss'";

    private readonly ComponentRun _run = new(1, 3, drift: 0.02, isCalm: true) { StepMs = 10 };
    private readonly SimDatabase _database;

    public DatabaseStartTests() => _run.Database = _database = new SimDatabase(_run, "shop.db");

    private Assignment Primary => _run.State.Newest.Running.Assignments.PrimaryOf(new InstanceId("shop.db", 0))!;

    private List<Notice> Alerts => [.. TakeoverAlerts.Collect(_run.State.Newest, _run.NowMs)];

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void After_a_power_failure_the_primary_waits_for_its_only_follower_and_needs_no_operator(
        bool hasOldDisk,
        int promotions
    )
    {
        var follower = RestartWithoutOneFollower(replicas: 2, hasOldDisk);
        RequireBlocked();

        follower.Start();

        RequireCommits();
        Assert.Equal(promotions, _database.Promotions);
    }

    [Fact]
    public void After_a_power_failure_one_of_two_followers_is_enough()
    {
        RestartWithoutOneFollower(replicas: 3, hasOldDisk: false);

        RequireCommits();
        Assert.Equal(0, _database.Promotions);
    }

    [Theory]
    [InlineData(2, false, 0)]
    [InlineData(2, true, 0)]
    [InlineData(3, true, 1)]
    public void The_command_of_the_alert_ends_the_wait_for_a_follower_that_never_returns(
        int replicas,
        bool hasOldDisk,
        int promotions
    )
    {
        RestartWithoutOneFollower(replicas, hasOldDisk);
        RequireBlocked();

        if (hasOldDisk)
        {
            _database.AcceptLoss();
        }

        var others = AutomaticSwitchovers.OtherReplicas(_run.State.Newest, Primary);
        var job = SwitchoverJob.Create(Primary.Instance, others, to: null, acceptsLoss: true);
        _run.Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(job, [])) });

        RequireCommits();
        Assert.Equal((JobState.Done, promotions), (_run.State.Newest.Jobs.Values.Last().State, _database.Promotions));
    }

    [Fact]
    public void A_primary_whose_machine_has_kept_running_starts_without_its_follower()
    {
        Deploy(replicas: 2);
        var primary = _run.Nodes.Single(node => node.Id == Primary.Node);
        var process = primary.Alive.Single(alive => alive.Instance.Parent == Primary.Instance);

        FirstFollower().CutPower();
        primary.Crash(process.Instance, process.Run);

        RequireCommits();
    }

    private void Deploy(int replicas)
    {
        var file = $$"""
            component: shop
            parts:
              db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: {{replicas}} }
              web: { image: web, cache: true }
            """;
        ProjectDatabaseTests.Deploy(_run, file);
        _run.Advance(20_000);
    }

    private SimNode FirstFollower() =>
        _run.Nodes.Single(node => node.Id == CommitQuorum.HoldersOf(_run.State.Newest.Running, Primary)[0].Node);

    /// <returns>The machine that stays off.</returns>
    private SimNode RestartWithoutOneFollower(int replicas, bool hasOldDisk)
    {
        Deploy(replicas);
        var (resetDisk, follower) = (_database.SavePrimaryDisk(), FirstFollower());
        _run.Advance(2_000);
        _run.Nodes.ToList().ForEach(node => node.CutPower());
        _run.Advance(1_000);
        if (hasOldDisk)
        {
            resetDisk();
        }

        _run.Nodes.Where(node => node != follower).ToList().ForEach(node => node.Start());
        return follower;
    }

    private void RequireBlocked()
    {
        var acknowledged = _database.Acknowledged;
        _run.Advance(60_000);

        Assert.Equal(acknowledged, _database.Acknowledged);
        var alert = Assert.Single(Alerts);
        Assert.True(alert.IsCritical);
        Assert.Contains(Remedy, alert.Text, StringComparison.Ordinal);
    }

    private void RequireCommits()
    {
        var acknowledged = _database.Acknowledged;
        for (var waitedMs = 0; _database.Acknowledged <= acknowledged; waitedMs += 1_000)
        {
            Assert.True(waitedMs < 90_000, string.Join('\n', _run.LogLines.TakeLast(40)));
            _run.Advance(1_000);
        }

        _run.Advance(5_000);
        Assert.Empty(Alerts);
    }
}
