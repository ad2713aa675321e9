using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Planning;

/// <summary>A component is deployed on two amd64 nodes, and then a larger arm64 node joins.</summary>
public sealed class ArchitectureTests
{
    private readonly PlanWorld _world = new();

    [Theory]
    [InlineData(true, "amd1 amd2")]
    [InlineData(false, "amd1 amd2 arm")]
    public void Containers_and_their_standbys_stay_on_their_architecture(bool isContainer, string expected)
    {
        var spec = TestSpec.Create("web", 1) with
        {
            Image = isContainer ? new ImageSpec("web", $"sha256:{new string('a', 64)}", []) : null,
        };
        AddNode("amd1", "amd64", 8_000);
        AddNode("amd2", "amd64", 8_000);
        _world.PutComponent(spec);
        _world.PutComponent(spec with { Name = "db", Home = HomePolicy.Move });
        _world.Settle();

        AddNode("arm", "arm64", 64_000);
        _world.PutComponent(spec with { Count = 3 });
        _world.PutComponent(spec with { Name = "db", Count = 4, Home = HomePolicy.Move, StandbyMs = 60_000 });
        _world.Settle();

        var all = _world.State.Running.Assignments.All.ToList();
        var nodes = all.Select(item => item.Node).Concat(all.Select(item => item.Standby).OfType<NodeId>());
        Assert.Equal((7, 4), (all.Count, all.Count(item => item.Standby is not null)));
        Assert.Equal(
            expected,
            string.Join(' ', nodes.Select(node => _world.State.Nodes.Find(node)!.Name).Distinct().Order(StringComparer.Ordinal))
        );
    }

    private void AddNode(string name, string architecture, int size) =>
        _world.AddNode(
            name,
            new NodeCapacity(size, size),
            tags: TagSet.From([KeyValuePair.Create(Architectures.Tag, architecture)])
        );
}
