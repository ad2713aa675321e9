using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>A project that writes continuously goes to its standby and its follower, and is back however the drill ends.</summary>
public sealed class DrillTests
{
    private const string Project = """
        component: shop
        home: standby
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }
          web: { image: web, data: { uploads: /uploads }, after: { db: healthy } }
        """;

    private static readonly InstanceId Main = new("shop", 0);
    private static readonly InstanceId Database = new("shop.db", 0);
    private static readonly InstanceId Other = new("other", 0);

    private readonly ComponentRun _run = new(1, 3, drift: 0.02, isCalm: true) { Writes = true, StepMs = 10 };
    private readonly List<NodeId> _homes;
    private long _id;

    public DrillTests()
    {
        _run.Database = new SimDatabase(_run, Database.Component);
        ProjectDatabaseTests.Deploy(_run, Project);
        _run.Put(
            new ComponentSpec
            {
                Name = Other.Component,
                Count = 1,
                Command = ["run"],
                Home = HomePolicy.Wait,
            }
        );
        _run.Advance(30_000);
        _homes = Places;
    }

    public static TheoryData<int> Moments => [.. Enumerable.Range(0, 8)];

    private ClusterState State => _run.State.Newest;

    private Job Drill => State.Jobs[_id];

    private List<NodeId> Places => [Find(Main).Node, Find(Database).Node, Find(Other).Node];

    [Fact]
    public void The_project_serves_from_its_standby_and_returns_while_others_keep_running()
    {
        var (standby, otherRun) = (Find(Main).Standby, Find(Other).Generation);

        Start("shop");
        Until(() => Drill.Step == "hand-back");
        Assert.Equal(standby, Find(Main).Node);
        Assert.NotEqual(_homes[1], Find(Database).Node);

        RequireReturn(JobState.Done);
        Assert.Equal((2, otherRun), (_run.Database!.Promotions, Find(Other).Generation));
        Assert.All(["downtime_ms", "return_downtime_ms"], key => Assert.Contains(key, Drill.Values.Keys));
    }

