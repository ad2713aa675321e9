using Grpc.Core;
using Pryv.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>S10: no operation moves data out of the datacenter, group or tag that its component names.</summary>
public sealed class DataResidencyTests
{
    private static readonly InstanceId Db = new("db", 0);
    private readonly PlanWorld _world = new();

    /// <summary>
    /// The home is in datacenter a. Placement would prefer b, which has the most capacity and is a different failure domain.
    /// </summary>
    public DataResidencyTests()
    {
        _world.AddNode("a1", new NodeCapacity(1_000, 1_000), "a");
        _world.AddNode("a2", new NodeCapacity(1_000, 1_000), "a");
        _world.AddNode("b1", new NodeCapacity(64_000, 64_000), "b");
        _world.PutComponent(Spec with { Constraints = [new TagConstraint("node", ["a1"], false)] });
        _world.Settle();
    }

    private static ComponentSpec Spec => TestSpec.Create("db", 1, HomePolicy.Move) with { StaysIn = "datacenter" };

    private Assignment DbAssignment => _world.State.Running.Assignments.Find(Db)!;

    [Fact]
    public void S10_an_instance_moves_within_its_location_and_leaves_it_only_when_allowed()
    {
        _world.PutComponent(Spec);
        _world.Settle();
        Assert.Equal("a2", Destinations.Choose(_world.Input, DbAssignment, null).Node?.Name);
        Assert.Contains(
            "--may-leave",
            Destinations.Choose(_world.Input, DbAssignment, _world.Node("b1").Id).Error,
            StringComparison.Ordinal
        );
        Assert.Equal(
            "b1",
            Destinations.Choose(_world.Input, DbAssignment with { Spec = Spec with { StaysIn = "" } }, null).Node?.Name
        );

        // A node that was removed from the cluster still determines where the data belongs.
        _world.SetState("a1", NodeState.Decommissioned);
        Assert.Equal("a2", Destinations.Choose(_world.Input, DbAssignment, null).Node?.Name);
        _world.Cordon("a2", true);
        Assert.Null(Destinations.Choose(_world.Input, DbAssignment, null).Node);
    }

    [Fact]
    public void S10_standbys_and_replicas_are_in_the_same_location()
    {
        _world.PutComponent(Spec with { StandbyMs = 60_000 });
        _world.Settle();
        Assert.Equal(_world.Node("a2").Id, DbAssignment.Standby);

        _world.PutComponent(Spec with { StandbyMs = 0, Replicas = 2 });
        _world.Settle();
        Assert.Equal(_world.Node("a2").Id, _world.State.Running.Assignments.Find(Db with { Copy = 1 })!.Node);
    }

    [Fact]
    public void S10_replicas_of_a_new_instance_start_in_one_location()
    {
        _world.AddNode("b2", new NodeCapacity(64_000, 64_000), "b");
        _world.PutComponent(Spec with { Name = "new", Replicas = 2 });
        _world.Settle();

        var datacenters = _world
            .State.Running.Assignments.ForComponent("new")
            .Select(assignment => _world.State.Nodes.Find(assignment.Node)!.Datacenter)
            .ToList();
        Assert.Equal(2, datacenters.Count);
        Assert.Single(datacenters.Distinct());
    }

    /// <summary>Sends the same request as 'user add --in b'.</summary>
    [Fact]
    public void S10_new_users_are_added_in_the_requested_location()
    {
        var request = new AddUsersRequest
        {
            Component = "db",
            Place = "b",
            Users = { new NewUser { Name = "ana" } },
        };
        _world.PutComponent(Spec with { StaysIn = "", Count = 4, Constraints = [] });
        _world.Settle();
        Assert.Contains(
            "stays_in",
            Assert.Throws<RpcException>(() => UserRequests.Add(_world.State, request)).Status.Detail,
            StringComparison.Ordinal
        );

        _world.PutComponent(Spec with { Count = 4, Constraints = [] });
        _world.Settle();
        var datacenters = _world
            .State.Running.Assignments.ForComponent("db")
            .ToLookup(assignment => _world.State.Nodes.Find(assignment.Node)!.Datacenter, assignment => assignment.Instance);
        Assert.Equal(datacenters["b"].Select(instance => instance.Ordinal), UserRequests.Add(_world.State, request).Takers);
        Assert.Empty(UserRequests.Add(_world.State, new AddUsersRequest(request) { Place = "c" }).Takers);

        request.Users[0].Instance = datacenters["a"].First().ToString();
        Assert.Contains(
            "is not in b",
            Assert.Throws<RpcException>(() => UserRequests.Add(_world.State, request)).Status.Detail,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void S10_users_move_only_between_instances_in_the_same_location()
    {
        _world.PutComponent(Spec with { Count = 3, Constraints = [] });
        _world.Settle();
        var datacenters = _world
            .State.Running.Assignments.ForComponent("db")
            .ToDictionary(assignment => assignment.Instance, assignment => _world.State.Nodes.Find(assignment.Node)!.Datacenter);
        Assert.Equal(["a", "b"], datacenters.Values.Distinct().Order());
        Assert.All(datacenters, from =>
            Assert.All(datacenters, to =>
                Assert.Equal(from.Value == to.Value, DataResidency.Allows(_world.State, from.Key, to.Key))
            )
        );
    }
}
