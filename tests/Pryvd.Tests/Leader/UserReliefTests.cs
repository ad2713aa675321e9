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
public sealed class UserReliefTests : IAsyncLifetime
{
    private static readonly TimeSpan Now = TimeSpan.FromMinutes(5);

    private readonly Dictionary<string, int> _scores = new() { ["n2"] = 10, ["n3"] = 80 };
    private TestNode _node = null!;

    private ClusterState State => _node.Session.Store.Read().State;

    public async Task InitializeAsync()
    {
        _node = await TestNode.InitAsync();
        var hooks = HookNames.All.ToDictionary(hook => hook.Name, hook => new HookSpec(["/bin/hook"], 60_000));
        await ProposeAsync(MakeRunning.Put(MakeRunning.Spec("core", count: 2) with { Hooks = hooks, Home = HomePolicy.Move }));
        await JoinAsync("n2", 2, ordinal: 0);
        await JoinAsync("n3", 3, ordinal: 1);
        await ProposeAsync(Make.Envelope(envelope => envelope.AddUsers = new AddUsers { Component = "core", Users = { new UserRecord { Name = "ana", Home = 0 }, new UserRecord { Name = "ben", Home = 0 } } }));
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task One_user_after_the_other_leaves_as_often_as_the_setting_allows()
    {
        var relieving = new UserRelieving((MemberSession)_node.Session, () => ScoreOf, TimeSpan.Zero);
        await relieving.RunAsync(State);
        Assert.Empty(State.Jobs);

        await _node.Vars.SetVarsAsync(Ask.Set("cluster", "pryvd.users.moves_per_hour", "1"), Ask.InTime);
        await relieving.RunAsync(State);
        var job = Assert.Single(State.Jobs.Values);
        Assert.Equal("relief: node n2 is short of resources: its score is 10 of 100; node n3 has 80", job.Cause);
        Assert.Equal((new InstanceId("core", 0), new InstanceId("core", 1)), (UserMoveJob.Read(job)!.From, UserMoveJob.Read(job)!.To));

        await ProposeAsync(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(new Model.Jobs.JobChange(State.Jobs.Values.Single() with { State = Model.Jobs.JobState.Done }, []))));
        await relieving.RunAsync(State);
        Assert.Single(State.Jobs);
    }

    [Fact]
    public async Task A_peak_moves_nobody_and_neither_does_a_cluster_that_is_short_everywhere()
    {
        await _node.Vars.SetVarsAsync(Ask.Set("cluster", "pryvd.users.moves_per_hour", "100"), Ask.InTime);
        await new UserRelieving((MemberSession)_node.Session, () => ScoreOf, TimeSpan.FromMinutes(1)).RunAsync(State);
        _scores["n3"] = 50;
        await new UserRelieving((MemberSession)_node.Session, () => ScoreOf, TimeSpan.Zero).RunAsync(State);
        Assert.Empty(State.Jobs);
        var relief = Assert.Single(UserRelief.Plan(State, ScoreOf, UserMoveJob.Hooks));
        Assert.Equal((null, true), (relief.To, relief.Reason.EndsWith("no other node with core has 60 or more", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Instances_leave_as_often_as_the_setting_allows_and_none_twice()
    {
        await UnburdenAsync();
        Assert.Empty(State.Jobs);

        await _node.Vars.SetVarsAsync(Ask.Set("cluster", "pryvd.instances.moves_per_hour", "1"), Ask.InTime);
        await new InstanceRelieving((MemberSession)_node.Session, () => Input, TimeSpan.FromMinutes(1)).RunAsync(State);
        Assert.Empty(State.Jobs);
        await UnburdenAsync();
        var job = Assert.Single(State.Jobs.Values);
        Assert.Equal(("move", "relief: node n2 is short of resources: its score is 10 of 100; node n3 has 80"), (job.Kind, job.Cause));
        Assert.Equal((new InstanceId("core", 0), "n3"), (MoveJob.InstanceOf(job), job["to"]));

        await _node.Vars.SetVarsAsync(Ask.Set("cluster", "pryvd.instances.moves_per_hour", "100"), Ask.InTime);

        // No daemon runs on these nodes, so the job fails.
        await Within.UntilAsync(() => State.Jobs.Values.Single().State == Model.Jobs.JobState.Failed);
        await UnburdenAsync();
        Assert.Single(State.Jobs);
    }

    private Task UnburdenAsync() => new InstanceRelieving((MemberSession)_node.Session, () => Input, TimeSpan.Zero).RunAsync(State);

    private PlanInput Input => new()
    {
        State = State,
        Leases = LeaseBook.Begin(TimeSpan.Zero),
        Now = Now,
        FreshAsOf = Now,
        TimeMs = State.TimeMs,
        View = State.Nodes.Living.Where(node => _scores.ContainsKey(node.Name)).Aggregate(ClusterView.Begin(TimeSpan.Zero), (view, node) => view.Observe(
            new NodeReport { Node = node.Id, Run = "1", Sequence = 1, Capacity = new NodeCapacity(4_000, 8_000), Score = _scores[node.Name], Applied = long.MaxValue }, Now)),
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
        var node = State.Nodes.FindLiving(name)!;
        var place = new Pryv.Internal.V1.Decision { Component = "core", Ordinal = ordinal, Action = "place", NodeId = node.Id.Value, NodeChanged = node.Changed.Value, ComponentVersion = 1 };
        Assert.Empty((await ProposeAsync(MakeRunning.Decide(place))).Refused);
        await ProposeAsync(MakeRunning.Status(node.Id.Value, State.Running.Assignments.On(node.Id).Single(), "healthy", homeMade: true));
    }

    private Task<CommandReply> ProposeAsync(CommandEnvelope envelope) => LeaderCalls.ProposeAsync(_node.Session, envelope);
}
