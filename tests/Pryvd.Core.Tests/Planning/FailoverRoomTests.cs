using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>S8: other instances and clones do not keep an instance from failing over.</summary>
public sealed class FailoverRoomTests
{
    private static readonly NodeCapacity Capacity = new(1_000, 1_000);
    private static readonly InstanceId Db = new("db", 0);
    private static readonly InstanceId Other = new("other", 0);

    private readonly PlanWorld _world = new();

    public FailoverRoomTests()
    {
        _world.AddNode("n1", Capacity);
        _world.AddNode("n2", Capacity);
        Put(Big("db", HomePolicy.Standby));
    }

    private AssignmentTable Assignments => _world.State.Running.Assignments;

    private string? Obstacle =>
        FailoverRoom.FindObstacle(Assignments, Assignments.Find(Db)!, Assignments.Find(Db)!.Standby!.Value, Capacity);

    [Fact]
    public void A_standby_leaves_a_full_node_when_another_node_has_room()
    {
        Put(Big("other"));
        Assert.Contains("600 MiB", Obstacle, StringComparison.Ordinal);

        _world.AddNode("n3", Capacity);
        _world.Settle();
        Assert.Equal(_world.Node("n3").Id, Assignments.Find(Db)!.Standby);
        Assert.Null(Obstacle);
    }

    [Fact]
    public void A_fixed_port_of_another_instance_is_an_obstacle()
    {
        Put(Big("db", HomePolicy.Standby) with { Ports = [new PortSpec("sql", 5432)] });
        Put(TestSpec.Create("other", 1) with { Ports = [new PortSpec("sql", 5432)] });

        Assert.Equal("port 5432 is taken by other/0", Obstacle);
    }

    [Fact]
    public void A_displaced_clone_blocks_no_update_and_starts_again_when_there_is_room()
    {
        Put(Big("other") with { Cloned = new CloneSpec("db") });
        _world.Change(Other, clone => clone with { History = clone.History with { Lineage = 1 } });
        Assert.Null(Obstacle);

        _world.Change(Db, db => db with { Node = db.Standby!.Value, Standby = null });
        Put(Big("db", HomePolicy.Standby) with { Resources = new(0, 700) });
        Assert.False(Assignments.Find(Other)!.Wanted);
        Assert.Equal(700, Assignments.Find(Db)!.Spec.Resources.MemoryMb);

        Put(Big("db", HomePolicy.Standby) with { Resources = new(0, 400) });
        Assert.True(Assignments.Find(Other)!.Wanted);
    }

    [Theory]
    [InlineData("_pr_shop", 50, false)]
    [InlineData("_pr_shop", 51, true)]
    [InlineData("shop", 1, true)]
    public void Only_a_namespace_with_an_ordinary_priority_makes_room_for_a_standby(string name, int priority, bool blocks)
    {
        Put(Big(name) with { Priority = priority });

        Assert.Equal(blocks, Obstacle is not null);
    }

    [Theory]
    [InlineData("web", false, true)]
    [InlineData("web", true, false)]
    [InlineData("_qa_web", false, false)]
    public void A_preview_gives_way_only_if_production_has_no_other_node(string name, bool hasSpareNode, bool givesWay)
    {
        var (preview, web) = (new InstanceId("_pr_shop", 0), new InstanceId(name, 0));
        Put(Big(preview.Component));
        _world.AddNode("n3", Capacity);
        Put(Big(name, HomePolicy.Anywhere) with { Exclusive = false });
        if (hasSpareNode)
        {
            _world.AddNode("n4", Capacity);
        }

        _world.SetState("n3", NodeState.Dead);
        _world.Settle();

        Assert.Equal(givesWay, !Assignments.Find(preview)!.Wanted);
        Assert.Equal(givesWay || hasSpareNode, Assignments.Find(web)!.Node != _world.Node("n3").Id);
        Assert.True(Assignments.Find(Db)!.Wanted);

        _world.PutComponent(Big(name, HomePolicy.Anywhere) with { Exclusive = false, Count = 0 });
        _world.Settle();
        Assert.True(Assignments.Find(preview)!.Wanted);
    }

    private static ComponentSpec Big(string name, HomePolicy home = HomePolicy.Wait) =>
        TestSpec.Create(name, 1, home, resources: new(0, 600));

    private void Put(ComponentSpec spec)
    {
        _world.PutComponent(spec);
        _world.Settle();
    }
}
