using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Net;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Leader;

/// <summary>
/// Handles joins, rejoins and certificate renewals on the leader. A node is admitted in two steps: the command that registers it
/// is committed, then the Raft membership is changed. If the leader crashes between the steps, the node's retry or
/// <see cref="LeaderDuties"/> repairs the state.
/// </summary>
internal sealed class Admissions(NodeHost host, Members members, CurrentLeaderLoop leaderLoop)
{
    private static readonly TimeSpan MinLeadershipTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(4);

    // Makes node admissions run one at a time. Otherwise two joining nodes could both take the last free slot for a Raft member.
    private readonly SemaphoreSlim _lock = new(1);

    public void Register(LeaderCalls leader)
    {
        leader.Register<AdmitRequest, AdmitReply>("/pryv.internal.v1.Admission/Admit", (request, actor, cancel) =>
            SerializedAsync(() => AdmitAsync(request, actor), cancel)
        );
        leader.Register<RejoinRequest, RejoinReply>("/pryv.internal.v1.Peer/Rejoin", (request, actor, cancel) =>
            SerializedAsync(() => RejoinAsync(request, actor), cancel)
        );
        leader.Register<RenewRequest, RenewReply>("/pryv.internal.v1.Peer/Renew", RenewAsync);
    }

    private async Task<T> SerializedAsync<T>(Func<Task<T>> step, CancellationToken cancel)
    {
        await _lock.WaitAsync(cancel);
        try
        {
            return await step();
        }
        finally
        {
            _lock.Release();
        }
    }

    private async Task<AdmitReply> AdmitAsync(AdmitRequest request, Actor actor)
    {
        var session = host.RequireMember();
        var token = ParseToken(request.Token);
        var csr = ReadRequest(request.CertificateRequest);
        var state = session.Store.Read().State;
        RequireUsable(
            state,
            token,
            request.Node?.Name ?? "",
            csr,
            ExpiryTimeOf(session, state.Tokens.GetValueOrDefault(token.Id))
        );
        var record = request.Node ?? throw Errors.Invalid("The request does not specify a node.");
        RequireCompatible(record);
        var known = state.Nodes.FindActive(record.Name);
        RequireNameFree(session, known, csr);
        RequireNewMember(session, known, csr, record.Member);

        if (record.Group == DaemonOptions.DefaultGroup && state.Commissioned.ContainsKey(record.Name))
        {
            // A node without a configured group reports the default group. In that case, use the group that the cluster has
            // stored for this node name.
            record.Group = state.Commissioned[record.Name].Group is { Length: > 0 } remembered ? remembered : record.Group;
        }

        record.Id = known?.Id.Value ?? MemberIds.NewNodeId();
        record.Member =
            IsManager(state, record) && IsMember(session, state, state.Tokens[token.Id].Role, record.Id) ? record.Member : "";
        var isOld = record.CommandVersion < FeatureVersions.HiddenNodes;
        if (isOld && state.Nodes.Active.FirstOrDefault(node => node.IsHidden()) is { } hidden)
        {
            throw Errors.Conflict(
                $"Node {hidden.Name} accepts no connections, which needs pryvd "
                    + $"{CommandVersions.ReleaseOf(FeatureVersions.HiddenNodes)} on all nodes. Upgrade the new node first."
            );
        }

        if (isOld || CommandVersions.FindNodeBehind(state, FeatureVersions.HiddenNodes) is not null)
        {
            await RequireReachableAsync(session, record);
        }

        using var authority = OpenAuthority(session);
        var issued = authority.Issue(
            request.CertificateRequest.ToByteArray(),
            new CertifiedName(session.Identity.Cluster.ClusterId, record.Id),
            ValidityOf(session.Time),
            session.Time.Now
        );
        record.Certificate = LocalNodeInfo.CertificateOf(issued);

        var command = new AdmitNode
        {
            TokenId = token.Id,
            TokenHash = ByteString.CopyFrom(token.Hash()),
            Node = record,
        };
        command.Vars.AddRange(VarWrites.ForNode(request.Vars, record.Name));
        SealedWrites.SealIfSecret(host, command.Vars);
        var envelope = RequestIds.Envelope("", actor, "join");
        envelope.AdmitNode = command;
        var reply = await LeaderCalls.ProposeAsync(session, envelope);
        await AddMemberAsync(session, reply.Node);
        host.Logger.LogInformation(
            "Node {Node} was admitted as {Member}",
            reply.Node.Name,
            reply.Node.Member.Length > 0 ? $"member {reply.Node.Member}" : "an observer"
        );
        return Answer(session, reply.Node);
    }

