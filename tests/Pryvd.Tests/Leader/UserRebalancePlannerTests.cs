using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Leader;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Leader;

/// <summary>
/// S3: users are moved off nodes that are short of resources, but only if a setting enables it, and only at that rate.
/// </summary>
public sealed class UserRebalancePlannerTests : IAsyncLifetime
{
    private static readonly TimeSpan Now = TimeSpan.FromMinutes(5);

    private readonly Dictionary<string, int> _scores = new() { ["n2"] = 10, ["n3"] = 80 };
    private TestNode _node = null!;

    private ClusterState State => _node.Session.Store.Read().State;

    public async Task InitializeAsync()
    {
        _node = await TestNode.InitAsync();
        var hooks = HookNames.All.ToDictionary(hook => hook.Name, hook => new HookSpec(["/bin/hook"], 60_000));
        await ProposeAsync(
            ComponentCommandBuilder.Put(
                ComponentCommandBuilder.Spec("core", count: 2) with
                {
                    Hooks = hooks,
                    Home = HomePolicy.Move,
                }
            )
        );
        await JoinAsync("n2", 2, ordinal: 0);
        await JoinAsync("n3", 3, ordinal: 1);
        await ProposeAsync(
            Make.Envelope(envelope =>
                envelope.AddUsers = new AddUsers
                {
                    Component = "core",
                    Users =
                    {
                        new UserRecord { Name = "ana", Home = 0 },
                        new UserRecord { Name = "ben", Home = 0 },
                    },
                }
            )
        );
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Users_move_one_at_a_time_at_the_configured_rate()
    {
        var rebalancer = new UserRebalancer((MemberSession)_node.Session, () => ScoreOf, TimeSpan.Zero);
        await rebalancer.RunAsync(State);
        Assert.Empty(State.Jobs);

        await _node.Vars.SetVarsAsync(TestCalls.Set("cluster", "pryvd.users.moves_per_hour", "1"), TestCalls.WithDeadline);
        await rebalancer.RunAsync(State);
        var job = Assert.Single(State.Jobs.Values);
        Assert.Equal("relief: node n2 is short of resources: its score is 10 of 100; node n3 has a score of 80", job.Cause);
        Assert.Equal(
            (new InstanceId("core", 0), new InstanceId("core", 1)),
            (UserMoveJob.Read(job)!.From, UserMoveJob.Read(job)!.To)
        );

        // The leader also drives the job, and a change to an outdated version of it is refused.
        await Within.UntilAsync(async () =>
        {
            var done = new Model.Jobs.JobChange(State.Jobs.Values.Single() with { State = Model.Jobs.JobState.Done }, []);
            await _node.Session.ProposeAsync(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(done)));
            return !State.Jobs.Values.Single().IsOpen;
        });
        await rebalancer.RunAsync(State);
        Assert.Single(State.Jobs);
    }

    [Fact]
    public async Task No_user_moves_on_a_short_peak_or_when_all_nodes_are_loaded()
    {
        await _node.Vars.SetVarsAsync(TestCalls.Set("cluster", "pryvd.users.moves_per_hour", "100"), TestCalls.WithDeadline);
        await new UserRebalancer((MemberSession)_node.Session, () => ScoreOf, TimeSpan.FromMinutes(1)).RunAsync(State);
        _scores["n3"] = 50;
        await new UserRebalancer((MemberSession)_node.Session, () => ScoreOf, TimeSpan.Zero).RunAsync(State);
        Assert.Empty(State.Jobs);
        var proposal = Assert.Single(UserRebalancePlanner.Plan(State, ScoreOf, UserMoveJob.Hooks));
        Assert.Equal(
            (null, true),
            (proposal.To, proposal.Reason.EndsWith("no other node with core has a score of 60 or more", StringComparison.Ordinal))
        );
    }

    [Fact]
    public async Task Instances_move_at_the_configured_rate_and_none_moves_twice()
    {
        await RebalanceInstancesAsync();
        Assert.Empty(State.Jobs);

        await _node.Vars.SetVarsAsync(TestCalls.Set("cluster", "pryvd.instances.moves_per_hour", "1"), TestCalls.WithDeadline);
        await new InstanceRebalanceDuty((MemberSession)_node.Session, () => Input, TimeSpan.FromMinutes(1)).RunAsync(State);
        Assert.Empty(State.Jobs);
        await RebalanceInstancesAsync();
        var job = Assert.Single(State.Jobs.Values);
        Assert.Equal(
            ("move", "relief: node n2 is short of resources: its score is 10 of 100; node n3 has a score of 80"),
            (job.Kind, job.Cause)
        );
        Assert.Equal((new InstanceId("core", 0), "n3"), (MoveJob.InstanceOf(job), job.Values["to"]));
        Assert.Equal("yes", job.Values["rebalancing"]);

        await _node.Vars.SetVarsAsync(TestCalls.Set("cluster", "pryvd.instances.moves_per_hour", "100"), TestCalls.WithDeadline);

        // No daemon runs on these nodes, so the job fails.
        await Within.UntilAsync(() => State.Jobs.Values.Single().State == Model.Jobs.JobState.Failed);
        await RebalanceInstancesAsync();
        Assert.Single(State.Jobs);
    }

    private Task RebalanceInstancesAsync() =>
        new InstanceRebalanceDuty((MemberSession)_node.Session, () => Input, TimeSpan.Zero).RunAsync(State);

    private PlanInput Input =>
        new()
        {
            State = State,
            Leases = LeaseTable.Create(TimeSpan.Zero),
            Now = Now,
            FreshAsOf = Now,
            TimeMs = State.TimeMs,
            View = State
                .Nodes.Active.Where(node => _scores.ContainsKey(node.Name))
                .Aggregate(ClusterView.Create(TimeSpan.Zero), (view, node) => view.Observe(
                        new NodeReport
                        {
                            Node = node.Id,
                            Run = "1",
                            Sequence = 1,
                            Capacity = new NodeCapacity(4_000, 8_000),
                            Score = _scores[node.Name],
                            Applied = long.MaxValue,
                        },
                        Now
                    )),
        };

    private int? ScoreOf(NodeId node) => _scores.GetValueOrDefault(State.Nodes.Find(node)!.Name);

    private async Task JoinAsync(string name, byte key, int ordinal)
    {
        var token = Make.Token("t" + name);
        token.CreateToken.ExpiresMs = _node.Session.Time.NowMs + 60_000;
        var record = Make.Node(name, "id-" + name, "", key);
        record.CommandVersion = CommandVersions.Known;
        await ProposeAsync(token);
        await ProposeAsync(Make.Admit("t" + name, record));
        await ProposeAsync(Make.State(name, "commissioning", "ready"));
        var node = State.Nodes.FindActive(name)!;
        var decision = new Pryv.Internal.V1.Decision
        {
            Component = "core",
            Ordinal = ordinal,
            Action = "place",
            NodeId = node.Id.Value,
            NodeChanged = node.Changed.Value,
            ComponentVersion = 1,
        };
        Assert.Empty((await ProposeAsync(ComponentCommandBuilder.Decide(decision))).Refused);
        await ProposeAsync(
            ComponentCommandBuilder.Status(
                node.Id.Value,
                State.Running.Assignments.On(node.Id).Single(),
                "healthy",
                homeMade: true
            )
        );
    }

    private Task<CommandReply> ProposeAsync(CommandEnvelope envelope) => LeaderCalls.ProposeAsync(_node.Session, envelope);
}
