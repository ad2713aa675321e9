using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Simulation.Components;

/// <summary>Six projects that write continuously have started while one of three nodes was cordoned.</summary>
[Trait("Length", "Slow")]
public sealed class RebalanceTests
{
    private const string Shop = """
        component: shop
        home: standby
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }
          web: { image: web, data: { uploads: /uploads }, after: { db: healthy } }
        """;

    private static readonly InstanceId Main = new("shop", 0);
    private static readonly InstanceId Database = new("shop.db", 0);

    private readonly ComponentRun _run = new(1, 3, drift: 0.02, isCalm: true) { Writes = true, StepMs = 50 };

    public RebalanceTests()
    {
        _run.RaiseVersion();
        Operate(NodeActions.Cordon);
        for (var number = 0; number < 6; number++)
        {
            _run.Put(
                new ComponentSpec
                {
                    Name = $"p{number}",
                    Count = 1,
                    Command = ["run"],
                    Home = HomePolicy.Standby,
                }
            );
        }

        _run.Advance(20_000);
        Operate(NodeActions.Restore);
        _run.Advance(2_000);
    }

    private ClusterState State => _run.State.Newest;

    private string Projects => Loads(load => load.Projects);

    [Fact]
    public void Standbys_spread_after_ten_minutes_and_a_rebalance_then_only_swaps()
    {
        _run.SkipTime(TimeSpan.FromMinutes(8));
        _run.Advance(20_000);
        Assert.Equal("3 3 0", Loads(load => load.Copies));

        _run.SkipTime(TimeSpan.FromMinutes(2));
        Until(() => Loads(load => load.Copies) == "2 2 2");
        _run.Advance(10_000);
        Assert.All(BalancePlanner.Plan(_run.Leader!.LeaderLoop.Input!).Moves, move =>
            Assert.Equal(BalanceAction.Swap, move.Action)
        );

        Assert.Equal((JobState.Done, "2 2 2"), (Finish(Start()).State, Projects));
        Assert.Equal("nothing had to move", Finish(Start()).Message);
    }

    [Fact]
    public void A_project_and_its_primary_come_together_unless_an_operator_has_placed_both()
    {
        _run.Database = new SimDatabase(_run, Database.Component);
        ProjectDatabaseTests.Deploy(_run, Shop);
        _run.Advance(30_000);
        var switchover = SwitchoverJob.Create(
            Find(Database).Instance,
            AutomaticSwitchovers.OtherReplicas(State, Find(Database)),
            null
        );
        Finish(Put(switchover.With(NodeChoices.Begins, true)));
        var chosen = Find(Database).Node;
        Assert.NotEqual(chosen, Find(Main).Node);

        Finish(Start());
        Assert.Equal((chosen, chosen), (Find(Main).Node, Find(Database).Node));

        Finish(Put(MoveJob.Create(Main, to: null).With(NodeChoices.Begins, true)));
        Finish(Start());
        Assert.NotEqual(Find(Database).Node, Find(Main).Node);

        _run.Advance(10_000);
        Finish(Put(RebalanceJob.Create().With(RebalanceJob.IncludesMoved, true)));
        Assert.Equal(Find(Database).Node, Find(Main).Node);
    }

