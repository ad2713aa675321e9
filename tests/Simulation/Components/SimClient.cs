using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>An instance's data of a user: numbered events, and whether writes are frozen.</summary>
internal sealed record SimUser(ImmutableList<int> Events, bool IsFrozen);

/// <summary>
/// A user who writes consecutive events to whichever instance accepts them. The model is the number of the last event: all
/// earlier events must exist.
/// </summary>
internal sealed class SimClient
{
    private int _acknowledged;

    public void Write(IEnumerable<SimNode> nodes)
    {
        var writable = Find(nodes)
            .Where(item =>
                !item.User.IsFrozen && !item.Node.IsFrozen && item.Node.Alive.Any(run => run.Instance == item.Instance)
            )
            .ToList();
        SimulationException.Require(
            writable.Count <= 1,
            $"{string.Join(" and ", writable.Select(taker => taker.Instance))} take events of the same user"
        );
        foreach (var (node, instance, user) in writable)
        {
            node.Disk.Users[instance] = user with { Events = user.Events.Add(++_acknowledged) };
        }
    }

    /// <summary>S2: exactly one instance has the user, with every event exactly once, and accepts more writes.</summary>
    public void RequireAllIn(InstanceId home, IReadOnlyCollection<SimNode> nodes)
    {
        var (_, instance, user) = Assert.Single(Find(nodes));
        Assert.Equal((home, false), (instance, user.IsFrozen));
        Assert.Equal(Enumerable.Range(1, _acknowledged), user.Events);
    }

    private static IEnumerable<(SimNode Node, InstanceId Instance, SimUser User)> Find(IEnumerable<SimNode> nodes) =>
        from node in nodes
        from item in node.Disk.Users.ToList()
        select (node, item.Key, item.Value);
}
