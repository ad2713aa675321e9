using Pryv.Consensus.Membership;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>The facts that only this node knows, and from which it derives alerts in addition to the replicated state.</summary>
/// <param name="Status">The node's status, complete except for the alerts.</param>
internal sealed record LocalFacts(NodeId Self, StatusReply Status, Configuration Configuration, DiskTrust Trust)
{
    /// <summary>The time since the node last knew of a leader, or null if that is unknown.</summary>
    public TimeSpan? WithoutLeader { get; init; }

    /// <summary>Describes data that a removed node still stores, or is empty.</summary>
    public string OrphanedHomes { get; init; } = "";

    public IReadOnlyList<(string Work, string Reason)> Faults { get; init; } = [];

    /// <summary>The ids of the nodes that reject this node, with their reasons.</summary>
    public IReadOnlyList<(string Node, string Reason)> Rejections { get; init; } = [];

    public static LocalFacts From(ClusterSession session, StatusReply status) =>
        new(new NodeId(session.NodeId), status, session.Configuration, session.Context.Trust)
        {
            WithoutLeader = (session as MemberSession)?.Absence.Current ?? session.LeaderSilence,
            OrphanedHomes = session.Notices.OrphanedHomes,
            Faults = session.Faults.Active,
            Rejections = [.. session.Notices.Rejections],
        };
}