    /// <summary>
    /// Connects back to a new node. Nodes of 0.10 neither open nor use spare connections, so a cluster with one has no hidden nodes.
    /// </summary>
    /// <exception cref="RpcException">The connection failed. The status makes the node retry until its join times out.</exception>
    private static async Task RequireReachableAsync(MemberSession session, NodeRecord record)
    {
        var address = HostAndPort.Parse(record.Address, DaemonOptions.DefaultPeerPort)
            ?? throw Errors.Invalid($"'{Clip.To(record.Address, Limits.AddressCharacters)}' is not a valid address.");
        using var deadline = new CancellationTokenSource(ConnectTimeout);
        try
        {
            (await TcpDialer.ConnectAsync(address.Host, address.Port, deadline.Token)).Dispose();
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException)
        {
            var reason = failure is SocketException ? failure.Message : $"no answer within {ConnectTimeout.TotalSeconds:F0} s";
            throw new RpcException(
                new Status(
                    StatusCode.DeadlineExceeded,
                    $"the leader {session.NodeName} cannot connect back to this node at {address} ({reason}). Open TCP port "
                        + $"{address.Port} in this machine's firewall, or set 'advertise' to an address that the other nodes reach. "
                        + $"With pryvd {CommandVersions.ReleaseOf(FeatureVersions.HiddenNodes)} on all nodes, the port may stay closed"
                )
            );
        }
    }

    /// <summary>After days without power, the cluster time stays in the past for an hour, but the older tokens have expired.</summary>
    private static long ExpiryTimeOf(MemberSession session, Token? token) =>
        session.Time.NowMs + (token?.Created > session.TokensOfLeapAfter ? 0 : (long)session.Time.IgnoredLeap.TotalMilliseconds);

    /// <summary>A joining machine checks certificates against its own clock, which has not missed an outage.</summary>
    private static TimeSpan ValidityOf(ClusterClock time) =>
        ClusterAuthority.DefaultValidity + (time.IgnoredLeap < Health.ClusterTime.MaxOutage ? time.IgnoredLeap : TimeSpan.Zero);

    /// <summary>The command compares only with the cluster version, which stays low until a newer feature is used.</summary>
    internal static void RequireCompatible(NodeRecord record)
    {
        if (record.CommandVersion < CommandVersions.Floor)
        {
            throw Errors.Conflict(
                $"The node runs pryvd {CommandVersions.ReleaseOf(record.CommandVersion)}, which is too old for this cluster. Install "
                    + $"{CommandVersions.ReleaseOf(CommandVersions.Known)} on it first."
            );
        }
    }

    private async Task<RejoinReply> RejoinAsync(RejoinRequest request, Actor actor)
    {
        var session = host.RequireMember();
        var node = session.Store.Read().State.Nodes.Find(new NodeId(request.NodeId))
            ?? throw Errors.NotFound($"The cluster has no node {request.NodeId}; join with a new token.");
        if (request.Candidate && node.Role == NodeRole.Observer)
        {
            throw new RpcException(
                new Status(StatusCode.PermissionDenied, $"Node {node.Name} joined as an observer and cannot become a voter.")
            );
        }

        var isObserver = node.Member.IsNone && !request.Candidate;
        var member =
            isObserver && request.DiskMs == 0
                ? ""
                : await ReadmitAsync(session, node, request, isObserver ? "" : request.NewMember, request.DiskMs, actor);
        var answer = new RejoinReply
        {
            ClusterId = session.Identity.Cluster.ClusterId,
            Epoch = session.LogIdentity.Epoch.Value,
            Member = member,
            Starts = member.Length > 0 ? 0 : DiskCopies.StartsOf(node, MemberId.None),
            Hours = member.Length > 0 ? 0 : DiskCopies.HoursOf(node, MemberId.None),
        };
        answer.Peers.AddRange(PeersOf(session));
        return answer;
    }

    private async Task<RenewReply> RenewAsync(RenewRequest request, Actor actor, CancellationToken cancel)
    {
        var session = host.RequireMember();
        using var authority = OpenAuthority(session);
        var issued = authority.Issue(
            request.CertificateRequest.ToByteArray(),
            new CertifiedName(session.Identity.Cluster.ClusterId, request.NodeId),
            ValidityOf(session.Time),
            session.Time.Now
        );
        var envelope = RequestIds.Envelope("", actor, "renewal");
        envelope.RenewCertificate = new RenewCertificate
        {
            NodeId = request.NodeId,
            Certificate = LocalNodeInfo.CertificateOf(issued),
            SealingKey = request.SealingKey,
        };
        await LeaderCalls.ProposeAsync(session, envelope);
        return new RenewReply { Certificate = ByteString.CopyFrom(issued.Der) };
    }

