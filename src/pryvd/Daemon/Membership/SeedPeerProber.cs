using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Peers;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// Finds the cluster again after all node addresses have changed at once. While no leader is reachable, asks each peer in the
/// configuration file for its node id.
/// </summary>
internal sealed class SeedPeerProber(NodeHost host, ClusterSession session)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    public PeriodicTask Periodic =>
        new("searching for peers", ProbeInterval, _ => QueryPeersWithoutLeaderAsync()) { DelaysFirstRun = true };

    private Task QueryPeersWithoutLeaderAsync() =>
        session.LeaderSilence < ProbeInterval
            ? Task.CompletedTask
            : Task.WhenAll(host.Options.Peers.Select(peer => ProbeAsync($"{peer}")));

    private async Task ProbeAsync(string address)
    {
        try
        {
            var answer = await session
                .Channels.Client("", address)
                .HelloAsync(
                    new HelloRequest { ProtocolVersion = PeerProtocol.Version },
                    deadline: DateTime.UtcNow + RequestTimeout
                )
                .ResponseAsync;
            session.RecordPeerAddress(answer.NodeId, address);
        }
        catch (RpcException failure)
        {
            host.Logger.LogDebug("No peer answers at {Address}: {Reason}", address, failure.Status.Detail);
        }
    }
}
