using Pryv.Consensus.Membership;
using Pryv.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Alerts;

/// <summary>Facts that only this node knows. They are used, together with the replicated state, to build alerts.</summary>
/// <param name="Status">The node's status, without the alerts.</param>
internal sealed record LocalNodeState(NodeId Self, StatusReply Status, Configuration Configuration, DiskTrust Trust)
{
    /// <summary>The time since the node last knew of a leader, or null if that is unknown.</summary>
    public TimeSpan? WithoutLeader { get; init; }

    /// <summary>If this node was removed from the cluster, describes the data that it still stores. Otherwise empty.</summary>
    public string OrphanedHomes { get; init; } = "";

    public IReadOnlyList<(string Work, string Reason)> Faults { get; init; } = [];

    /// <summary>The ids of the nodes that reject this node, with their reasons.</summary>
    public IReadOnlyList<(string Node, string Reason)> Rejections { get; init; } = [];

    /// <summary>
    /// The nodes that would be declared dead if failure detection were not paused. Null unless this node is the leader.
    /// </summary>
    public IReadOnlyList<NodeId>? Silent { get; init; } = [];

    /// <summary>The nodes that keep failing, according to their history on this node's disk.</summary>
    public IReadOnlyList<(Model.Node Node, FailureSeries Failures)> Flapping { get; init; } = [];

    public static LocalNodeState From(ClusterSession session, StatusReply status) =>
        new(new NodeId(session.NodeId), status, session.Configuration, session.Context.Trust)
        {
            WithoutLeader = (session as MemberSession)?.Absence.Current ?? session.LeaderSilence,
            OrphanedHomes = session.Notices.OrphanedHomes,
            Faults = session.Faults.Active,
            Rejections = [.. session.Notices.Rejections(session.Clock)],
            Flapping = [.. FlappingNodes.List(session.Store.Read(), session.Time.NowMs)],
            Silent = session.Leads ? session.Notices.Silent : null,
        };
}
