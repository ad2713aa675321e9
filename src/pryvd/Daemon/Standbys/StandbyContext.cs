using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Mirroring;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Agent.Runner;

/// <summary>The dependencies of the standbys on this node.</summary>
internal sealed record StandbyContext(
    ClusterSession Session,
    LeaderCalls Leader,
    AgentPaths Paths,
    IDriver Driver,
    MirrorReceiver Receiver,
    StandbyRegistry Registry
)
{
    public PositionWitnesses Witnesses { get; } = new(Session);

    public SpaceMonitor Space => Receiver.Space;

    public NodeId Node => new(Session.NodeId);

    public ClusterState State => Session.Store.Read().State;

    /// <summary>The cluster time.</summary>
    public long NowMs => Session.Time.NowMs;

    public ILogger Logger => Session.Context.Logger;
}
