using Pryv.Internal.V1;
using Pryvd.Peers;

namespace Pryvd.Sessions.Observer;

/// <summary>Builds the status that a node sends to the observers that replicate the cluster state from it.</summary>
internal static class PullStatus
{
    public static Standing Create(ClusterSession session)
    {
        var leader = session.Leads ? new PeerEndpoint(session.NodeId, session.Context.Own.Current) : session.Leader;
        return new Standing
        {
            Commit = session.Commit.Value,
            Applied = session.Store.Applied.Value,
            Term = session.Term.Value,
            LeaderNode = leader?.Node ?? "",
            LeaderAddress = leader?.Address ?? "",
            AgeMs = (long?)session.LeaderSilence?.TotalMilliseconds ?? -1,
            StateAgeMs = (long?)session.Age?.TotalMilliseconds ?? -1,
            Depth = session.Depth ?? -1,
        };
    }
}
