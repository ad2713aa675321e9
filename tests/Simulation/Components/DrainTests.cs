using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>R9, R12: a drain or a roll never takes a service down, and hides no dead machine.</summary>
public sealed class DrainTests
{
    private static readonly ComponentSpec Web = new()
    {
        Name = "web",
        Count = 3,
        Command = ["run", "${var.url}"],
        Home = HomePolicy.Anywhere,
    };

    private readonly ComponentRun _run = new(seed: 1, nodes: 3, drift: 0.02, isCalm: true) { StepMs = 10, Writes = true };

    public DrainTests() => _run.RaiseVersion();

    private ClusterState State => _run.State.Newest;

    private Job Job => State.Jobs.Values.First(job => job.Kind is "drain" or "roll");

    [Theory]
    [InlineData(HomePolicy.Anywhere)]
    [InlineData(HomePolicy.Move)]
    public void A_drain_stops_no_instance_whose_variable_is_set_only_on_the_drained_node(HomePolicy home)
    {
        SetUrl("node/n2");
        RunOnSecondNode(Web with { Home = home });
        var starts = _run.Starts;

        Start(DrainJob.Create(State.Nodes.Find("n2")!));
        Until(() => !Job.IsOpen);

        Assert.Equal((JobState.Failed, starts, 3), (Job.State, _run.Starts, _run.Nodes[1].Alive.Count()));
        Assert.Contains("url", Job.Message, StringComparison.Ordinal);

        SetUrl("cluster");
        Until(() => !State.Running.Assignments.On(_run.Nodes[1].Id).Any());
    }

    [Fact]
    public void A_drain_halts_at_the_first_instance_that_fails_on_its_new_node_unless_it_is_forced()
    {
        SetUrl("cluster");
        RunOnSecondNode(Web);

        Start(DrainJob.Create(State.Nodes.Find("n2")!));
        Until(() =>
        {
            CrashAllOn(_run.Nodes[0], _run.Nodes[2]);
            return !Job.IsOpen;
        });

        Assert.Equal((JobState.Failed, 2), (Job.State, _run.Nodes[1].Alive.Count()));
        Assert.Contains("does not serve", Job.Message, StringComparison.Ordinal);

        Start(DrainJob.Create(State.Nodes.Find("n2")!).With(DrainJob.Force, true));
        Until(() =>
        {
            CrashAllOn(_run.Nodes[0], _run.Nodes[2]);
            return !_run.Nodes[1].Alive.Any();
        });
    }

    [Fact]
    public void A_drain_ends_only_after_the_last_process_of_an_instance_that_may_run_twice()
    {
        SetUrl("cluster");
        RunOnSecondNode(Web with { Count = 1, Exclusive = false });

        // The node does not hear of the move, so its process keeps running.
        _run.Nodes[1].IsStalled = true;
        Start(DrainJob.Create(State.Nodes.Find("n2")!));
        _run.Advance(3_000);
        Assert.Empty(State.Running.Assignments.On(_run.Nodes[1].Id));
        Assert.True(Job.IsOpen);

        _run.Nodes[1].MinStopMs = 8_000;
        _run.Nodes[1].IsStalled = false;
        Until(() => !Job.IsOpen);
        Assert.Equal(JobState.Done, Job.State);
        Assert.Empty(_run.Nodes[1].Alive);
    }

    [Fact]
    public void The_instances_of_a_machine_that_dies_during_the_command_of_a_roll_fail_over()
    {
        SetUrl("cluster");
        RunOnSecondNode(Web with { Count = 1 });

        Start(RollJob.Create(["n2"], "upgrade", reboot: false, needsApproval: false, []));
        Until(() => Job.Work is not null);
        _run.Nodes[1].CutPower();

        Until(() => _run.Running(new InstanceId("web", 0)).Any(), withinMs: 10_000);
        Until(() => Job.State == JobState.Halted);
        Assert.Contains("n2 went down", Job.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_machine_that_does_not_return_from_the_reboot_of_a_roll_is_dead_after_the_timeout_of_the_step()
    {
        _run.Advance(10_000);
        Start(RollJob.Create(["n2"], "", reboot: true, needsApproval: false, []));
        Until(() => !_run.Nodes[1].IsUp);
        _run.Nodes[1].IsOffForGood = true;

        _run.Advance(60_000);
        Assert.Equal(NodeState.Maintenance, State.Nodes.Find("n2")!.State);
        Until(() => State.Nodes.Find("n2")!.State == NodeState.Dead, withinMs: 900_000);
    }

    private static void CrashAllOn(params SimNode[] nodes)
    {
        foreach (var node in nodes)
        {
            node.Alive.ToList().ForEach(process => node.Crash(process.Instance, process.Run));
        }
    }

    private void RunOnSecondNode(ComponentSpec spec)
    {
        OperateOthers(NodeActions.Cordon);
        _run.Put(spec);
        Until(() => State.Running.Assignments.All.Count(State.Running.IsServing) == spec.Count);
        OperateOthers(NodeActions.Restore);
    }

    private void OperateOthers(string action)
    {
        Commit(
            new CommandEnvelope
            {
                OperateNode = new OperateNode { Node = "n1", Action = action },
            }
        );
        Commit(
            new CommandEnvelope
            {
                OperateNode = new OperateNode { Node = "n3", Action = action },
            }
        );
    }

    private void SetUrl(string scope) =>
        Commit(
            new CommandEnvelope
            {
                SetVars = new SetVars
                {
                    Writes =
                    {
                        new VarWrite
                        {
                            Scope = scope,
                            Key = "url",
                            Json = ByteString.CopyFromUtf8("1"),
                        },
                    },
                },
            }
        );

    private void Start(Job job) =>
        Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(JobRules.Start(job, new StepInput { State = State })) });

    private void Commit(CommandEnvelope command) => Assert.Equal("ok", _run.Commit(command).Reply.Code);

    private void Until(Func<bool> condition, int withinMs = 120_000)
    {
        for (var waited = 0; !condition(); waited += 10)
        {
            if (waited >= withinMs)
            {
                Assert.Fail($"{string.Join('\n', State.Jobs.Values)}\n{string.Join('\n', _run.LogLines.TakeLast(30))}");
            }

            _run.Advance(10);
        }
    }
}
