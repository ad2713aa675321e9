using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Finds out in advance why the nodes could not keep a mirrored standby in sync.</summary>
/// <param name="leader">The node from which the round trips were measured.</param>
/// <param name="roundTripTo">Returns zero if the round trip to a node is unknown.</param>
internal sealed class MirrorFitness(ClusterState state, ClusterView view, NodeId leader, Func<Node, TimeSpan> roundTripTo)
{
    public NodeId Leader => leader;

    /// <summary>Returns null if nothing is known against a mirror.</summary>
    /// <param name="home">The instance's node, or null if it could be any of the candidates.</param>
    /// <param name="candidates">The nodes that could run the instance.</param>
    public string? FindObstacle(ComponentSpec spec, NodeId? home, List<Node> candidates)
    {
        if (candidates.Find(node => (home ?? node.Id) == node.Id && view.Find(node.Id) is { LacksFuse: true }) is { } withoutFuse)
        {
            return $"{withoutFuse.Name} has no /dev/fuse";
        }

        if (
            candidates.Where(node => (home ?? node.Id) == node.Id).Select(FindIsolation).OfType<string>().FirstOrDefault() is
            { } apart
        )
        {
            return apart;
        }

        var others = candidates.FindAll(node => node.Id != home);
        var full = others.FindAll(node => view.Find(node.Id) is { LacksStandbySpace: true });
        if (full.Count > 0 && others.Count - full.Count < (home is null ? 2 : 1))
        {
            return $"the disk of {full[0].Name} is too full for a standby";
        }

        var limit = SettingRule.StandbyMaxRoundTrip;
        return spec.StandbyMaxLossMs > 0 && FindLongRoundTripMs(candidates) is { } ms
            ? $"the round trip between the nodes is {ms:0} ms, more than the {limit.Read(state.Vars)} ms of {limit.Key}"
            : null;

        // Returns why no candidate can receive the writes of a node, or null if one can.
        string? FindIsolation(Node source)
        {
            string? ObstacleOf(Node other) => HiddenNodes.FindObstacle(state, source, other, isMirrored: true);
            var targets = candidates.Where(node => node.Id != source.Id);
            return targets.All(node => ObstacleOf(node) is not null) && targets.FirstOrDefault() is { } first
                ? $"{first.Name} {ObstacleOf(first)}"
                : null;
        }
    }

    /// <summary>Returns the round trip to the nearest standby, or null if that is short or unknown.</summary>
    public double? FindLongRoundTripMs(List<Node> candidates) =>
        FindRoundTripMs(candidates) is { } ms && ms > SettingRule.StandbyMaxRoundTrip.Read(state.Vars) ? ms : null;

    /// <summary>Only the leader's distances are known, so they stand for those between the other nodes.</summary>
    public double? FindRoundTripMs(List<Node> candidates) =>
        candidates.Exists(node => node.Id == leader)
            ? candidates.Where(node => node.Id != leader).Min(node => (double?)roundTripTo(node).TotalMilliseconds)
            : null;
}
