using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Leader;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Leader;

/// <summary>M10: the leader retires nodes that stay dead, and reports once why it keeps a node.</summary>
public sealed class DeadNodeRetirerTests : IAsyncLifetime
{
    private TestNode _node = null!;

    private ClusterState State => _node.Session.Store.Read().State;

    public async Task InitializeAsync() => _node = await TestNode.InitAsync();

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task A_node_that_stays_dead_is_retired_unless_it_has_data()
    {
        await _node.Vars.SetVarsAsync(TestCalls.Set("cluster", "pryvd.retire_after_minutes", "30"), TestCalls.WithDeadline);
        await JoinAsync("n2", 2);
        await JoinAsync("n3", 3);
        await PlaceInstanceAsync("n3");
        await MarkDeadAsync("n2");
        await MarkDeadAsync("n3");
        TimeSpan? missed = null;
        var retirer = new DeadNodeRetirer((MemberSession)_node.Session, new Members(_node.Host, new QuorumGate()), _ => missed);

        await retirer.RunAsync(State);
        missed = TimeSpan.FromMinutes(29);
        await retirer.RunAsync(State);
        Assert.Equal([NodeState.Dead, NodeState.Dead], State.Nodes.Active.Skip(1).Select(node => node.State));

        missed = TimeSpan.FromMinutes(30);
        for (var round = 0; round < 3; round++)
        {
            await retirer.RunAsync(State);
        }

        Assert.Equal(["n1", "n3"], State.Nodes.Active.Select(node => node.Name));
        var events = (await _node.Events.ListEventsAsync(new ListEventsRequest(), TestCalls.WithDeadline)).Events;
        Assert.Contains(
            "pryvd.retire_after_minutes (30)",
            Assert.Single(events, item => item.Kind == "node.dismissed").Cause,
            StringComparison.Ordinal
        );
        var keptEvent = Assert.Single(events, item => item.Kind == "node.kept");
        Assert.Equal(
            ("node/n3", true),
            (keptEvent.Subject, keptEvent.Cause.StartsWith("the node has the data of core/0", StringComparison.Ordinal))
        );
    }

    [Fact]
    public async Task A_dead_node_that_left_its_discovery_list_has_its_own_policy()
    {
        var policy = TestCalls.Set("cluster", "pryvd.retire_missing_after_minutes", "5");
        await _node.Vars.SetVarsAsync(policy, TestCalls.WithDeadline);
        await JoinAsync("n2", 2);
        await JoinAsync("n3", 3);
        await JoinAsync("n4", 4);
        await PlaceInstanceAsync("n4");
        var list = MachineSource.Empty("group");
        foreach (var (name, missingMs) in new[] { ("n2", 1), ("n3", 0), ("n4", 1) })
        {
            await MarkDeadAsync(name);
            list = list with { Machines = list.Machines.Add(name, new Model.Machine(name, "", TagSet.Empty, missingMs)) };
        }

        var retirer = new DeadNodeRetirer((MemberSession)_node.Session, new Members(_node.Host, new QuorumGate()), _ =>
            TimeSpan.FromMinutes(5)
        );
        for (var round = 0; round < 3; round++)
        {
            await retirer.RunAsync(State with { Sources = State.Sources.Add(list.Name, list) });
        }

        Assert.Equal(["n1", "n3", "n4"], State.Nodes.Active.Select(node => node.Name));
    }

    private async Task JoinAsync(string name, byte key)
    {
        var token = Make.Token("t" + name);
        token.CreateToken.ExpiresMs = _node.Session.Time.NowMs + 60_000;
        var record = Make.Node(name, "id-" + name, "", key);
        record.CommandVersion = CommandVersions.Known;
        await ProposeAsync(token);
        await ProposeAsync(Make.Admit("t" + name, record));
        await ProposeAsync(Make.State(name, "commissioning", "ready"));
    }

    private async Task MarkDeadAsync(string name)
    {
        await ProposeAsync(Make.State(name, "ready", "unreachable"));
        await ProposeAsync(Make.State(name, "unreachable", "dead"));
    }

    /// <summary>Places core/0 on the node and records that its home exists there.</summary>
    private async Task PlaceInstanceAsync(string name)
    {
        await ProposeAsync(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        var node = State.Nodes.FindActive(name)!;
        var decision = new Decision
        {
            Component = "core",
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
