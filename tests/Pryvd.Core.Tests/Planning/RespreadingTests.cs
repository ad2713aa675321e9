using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>Which instance moves when a node returns.</summary>
public sealed class RespreadingTests
{
    private readonly PlanWorld _world = new();

    [Theory]
    [InlineData(2, 1, true)]
    [InlineData(3, 2, true)]
    [InlineData(2, 2, false)]
    [InlineData(1, 1, false)]
    public void An_instance_moves_only_if_that_makes_the_spread_more_even(int count, int nodesBefore, bool moves)
    {
        Crowd(TestSpec.Create("web", count), nodesBefore);
        Assert.Equal(moves ? "returned" : null, Respreading.ChooseMove(_world.Input)?.To?.Name);
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(1, false)]
    public void An_instance_returns_to_an_empty_datacenter_although_no_node_is_crowded(int count, bool moves)
    {
        Crowd(TestSpec.Create("web", count), nodes: 2);
        _world.AddNode("west", new NodeCapacity(4_000, 8_000), datacenter: "west");
        Assert.Equal(moves ? "west" : null, Respreading.ChooseMove(_world.Input)?.To?.Name);
    }

    [Fact]
    public void Instances_with_data_stay()
    {
        Crowd(TestSpec.Create("db", 2, HomePolicy.Move));
        Assert.Null(Respreading.ChooseMove(_world.Input));
    }

    [Fact]
    public void Nothing_moves_while_an_instance_is_unhealthy_or_the_other_node_is_cordoned()
    {
        Crowd(TestSpec.Create("web", 2));
        _world.Cordon("returned", true);
        Assert.Null(Respreading.ChooseMove(_world.Input));

        _world.Cordon("returned", false);
        _world.SetStatus(new InstanceId("web", 0), InstanceState.Starting);
        Assert.Null(Respreading.ChooseMove(_world.Input));
    }

    [Fact]
    public void An_instance_stays_where_an_operator_has_moved_it()
    {
        Crowd(TestSpec.Create("web", 2));
        var input = _world.Input;
        var job = MoveJob.Create(new InstanceId("web", 1), "n1") with
        {
            Id = 1,
            State = JobState.Done,
            Changed = new LogIndex(1_000),
        };
        Assert.Null(Respreading.ChooseMove(input with { State = input.State with { Jobs = input.State.Jobs.Add(1, job) } }));
    }

    private void Crowd(ComponentSpec spec, int nodes = 1)
    {
        for (var number = 1; number <= nodes; number++)
        {
            _world.AddNode($"n{number}", new NodeCapacity(4_000, 8_000));
        }

        _world.PutComponent(spec);
        _world.Settle();
        _world.AddNode("returned", new NodeCapacity(4_000, 8_000));
    }
}
