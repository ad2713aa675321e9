using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>A project that mounts a folder of its node starts on another node only if its file or an operator says so.</summary>
public sealed class MachineNeedTests
{
    private const string File = """
        component: shop
        home: standby
        standby: 2s
        standby_after: 8s
        parts:
          web: { image: web, data: { config: /config }, container: { machine: ['/mnt/media:/media:ro'] } }

        """;

    private const string AllNodes = "constraints: [{ tag: node, is: [n1, n2, n3] }]";

    private static readonly InstanceId Shop = new("shop", 0);

    private readonly ComponentRun _run = new(seed: 1, nodes: 3, drift: 0.02, isCalm: true) { StepMs = 10, Writes = true };

    private ClusterState State => _run.State.Newest;

    private Assignment Assignment => State.Running.Assignments.Find(Shop)!;

    [Theory]
    [InlineData("", true)]
    [InlineData(AllNodes, false)]
    public void The_project_waits_for_its_dead_machine_unless_its_constraints_name_the_others(string constraints, bool stays)
    {
        var home = Deploy(constraints);

        home.CutPower();
        _run.Advance(40_000);
        Assert.Equal(stays, Assignment.Node == home.Id);

        home.Start();
        _run.Advance(20_000);
        Assert.Equal((stays, true), (Assignment.Node == home.Id, State.Running.IsServing(Assignment)));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData(AllNodes, false)]
    public void A_drain_ends_and_leaves_the_project_with_its_folder(string constraints, bool stays)
    {
        var home = Deploy(constraints);

        Assert.Equal(JobState.Done, Run(DrainJob.Create(State.Nodes.Find(home.Id)!)));
        Assert.Equal(stays, Assignment.Node == home.Id);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_move_or_a_manual_failover_needs_force(bool isDead)
    {
        var home = Deploy("");
        if (isDead)
        {
            home.CutPower();
            _run.Advance(20_000);
        }

        var job = isDead ? FailoverJob.Create(Shop, machineOff: true) : MoveJob.Create(Shop, to: null);

        Assert.Equal((JobState.Failed, home.Id), (Run(job), Assignment.Node));
        Assert.Equal(JobState.Done, Run(job.With(Job.Force, true)));
        Assert.NotEqual(home.Id, Assignment.Node);
    }

    [Fact]
    public void After_its_machine_is_lost_the_project_is_restored_only_to_a_node_that_is_named()
    {
        var home = Deploy("");
        home.CutPower();
        _run.Commit(
            new CommandEnvelope
            {
                DismissNode = new DismissNode { Node = home.Id.Value, Why = "decommissioned" },
            }
        );
        _run.Advance(5_000);
        var other = _run.Nodes.First(node => node != home);

        Assert.Equal((JobState.Failed, home.Id), (Run(RehomeJob.Create(Shop, to: null)), Assignment.Node));
        Assert.Equal((JobState.Done, other.Id), (Run(RehomeJob.Create(Shop, $"n{other.Number}")), Assignment.Node));
    }

    [Theory]
    [InlineData("container: { machine: ['/mnt/media:/media:ro'] }", true)]
    [InlineData("network: node", false)]
    public void A_project_that_may_start_anywhere_waits_only_for_what_no_other_machine_has(string need, bool stays)
    {
        ProjectDatabaseTests.Deploy(_run, $"component: shop\nhome: anywhere\nparts: {{ web: {{ image: web, {need} }} }}");
        _run.Advance(10_000);
        var home = _run.Running(Shop).Single();

        home.CutPower();
        _run.Advance(20_000);
        Assert.Equal(stays, Assignment.Node == home.Id);
    }

    private SimNode Deploy(string constraints)
    {
        ProjectDatabaseTests.Deploy(_run, File + constraints);
        _run.Advance(20_000);
        Assert.True(State.Running.IsServing(Assignment));
        Assert.NotNull(Assignment.Standby);
        return _run.Nodes.Single(node => node.Id == Assignment.Node);
    }

    private JobState Run(Job job)
    {
        _run.Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(job, [])) });
        for (var waitedMs = 0; State.Jobs.Values.FirstOrDefault(other => other.IsOpen) is { } open; waitedMs += 100)
        {
            Assert.True(waitedMs < 120_000, open.Message);
            _run.Advance(100);
        }

        return State.Jobs.Values.Last(other => other.Kind == job.Kind).State;
    }
}
