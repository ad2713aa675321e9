using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Rpc;

namespace Pryvd.Membership;

/// <summary>
/// Joins a cluster with a token. Until the leader has admitted the node, only the node's private key is stored locally. A retry
/// with the same token and key gets the same reply from the leader.
/// </summary>
internal static class JoinFlow
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Joins the cluster and returns once the node is running as part of it. The caller must still wait for the state to be
    /// replicated.
    /// </summary>
    /// <param name="until">The deadline for retrying the join, or null to try each peer once.</param>
    /// <param name="onRetry">Receives the reason for a failed attempt, whenever it is a new one.</param>
    public static async Task RunAsync(
        NodeHost host,
        IReadOnlyList<HostAndPort> peers,
        string tokenText,
        string group,
        IEnumerable<VarWrite> vars,
        DateTime? until,
        CancellationToken cancel,
        Func<string, Task>? onRetry = null
    )
    {
        var token = JoinToken.Parse(tokenText);
        var request = CreateRequest(host, tokenText, group, vars);
        var reply = await RequestWithRetryAsync(host, peers, token, request, until, onRetry, cancel);
        if (AuthorityFingerprint.FromEncoded(reply.AuthorityCertificate.Span).Equals(token.Authority))
        {
            Install(host, reply);
            await host.StartSessionAsync();
            return;
        }

        throw new IdentityException(
            "The peer returned a CA certificate that does not match the join token. Do not trust that peer."
        );
    }

    private static AdmitRequest CreateRequest(NodeHost host, string token, string group, IEnumerable<VarWrite> vars)
    {
        using var key = host.IdentityFolder.NextKey();
        var request = new AdmitRequest
        {
            ProtocolVersion = PeerProtocol.Version,
            Token = token,
            CertificateRequest = ByteString.CopyFrom(NodeCertificateRequest.Create(key)),
            Node = LocalNodeInfo.CreateRecord(host, "", MemberIds.New().ToString(), group, null),
        };
        request.Vars.AddRange(vars);
        return request;
    }

    private static async Task<AdmitReply> RequestWithRetryAsync(
        NodeHost host,
        IReadOnlyList<HostAndPort> peers,
        JoinToken token,
        AdmitRequest request,
        DateTime? until,
        Func<string, Task>? onRetry,
        CancellationToken cancel
    )
    {
        RpcException? previous = null;
        while (true)
        {
            // A retry ends at the deadline, so that the caller gets the last cause instead of a bare timeout.
            using var retry = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            if (previous is not null)
            {
                retry.CancelAfter(TimeSpan.FromTicks(Math.Max(0, (until!.Value - DateTime.UtcNow).Ticks)));
            }

            try
            {
                return await TryPeersAsync(host, peers, token, request, retry.Token);
            }
            catch (RpcException) when (previous is not null && retry.IsCancellationRequested)
            {
                throw previous;
            }
            catch (RpcException failure)
                when (failure.StatusCode == StatusCode.Unavailable && DateTime.UtcNow + RetryDelay < until)
            {
                if (onRetry is not null && failure.Status.Detail != previous?.Status.Detail)
                {
                    await onRetry(failure.Status.Detail);
                }

                previous = failure;
                host.Logger.LogInformation("{Reason} Retrying", failure.Status.Detail);
                await Task.Delay(RetryDelay, host.Clock, cancel);
            }
        }
    }

    private static async Task<AdmitReply> TryPeersAsync(
        NodeHost host,
        IReadOnlyList<HostAndPort> peers,
        JoinToken token,
        AdmitRequest request,
        CancellationToken cancel
    )
    {
        var failures = new List<string>();
        var wasAnswered = false;
        foreach (var peer in peers)
        {
            try
            {
                // On a machine with several networks, advertise the address that this peer sees.
                await host.OwnAddress.RefreshAsync([$"{peer}"]);
                request.Node.Address = host.Address;
                return await RequestAdmissionAsync(host, peer, token, request, cancel);
            }
            catch (RpcException failure)
                when (failure.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Internal)
            {
                failures.Add($"{peer}: {ConnectionFailure.Reason(failure)}");
                wasAnswered |= failure is { StatusCode: StatusCode.DeadlineExceeded, Status.Detail.Length: > 0 };
            }
        }

        var advice = wasAnswered
            ? ""
            : " Check that the address is correct, that pryvd is running on the peer, and that its peer port is open.";
        throw new RpcException(
            new Status(
                StatusCode.Unavailable,
                $"No peer admitted this node. {string.Join("; ", failures)}.{advice} The token can be used again."
            )
        );
    }

    private static async Task<AdmitReply> RequestAdmissionAsync(
        NodeHost host,
        HostAndPort peer,
        JoinToken token,
        AdmitRequest request,
        CancellationToken cancel
    )
    {
        string? rejection = null;
        var handler = GrpcTransport.Tcp();
        handler.SslOptions = PeerTls.Joiner(token.Authority, host.Clock, check => rejection = check.Reason);
        using var channel = GrpcChannel.ForAddress(
            $"https://{peer}",
            new GrpcChannelOptions { HttpHandler = new ConnectTimeoutHandler(handler), DisposeHttpClient = true }
        );
        try
        {
            return await new Admission.AdmissionClient(channel)
                .AdmitAsync(request, deadline: DateTime.UtcNow + RequestTimeout, cancellationToken: cancel)
                .ResponseAsync;
        }
        catch (RpcException) when (rejection is not null)
        {
            throw new RpcException(
                new Status(
                    StatusCode.FailedPrecondition,
                    $"{peer} does not belong to the cluster that issued the token. {rejection}"
                )
            );
        }
    }

    private static void Install(NodeHost host, AdmitReply reply)
    {
        PreviousMembershipData.MoveAside(host.Folder, "before-join", host.Clock.GetUtcNow());
        InitialNodeData.Create(host.Folder, reply.ClusterId, reply.Member, new Epoch(reply.Epoch));
        DurableFile.CreateFolder(host.Folder.IdentityPath);
        new PeerAddressFile(host.Folder.PeersPath, reply.NodeId).Remember(reply.Peers);
        host.IdentityFolder.KeyStore.Drop();
        host.IdentityFolder.Install(
            new ClusterFile(reply.ClusterId, reply.ClusterName, reply.NodeId, host.Options.Name),
            reply.Certificate.ToByteArray(),
            reply.AuthorityCertificate.ToByteArray()
        );
    }
}
