using Pryvd.Health;
using Pryvd.LogCollection;
using Pryvd.Model;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.LogCollection;

/// <summary>
/// V3: log lines go to a collector in their own datacenter, and to another datacenter only if a setting allows it.
/// </summary>
public sealed class CollectorsTests
{
    private static readonly TagSet _collects = TagSet.From([new("duty.logs", "yes")]);
    private readonly PlanWorld _world = new();

    public CollectorsTests()
    {
        foreach (
            var (name, datacenter, tags) in new[]
            {
                ("a1", "a", _collects),
                ("a2", "a", _collects),
                ("a3", "a", TagSet.Empty),
                ("b1", "b", _collects),
                ("c1", "c", TagSet.Empty),
            }
        )
        {
            _world.AddNode(name, new NodeCapacity(1_000, 1_000), datacenter, tags: tags);
        }
    }

    [Fact]
    public void A_node_sends_within_its_datacenter_and_to_itself_last()
    {
        Assert.Equal(["a1", "a2"], For("a", "a3").Order(StringComparer.Ordinal));
        Assert.Equal(["a2", "a1"], For("a", "a1"));
        Assert.Equal(["b1"], For("b", "b1"));
        Assert.Empty(For("c", "c1"));
        Assert.False(Collectors.MayAccept(_world.State, "a", "c"));
    }

    [Fact]
    public void Nodes_spread_over_the_collectors()
    {
        var chosen = Enumerable
            .Range(0, 100)
            .Count(i => Collectors.InPreferredOrder(_world.State, "a", new NodeId($"other{i}"))[0].Name == "a1");

        Assert.InRange(chosen, 30, 70);
    }

    [Fact]
    public void A_setting_allows_a_datacenter_to_take_lines_of_those_without_a_collector()
    {
        _world.Set(LogSettings.SendToKey, "\"a\"");

        Assert.Equal(2, Collectors.ForDatacenter(_world.State, "c").Count);
        Assert.Equal("b1", Assert.Single(Collectors.ForDatacenter(_world.State, "b")).Name);
        Assert.True(Collectors.MayAccept(_world.State, "a", "c"));
        Assert.False(Collectors.MayAccept(_world.State, "b", "c"));
    }

    [Fact]
    public void A_search_includes_previous_collectors_that_still_have_lines()
    {
        Assert.Equal(["a1", "a2"], WithLines("a"));
        _world.AddNode("a4", new NodeCapacity(1_000, 1_000), "a", tags: Duties.RetainedLogsTag);
        _world.AddNode("c2", new NodeCapacity(1_000, 1_000), "c", tags: Duties.RetainedLogsTag);

        Assert.Equal(["a1", "a2", "a4"], WithLines("a"));
        Assert.Equal(["c2"], WithLines("c"));
        Assert.DoesNotContain("a4", For("a", "a1"));
    }

    private IEnumerable<string> WithLines(string datacenter) =>
        Collectors.WithLines(_world.State, datacenter).Select(node => node.Name);

    private IEnumerable<string> For(string datacenter, string node) =>
        Collectors.InPreferredOrder(_world.State, datacenter, _world.Node(node).Id).Select(collector => collector.Name);
}
