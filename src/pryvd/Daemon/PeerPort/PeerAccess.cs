using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.PeerPort;

/// <summary>
/// Authenticates every call on the peer port. The TLS handshake accepts any certificate, so that a rejected caller can be told
/// the reason. Certificate revocation is checked on every call. The validation of the certificate chain is cached per connection
/// until this node's cluster membership changes.
/// </summary>
internal sealed class PeerAccess(NodeHost host)
{
    private readonly ConditionalWeakTable<X509Certificate2, CachedCheck> _checked = [];

    /// <summary>Authenticates the calling node and returns its id. A node may make requests only on its own behalf.</summary>
    /// <exception cref="RpcException">The caller does not belong to the cluster, or no longer does.</exception>
    public string RequireNode(ServerCallContext context) => RequireNode(context.GetHttpContext().Features);

    /// <inheritdoc cref="RequireNode(ServerCallContext)"/>
    /// <param name="connection">Features of the connection.</param>
    public string RequireNode(IFeatureCollection connection)
    {
        var certificate = connection.Get<ITlsConnectionFeature>()?.ClientCertificate;
        var session = host.RequireSession();
        var check = certificate is null ? session.Certificates.CheckClient(null) : Check(session, certificate);

        if (!check.IsMember)
        {
            throw Deny(check.Reason);
        }

        var view = session.Store.Read();
        var node = view.State.Nodes.Find(new NodeId(check.Name!.NodeId));
        return
            view.IsRevoked(check.Serial!)
            || node is { IsRemoved: true }
            || (
                node is null
                && NodeTransactionExtensions.MayBePrunedRevocation(view.State, certificate!.NotAfter.ToUniversalTime())
            )
            ? throw Deny(
                $"Node {node?.Name ?? check.Name.NodeId} was removed from the cluster and its certificate revoked. To "
                    + "rejoin, run 'pryvd leave --force' on that node and join with a new token."
            )
            : check.Name.NodeId;
    }

    /// <summary>
    /// Like <see cref="RequireNode(IFeatureCollection)"/>, but a node that has no state yet checks only the certificate's issuer,
    /// as it does for the peers that it asks before it starts.
    /// </summary>
    public string RequireNodeEvenAtStart(IFeatureCollection connection)
    {
        if (host.Phase == NodePhase.Running || host.Identity is not { } identity)
        {
            return RequireNode(connection);
        }

        var certificate = connection.Get<ITlsConnectionFeature>()?.ClientCertificate;
        var check = new PeerCertificates(identity.Authority, _ => false).CheckClient(certificate);
        return check.IsMember ? check.Name!.NodeId : throw Deny(check.Reason);
    }

    /// <summary>
    /// Whether the caller was removed from the cluster or replaced by another machine, according to this node's state.
    /// </summary>
    /// <exception cref="RpcException">The caller never belonged to the cluster.</exception>
    public bool IsRemoved(ServerCallContext context)
    {
        var certificate = context.GetHttpContext().Features.Get<ITlsConnectionFeature>()?.ClientCertificate;
        var session = host.RequireSession();
        var check = session.Certificates.CheckClient(certificate);
        if (
            check.Verdict == PeerVerdict.UntrustedAuthority
            && session.Store.Read().State.Nodes.Removed.Any(old => old.Certificate.Der.Span.SequenceEqual(certificate!.RawData))
        )
        {
            // The keys were rotated after the node's removal. The node must still learn that it has to stop its instances.
            return true;
        }

        if (check is not { Verdict: PeerVerdict.Accepted or PeerVerdict.Revoked, Name: { } name, Serial: { } serial })
        {
            throw Deny(check.Reason);
        }

        var view = session.Store.Read();
        var node = view.State.Nodes.Find(new Model.NodeId(name.NodeId));
        return node is { IsRemoved: true } || (view.IsRevoked(serial) && node?.Certificate.Serial != serial);
    }

    /// <summary>
    /// Validates a client certificate. The result is cached until this node's identity is loaded again, which happens when its
    /// cluster membership or its trusted CA changes.
    /// </summary>
    private PeerCheck Check(ClusterSession session, X509Certificate2 certificate)
    {
        var identity = session.Identity;
        if (_checked.TryGetValue(certificate, out var cached) && ReferenceEquals(cached.Identity, identity))
        {
            return cached.Check;
        }

        var check = session.Certificates.CheckClient(certificate);
        _checked.AddOrUpdate(certificate, new CachedCheck(identity, check));
        return check;
    }

    private sealed record CachedCheck(NodeIdentity Identity, PeerCheck Check);

    /// <summary>Authorizes a call that a node makes on behalf of an operator.</summary>
    /// <exception cref="RpcException">The node does not belong to the cluster, or its operators may not make this
    /// call.</exception>
    public void RequireOperator(ServerCallContext context, IMessage request) =>
        RequireOperator(RequireNode(context), context.Method, MethodAccess.RevealsSecrets(request));

    /// <param name="node">The calling node.</param>
    /// <param name="method">The method that the operator called.</param>
    /// <param name="revealsSecrets">Whether the reply to the call would contain secrets.</param>
    /// <exception cref="RpcException">Operators on that node may not make this call.</exception>
    public void RequireOperator(string node, string method, bool revealsSecrets)
    {
        if (
            (revealsSecrets || MethodAccess.IsWrite(method))
            && host.RequireSession().Store.Read().State.Nodes.Find(new NodeId(node)) is { } callerNode
            && !callerNode.MayOperate()
        )
        {
            throw Deny(callerNode.ReadOnlyMessage());
        }
    }

    /// <exception cref="RpcException">A node made a request on behalf of another node.</exception>
    public static void RequireSelf(string subjectNode, string node)
    {
        if (subjectNode != node)
        {
            throw Deny($"Node {node} made a request for node {subjectNode}; a node may act only for itself.");
        }
    }

    private static RpcException Deny(string reason) => new(new Status(StatusCode.PermissionDenied, reason));
}