    /// <summary>
    /// Assigns a new Raft member id to a rejoining node and returns the id. Returns an empty string for an observer, which is not
    /// a Raft member.
    /// </summary>
    private async Task<string> ReadmitAsync(
        MemberSession session,
        Node node,
        RejoinRequest request,
        string newMember,
        long diskMs,
        Actor actor
    )
    {
        var cause = request switch
        {
            { Candidate: true } => "the cluster needed another Raft member",
            { DiskMs: > 0 } => "the node's disk was restored from an older copy",
            { Superseded: true } => "the cluster was recovered without the node",
            _ => "the node's log was lost",
        };
        var envelope = RequestIds.Envelope("", actor, cause);
        envelope.RejoinNode = new RejoinNode
        {
            NodeId = request.NodeId,
            OldMember = node.MemberText,
            NewMember = newMember,
            Address = request.Address,
            DiskMs = diskMs,
        };
        if (diskMs > 0)
        {
            RequireReports(session);
            envelope.RejoinNode.Standbys.Add(StandbysOf(session, node.Id));
        }

        if (MemberId.TryParse(newMember, out var requested) && session.Configuration.IsVoter(requested))
        {
            throw Errors.Conflict($"Member {newMember} is already a voter; a node with a new log must use a new member id.");
        }

        var reply = await LeaderCalls.ProposeAsync(session, envelope);
        await AddMemberAsync(session, reply.Node);
        return reply.Node.Member;
    }

    /// <summary>
    /// For each instance on the node, returns when its standby copy was taken. Instances with no reported copy are omitted.
    /// </summary>
    private Dictionary<string, long> StandbysOf(MemberSession session, NodeId node) =>
        (
            from assignment in session.Store.Read().State.Running.Assignments.On(node)
            where assignment.Standby is not null
            let copy = leaderLoop.Input?.View.Find(assignment.Standby!.Value)?.Standbys.GetValueOrDefault(assignment.Instance)
            where copy is not null
            select (assignment.Instance, copy!.SnapshotTimeMs)
        ).ToDictionary(item => $"{item.Instance}", item => item.SnapshotTimeMs);

    /// <summary>
    /// Whether the node has the manager role. Roles are tags, and tags set in the cluster override those that the node reports.
    /// </summary>
    private static bool IsManager(ClusterState state, NodeRecord record) =>
        Duties.Has(
            TagSet.From(record.Tags),
            state.Commissioned.GetValueOrDefault(record.Name)?.Tags ?? TagSet.Empty,
            Duty.Manager
        );

    /// <summary>
    /// Whether a joining node becomes a Raft member. A node configured as an observer never does, and a node configured as a
    /// voter or witness always does. Any other node becomes a member if the limit on members has not been reached.
    /// </summary>
    private static bool IsMember(MemberSession session, ClusterState state, NodeRole role, string node) =>
        role switch
        {
            NodeRole.Observer => false,
            NodeRole.Auto => session
                .Configuration.Members.Values.Where(m => m.Node != node && m.Wanted != WantedRole.Observer)
                .DistinctBy(m => m.Node)
                .Count() < state.Settings.Members,
            _ => true,
        };

    private async Task AddMemberAsync(MemberSession session, NodeRecord node)
    {
        if (!MemberId.TryParse(node.Member, out var id))
        {
            await RemovePreviousMembersAsync(session, node.Id);
            return;
        }

        if (session.Runner.Status.Configuration.Members.ContainsKey(id))
        {
            return;
        }

        var wanted = Enum.Parse<WantedRole>(node.Role, ignoreCase: true);
        var member = new Member(id, node.Id, node.Address, MemberRole.Learner, wanted);
        try
        {
            await members.ChangeAsync(session, () => Autopilot.Replace(session.Runner.Status.Configuration, member).Changes);
        }
        catch (RpcException busy) when (busy.StatusCode == StatusCode.FailedPrecondition)
        {
            // The request timed out waiting for other membership changes. The node is already registered and will retry.
            throw new RpcException(new Status(StatusCode.DeadlineExceeded, busy.Status.Detail));
        }
    }

    /// <summary>
    /// When a node rejoins as an observer (outside the Raft group), removes its old member ids from the Raft configuration.
    /// </summary>
    private async Task RemovePreviousMembersAsync(MemberSession session, string node)
    {
        foreach (var previous in session.Configuration.Members.Values.Where(m => m.Node == node))
        {
            await members.RemoveAsync(session, previous.Id);
        }
    }

