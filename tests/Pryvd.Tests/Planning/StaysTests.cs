using Grpc.Core;
using Pryv.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>S10: no operation moves data out of the datacenter, group or tag that its component names.</summary>
public sealed class StaysTests
{
    private static readonly InstanceId Db = new("db", 0);
    private readonly PlanWorld _world = new();

    /// <summary>
    /// The home is in datacenter a. Placement would prefer b, which has the most capacity and is a different failure domain.
    /// </summary>
    public StaysTests()
    {
        _world.AddNode("a1", new NodeCapacity(1_000, 1_000), "a");
        _world.AddNode("a2", new NodeCapacity(1_000, 1_000), "a");
        _world.AddNode("b1", new NodeCapacity(64_000, 64_000), "b");
        _world.PutComponent(Spec with { Constraints = [new TagConstraint("node", ["a1"], false)] });
        _world.Settle();
    }

    private static ComponentSpec Spec => TestSpec.Of("db", 1, HomePolicy.Move) with { StaysIn = "datacenter" };

    private Assignment Held => _world.State.Running.Assignments.Find(Db)!;

    [Fact]
    public void S10_an_instance_moves_within_its_place_and_out_of_it_only_when_it_may()
    {
        _world.PutComponent(Spec);
        _world.Settle();
        Assert.Equal("a2", Destinations.Of(_world.Input, Held, null).Node?.Name);
        Assert.Contains("--may-leave", Destinations.Of(_world.Input, Held, _world.Node("b1").Id).Problem, StringComparison.Ordinal);
        Assert.Equal("b1", Destinations.Of(_world.Input, Held with { Spec = Spec with { StaysIn = "" } }, null).Node?.Name);

        // A node that was removed from the cluster still determines where the data belongs.
        _world.SetState("a1", NodeState.Decommissioned);
        Assert.Equal("a2", Destinations.Of(_world.Input, Held, null).Node?.Name);
        _world.Cordon("a2", true);
        Assert.Null(Destinations.Of(_world.Input, Held, null).Node);
    }

    [Fact]
    public void S10_standbys_and_replicas_are_in_the_same_place()
    {
        _world.PutComponent(Spec with { StandbyMs = 60_000 });
        _world.Settle();
        Assert.Equal(_world.Node("a2").Id, Held.Standby);

        _world.PutComponent(Spec with { StandbyMs = 0, Replicas = 2 });
        _world.Settle();
        Assert.Equal(_world.Node("a2").Id, _world.State.Running.Assignments.Find(Db with { Copy = 1 })!.Node);
    }

    [Fact]
    public void S10_replicas_of_a_new_instance_begin_in_one_place()
    {
        _world.AddNode("b2", new NodeCapacity(64_000, 64_000), "b");
        _world.PutComponent(Spec with { Name = "new", Replicas = 2 });
        _world.Settle();

        var places = _world.State.Running.Assignments.Of("new").Select(held => _world.State.Nodes.Find(held.Node)!.Datacenter).ToList();
        Assert.Equal(2, places.Count);
        Assert.Single(places.Distinct());
    }

    /// <summary>Sends the same request as 'user add --in b'.</summary>
    [Fact]
    public void S10_new_users_begin_in_the_place_that_is_named()
    {
        var request = new AddUsersRequest { Component = "db", Place = "b", Users = { new NewUser { Name = "ana" } } };
        _world.PutComponent(Spec with { StaysIn = "", Count = 4, Constraints = [] });
        _world.Settle();
        Assert.Contains("stays_in", Assert.Throws<RpcException>(() => UserRequests.Add(_world.State, request)).Status.Detail, StringComparison.Ordinal);

        _world.PutComponent(Spec with { Count = 4, Constraints = [] });
        _world.Settle();
        var places = _world.State.Running.Assignments.Of("db").ToLookup(held => _world.State.Nodes.Find(held.Node)!.Datacenter, held => held.Instance);
        Assert.Equal(places["b"].Select(instance => instance.Ordinal), UserRequests.Add(_world.State, request).Takers);
        Assert.Empty(UserRequests.Add(_world.State, new AddUsersRequest(request) { Place = "c" }).Takers);

        request.Users[0].Instance = places["a"].First().ToString();
        Assert.Contains("is not in b", Assert.Throws<RpcException>(() => UserRequests.Add(_world.State, request)).Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void S10_users_stay_with_the_instances_of_their_place()
    {
        _world.PutComponent(Spec with { Count = 3, Constraints = [] });
        _world.Settle();
        var places = _world.State.Running.Assignments.Of("db").ToDictionary(held => held.Instance, held => _world.State.Nodes.Find(held.Node)!.Datacenter);
        Assert.Equal(["a", "b"], places.Values.Distinct().Order());
        Assert.All(places, from => Assert.All(places, to => Assert.Equal(from.Value == to.Value, Stays.Allows(_world.State, from.Key, to.Key))));
    }
}
