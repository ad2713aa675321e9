using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Specs.Yaml;

namespace Pryvd.Membership;

/// <summary>
/// Joins a cluster automatically if peers and a token file are configured, as on a machine created from an image. Retries until
/// the node is in a cluster, whether through this join or a manual init or join. The status command shows why joining fails.
/// </summary>
internal static class AutoJoin
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(60);

    /// <summary>Returns when the node is in a cluster, or immediately if automatic joining is not configured.</summary>
    public static async Task RunAsync(NodeHost host, CancellationToken stop)
    {
        if (host.Options is not { Peers.Count: > 0, TokenFile: { } file })
        {
            return;
        }

        for (var backoff = MinBackoff; host.Phase == NodePhase.New; backoff = Backoff.Next(backoff, MaxBackoff))
        {
            try
            {
                await host.ChangeAsync(() => JoinAsync(host, file, stop));
            }
            catch (Exception failure) when (failure is RpcException or IdentityException)
            {
                var reason = failure is RpcException rpc ? ConnectionFailure.Reason(rpc) : failure.Message;
                host.SetError($"Automatic join has not succeeded yet: {reason}");
                host.Logger.LogWarning(
                    "Automatic join has not succeeded yet: {Reason} Retrying in {Seconds} s",
                    reason,
                    backoff.TotalSeconds
                );
                await Task.Delay(backoff, host.Clock, stop);
            }
        }
    }

    private static async Task<bool> JoinAsync(NodeHost host, string file, CancellationToken stop)
    {
        if (host.Phase != NodePhase.New)
        {
            return false;
        }

        var (text, error) = FileText.Decode(KeyFile.Read(file));
        var token = text?.Trim() ?? throw new IdentityException($"{file} {error}");
        host.Logger.LogInformation("Joining {Peers} automatically", string.Join(", ", host.Options.Peers));
        await JoinFlow.RunAsync(host, host.Options.Peers, token, "", [], until: null, stop);
        return true;
    }
}