    [Fact]
    public void A_project_that_crashes_on_its_new_node_returns_and_ends_the_rebalance()
    {
        var (id, target) = (Start(), _run.Nodes[2]);
        Until(() =>
        {
            target.Alive.ToList().ForEach(process => target.Crash(process.Instance, process.Run));
            return !State.Jobs[id].IsOpen;
        });

        Assert.Equal((JobState.Failed, "3 3 0"), (State.Jobs[id].State, Projects));
        Assert.Contains("It is back on n", State.Jobs[id].Message, StringComparison.Ordinal);
        Assert.All(State.Running.Assignments.All, assignment => Assert.True(State.Running.IsServing(assignment)));

        // The move is not planned again, and a maintenance run remembers it when all other jobs are gone.
        var failed = (State.Jobs[id].Get(RebalanceJob.Steps)[0].Project, "n3");
        _run.Advance(10_000);
        Assert.DoesNotContain(
            failed,
            BalancePlanner.Plan(_run.Leader!.LeaderLoop.Input!).Moves.Select(move => (move.Project, move.To))
        );
        _run.Updates.OpenWindow("1h");
        Until(() => MaintenanceRuns.Last(State) is not null);
        var run = MaintenanceRuns.Last(State)!;
        Assert.Equal([failed], FailedMoves.Find(State with { Jobs = State.Jobs.Clear().Add(run.Id, run) }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_project_is_stopped_after_the_end_of_the_window_or_a_cancellation(bool windowCloses)
    {
        _run.Updates.OpenWindow("1h");
        Until(() => State.Jobs.Values.Any(job => job is { Kind: "move", Step: "copy" }));
        var id = State.Jobs.Values.Single(job => job.Kind == RebalanceJob.Name).Id;
        if (windowCloses)
        {
            _run.SkipTime(TimeSpan.FromHours(1));
        }
        else
        {
            Put(JobRules.Cancel(State, State.Jobs[id], stopNow: false)!);
        }

        Assert.Equal((JobState.Cancelled, "3 3 0"), (Finish(id).State, Projects));
        Assert.StartsWith("not moved yet: p", State.Jobs[id].Message, StringComparison.Ordinal);
        Assert.Equal(windowCloses ? JobState.Done : JobState.Failed, Finish(MaintenanceRuns.Last(State)!.Id).State);
    }

    [Theory]
    [InlineData("* * * * *", false)]
    [InlineData("0 3 29 2 *", true)]
    public void No_project_moves_during_a_scheduled_run(string schedule, bool moves)
    {
        Operate(NodeActions.Cordon);
        ProjectDatabaseTests.Deploy(
            _run,
            $$"""
            component: billing
            home: standby
            preferred_node: n3
            parts:
              web: { image: web, data: { uploads: /uploads } }
              invoices: { image: invoices, schedule: "{{schedule}}" }
            """
        );
        _run.Advance(80_000);
        Operate(NodeActions.Restore);
        _run.Advance(2_000);

        var message = Finish(Start()).Message;

        Assert.Equal(
            (moves, !moves),
            (
                Find(new InstanceId("billing", 0)).Node == _run.Nodes[2].Id,
                message.Contains("skipped billing", StringComparison.Ordinal)
            )
        );
    }

    [Fact]
    public void A_maintenance_window_ends_balanced()
    {
        _run.Updates.OpenWindow("1h");
        Until(() => MaintenanceRuns.Last(State) is { IsOpen: false });

        Assert.Contains("finished. Rebalance: moved p", MaintenanceRuns.Last(State)!.Message, StringComparison.Ordinal);
        Assert.All(MachineLoads.Score(State).Values, load => Assert.InRange(load.Projects, 1, 3));
    }

    [Fact]
    public void A_roll_ends_balanced()
    {
        var roll = RollJob.Create(["n1", "n2", "n3"], run: "", reboot: true, needsApproval: false, []);

        var ended = Finish(Put(roll.With(BalanceJobs.EndsBalanced, true)));

        Assert.Equal(JobState.Done, ended.State);
        Assert.Contains("; rebalance: moved p", ended.Message, StringComparison.Ordinal);
        Assert.All(MachineLoads.Score(State).Values, load => Assert.InRange(load.Projects, 1, 3));
    }

    [Fact]
    public void Another_leader_completes_the_rebalance()
    {
        var id = Start();
        Until(() => State.Jobs.GetValueOrDefault(id + 1) is { Step: "switch" });
        _run.HandOver(_run.Leader!);

        Assert.Equal(JobState.Done, Finish(id).State);
        Assert.All(MachineLoads.Score(State).Values, load => Assert.InRange(load.Projects, 1, 3));
    }

    private void Operate(string action) =>
        _run.Commit(
            new CommandEnvelope
            {
                OperateNode = new OperateNode { Node = "n3", Action = action },
            }
        );

    private string Loads(Func<MachineLoad, int> part) => string.Join(' ', MachineLoads.Score(State).Values.Select(part));

    private Assignment Find(InstanceId instance) => State.Running.Assignments.ServingOf(instance)!;

    private long Start() => Put(RebalanceJob.Create());

    private long Put(Job job)
    {
        var reply = _run.Commit(
            new CommandEnvelope { Cause = "test", PutJob = JobRecords.ToProto(new JobChange(job, [])) }
        ).Reply;
        Assert.Equal(("ok", ""), (reply.Code, reply.Message));
        return reply.Versions[0];
    }

    private Job Finish(long id)
    {
        Until(() => !State.Jobs[id].IsOpen);
        return State.Jobs[id];
    }

    private void Until(Func<bool> condition)
    {
        for (var waitedMs = 0; !condition(); waitedMs += _run.StepMs)
        {
            if (waitedMs > 600_000)
            {
                Assert.Fail(
                    string.Join(
                        '\n',
                        State.Jobs.Values.Select(job => $"{job.Id} {job.Kind} {job.State} {job.Step}: {job.Message}")
                    )
                );
            }

            _run.Advance(_run.StepMs);
        }
    }
}