    private AdmitReply Answer(MemberSession session, NodeRecord node)
    {
        var reply = new AdmitReply
        {
            ClusterId = session.Identity.Cluster.ClusterId,
            ClusterName = session.Identity.Cluster.ClusterName,
            Epoch = session.LogIdentity.Epoch.Value,
            NodeId = node.Id,
            Certificate = node.Certificate.Der,
            AuthorityCertificate = session.Store.Read().State.Cluster!.TrustedAuthority,
            Member = node.Member,
        };
        reply.Peers.AddRange(PeersOf(session));
        return reply;
    }

    private ClusterAuthority OpenAuthority(MemberSession session)
    {
        var cluster = session.Store.Read().State.Cluster ?? throw new NotLeaderException();
        using var ring = ClusterKeyLoader.RequireAll(host);
        return ClusterAuthority.Load(cluster, ClusterKeyLoader.RequireCurrent(ring, cluster));
    }

    private static IEnumerable<PeerAddress> PeersOf(MemberSession session) =>
        session.Runner.Status.Configuration.All.Select(m => new PeerAddress
        {
            NodeId = m.Node,
            Member = m.Id.ToString(),
            Address = m.Address,
        });

    private static JoinToken ParseToken(string text)
    {
        try
        {
            return JoinToken.Parse(text);
        }
        catch (IdentityException malformed)
        {
            throw Errors.Invalid(malformed.Message);
        }
    }

    private static NodeCertificateRequest ReadRequest(ByteString der)
    {
        try
        {
            return NodeCertificateRequest.Read(der.ToByteArray());
        }
        catch (IdentityException malformed)
        {
            throw Errors.Invalid(malformed.Message);
        }
    }

    /// <summary>
    /// Rejects an unusable token early, to avoid the cost of signing a certificate. The authoritative check happens when the
    /// command is applied.
    /// </summary>
    private static void RequireUsable(
        ClusterState state,
        JoinToken token,
        string name,
        NodeCertificateRequest request,
        long nowMs
    )
    {
        if (!state.Tokens.TryGetValue(token.Id, out var stored) || !token.Matches(stored.Hash.Span))
        {
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    "The token is unknown to the cluster; create one on a member with 'pryvd token create'."
                )
            );
        }

        var tokenState = stored.StateAt(nowMs);
        var isRepeat =
            (stored.IsUsed && stored.UsedKeyHash.Span.SequenceEqual(request.KeyHash))
            || stored.FindRetryingNode(state.Nodes, name, request.KeyHash) is not null;
        if (tokenState != "usable" && !isRepeat)
        {
            var users = stored.Count > 1 ? $"{stored.Count} nodes" : $"node {stored.UsedByName}";
            var by = stored.IsUsed ? $", by {users}" : "";
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    $"Token {token.Id} is {tokenState}{by}; create a new one on a member with 'pryvd token create'."
                )
            );
        }
    }

    /// <summary>
    /// Rejects a Raft member id that is already in use, unless the request is a retry with the same key. Otherwise a node that
    /// lost its log could vote again under its old id.
    /// </summary>
    private static void RequireNewMember(MemberSession session, Node? known, NodeCertificateRequest request, string member)
    {
        var isRepeat =
            known is not null && known.MemberText == member && known.Certificate.KeyHash.Span.SequenceEqual(request.KeyHash);
        if (MemberId.TryParse(member, out var id) && session.Configuration.Find(id) is not null && !isRepeat)
        {
            throw Errors.Conflict($"Member id {member} is in use; a node with a new log must use a new member id.");
        }
    }

    /// <summary>Rejects the join if a responsive node already uses the name.</summary>
    private void RequireNameFree(MemberSession session, Node? known, NodeCertificateRequest request)
    {
        if (known is null || known.Certificate.KeyHash.Span.SequenceEqual(request.KeyHash))
        {
            return;
        }

        RequireReports(session);
        var progress = session.Runner.Status.Members.FirstOrDefault(m => m.Id == known.Member);
        var isResponsive = progress is { EverHeard: true } ? progress.SilentTicks < 100 : leaderLoop.IsReporting(known.Id);
        if (known.Member == session.LogIdentity.Member || isResponsive)
        {
            throw new RpcException(
                new Status(
                    StatusCode.AlreadyExists,
                    $"Node {known.Name} at {known.Address} belongs to the cluster and is responding. Choose another name with --name, or decommission it first."
                )
            );
        }
    }

    /// <summary>Asks the caller to retry shortly if this leader was just elected and has no node reports yet.</summary>
    private static void RequireReports(MemberSession session)
    {
        var reportsDue = 2 * HealthTiming.From(session.Store.Read().State).ReportInterval;
        if (session.LedFor < (reportsDue > MinLeadershipTime ? reportsDue : MinLeadershipTime))
        {
            throw new NotLeaderException();
        }
    }
}