    [Fact]
    public void A_project_that_crashes_on_its_standby_fails_the_drill_and_returns()
    {
        var standby = _run.Nodes.Single(node => node.Id == Find(Main).Standby);

        Start("shop");
        Until(() =>
        {
            Crash(Main, standby);
            return !Drill.IsOpen;
        });

        RequireReturn(JobState.Failed);
        Assert.StartsWith($"shop did not become healthy on n{standby.Number}: ", Drill.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_project_that_fails_its_checks_on_its_standby_returns_at_once()
    {
        var wiki = new InstanceId("wiki", 0);
        _run.Put(
            new ComponentSpec
            {
                Name = wiki.Component,
                Count = 1,
                Command = ["run"],
                Home = HomePolicy.Standby,
                Checks = [new CheckSpec("check", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 1, 1, 0)],
                Restart = RestartPolicy.Default with { Unhealthy = false },
            }
        );
        _run.Advance(30_000);
        var (home, standby) = (Find(wiki).Node, _run.Nodes.Single(node => node.Id == Find(wiki).Standby));
        standby.FailsChecks = true;

        Start("wiki");
        Until(() => State.Running.StatusOf(Find(wiki))?.State == InstanceState.Unhealthy);
        _run.Advance(10_000);

        Assert.True(Find(wiki).Node == home && State.Running.IsServing(Find(wiki)), Describe());
        RequireReturn(JobState.Failed);
        Assert.StartsWith($"wiki/0 did not become healthy on n{standby.Number}: ", Drill.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Data_that_was_frozen_for_a_failed_handover_is_thawed_after_the_return()
    {
        var wiki = new InstanceId("wiki", 0);
        var hooks = new SortedDictionary<string, HookSpec>
        {
            [HookNames.Freeze] = new(["freeze"], 1_000),
            [HookNames.Thaw] = new(["thaw"], 1_000),
        };
        _run.Put(
            new ComponentSpec
            {
                Name = wiki.Component,
                Count = 1,
                Command = ["run"],
                Home = HomePolicy.Standby,
                Hooks = hooks,
            }
        );
        _run.Advance(30_000);
        var (home, standby) = (Find(wiki).Node, _run.Nodes.Single(node => node.Id == Find(wiki).Standby));

        Start("wiki");
        Until(() =>
        {
            Crash(wiki, standby);
            return !Drill.IsOpen || State.Jobs.Values.Last().Work?.Arguments.Hook == HookNames.Thaw;
        });

        Assert.Equal((home, HookNames.Thaw), (Find(wiki).Node, State.Jobs.Values.Last().Work?.Arguments.Hook));
    }

    [Theory]
    [MemberData(nameof(Moments))]
    [Trait("Length", "Slow")]
    public void A_cancelled_drill_hands_back(int moment)
    {
        StartAndReach(moment);

        Put(JobRules.Cancel(State, Drill, stopNow: false)!);

        RequireReturn(JobState.Cancelled);
    }

    [Theory]
    [MemberData(nameof(Moments))]
    [Trait("Length", "Slow")]
    public void Another_leader_completes_the_drill(int moment)
    {
        StartAndReach(moment);

        var leader = _run.Leader!;
        leader.CutPower();
        _run.Scheduler.After(moment % 2 == 0 ? 1_000 : 20_000, leader.Start);

        RequireReturn(JobState.Done, JobState.Failed);
    }

    [Fact]
    public void A_drill_is_refused_without_a_working_standby_and_leaves_no_result()
    {
        Start("other");
        Until(() => !Drill.IsOpen);
        Assert.Contains("neither a standby nor replicas", Drill.Message, StringComparison.Ordinal);

        _run.Nodes.Single(node => node.Id == Find(Main).Standby).KillDaemon();
        _run.Advance(4_000);
        Start("shop/0");
        Until(() => !Drill.IsOpen);
        Assert.Contains("the standby of shop is not in sync", Drill.Message, StringComparison.Ordinal);
        Assert.Empty(Drills.LastResults(State));
    }

    [Fact]
    public void The_last_result_outlives_later_jobs()
    {
        Start("shop/db");
        RequireReturn(JobState.Done);
        var passed = Drill;

        for (var count = 0; count < Limits.Jobs + 5; count++)
        {
            Put(DrillJob.Create("shop", "shop") with { State = JobState.Failed });
        }

        Assert.Equal([passed], Drills.LastResults(State));
        Assert.Equal(Limits.Jobs + 2, State.Jobs.Count);
    }

    private static void Crash(InstanceId instance, SimNode node)
    {
        foreach (var process in node.Alive.Where(process => process.Instance.Parent == instance).ToList())
        {
            node.Crash(process.Instance, process.Run);
        }
    }

    /// <summary>The moments are the start and the last step of each of the drill's four jobs.</summary>
    private void StartAndReach(int moment)
    {
        Start("shop");
        Until(() => State.Jobs.GetValueOrDefault(_id + 1 + (moment / 2)) is { } job && (moment % 2 == 0 || job.Step == "start"));
    }

    private void Start(string name) => _id = Put(DrillJob.Create(name.Split('/')[0], name));

    private long Put(Job job)
    {
        var reply = _run.Commit(
            new CommandEnvelope { Cause = "test", PutJob = JobRecords.ToProto(new JobChange(job, [])) }
        ).Reply;
        Assert.Equal(("ok", ""), (reply.Code, reply.Message));
        return reply.Versions[0];
    }

    private Assignment Find(InstanceId instance) => State.Running.Assignments.ServingOf(instance)!;

    private void RequireReturn(params JobState[] outcomes)
    {
        Until(() => !Drill.IsOpen);
        Assert.True(outcomes.Contains(Drill.State) && _homes.SequenceEqual(Places), Describe());
        Assert.True(State.Running.IsServing(Find(Main)) && State.Running.IsServing(Find(Database)), Describe());
    }

    private void Until(Func<bool> condition)
    {
        for (var waitedMs = 0; !condition(); waitedMs += 10)
        {
            if (waitedMs > 600_000)
            {
                Assert.Fail(Describe());
            }

            _run.Advance(10);
        }
    }

    private string Describe() =>
        string.Join('\n', State.Jobs.Values.Select(job => $"{job.Id} {job.Kind} {job.State} {job.Step}: {job.Message}"));
}
