using System.Buffers;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Peers;
using Pryvd.Peers.Links;
using Pryvd.Sessions;

namespace Pryvd.PeerPort;

/// <summary>
/// The receiving end of a connection for consensus messages. Messages are passed to the Raft replica on the reading thread.
/// </summary>
internal sealed class MessageLink(NodeHost host, PeerAccess access, ConnectionContext connection) : ILinkHandler
{
    private const int MaxOpeningBytes = 1024;

    /// <summary>
    /// Maximum number of standby copies listed in a reply to a peer. Each list entry is under 100 bytes, so the list fills at
    /// most half of the maximum reply size.
    /// </summary>
    private const int MaxStandbys = LinkRecords.MaxAnswerBytes / 200;

    /// <summary>How long a peer may take to identify itself after opening a connection.</summary>
    private static readonly TimeSpan OpeningTimeout = TimeSpan.FromSeconds(10);

    public async Task ReceiveAsync(CancellationToken closed)
    {
        var node = access.RequireNode(connection.Features);
        var opening = await ReadOpeningAsync(closed);
        var opened = host.RequireSession();
        if (node != opened.NodeId || opening.Start is null)
        {
            SessionCheck.Require(host, opened, node, opening.ProtocolVersion, opening.ClusterId, new Epoch(opening.Epoch));
        }

        if (opening.Start is { } question)
        {
            await AnswerAsync(new LinkAnswer { Start = AnswerTo(question, new Epoch(opening.Epoch), node, opened) });
            return;
        }

        var session =
            opened as MemberSession
            ?? throw new RpcException(
                new Status(StatusCode.FailedPrecondition, "This node is an observer and takes no part in consensus.")
            );
        Introduce(session, node, opening);
        session.Transport.OnPeerConnected(node, opening.Address);
        var answeredAt = host.Clock.GetTimestamp();
        await AcceptAsync(session);
        InlineCompletions.Enable(connection);
        await LinkRecords.ReadAsync(connection.Transport.Input, HandleRecordsAsync, closed);

        async ValueTask<ReadOnlySequence<byte>> HandleRecordsAsync(ReadOnlySequence<byte> received)
        {
            // Authenticate the peer. The connection is closed later if the peer's certificate is revoked or this node stops
            // taking part in the cluster.
            access.RequireNode(connection.Features);
            RequireSameSession(session);
            while (LinkRecords.TryRead(ref received, PeerProtocol.MaxMessageBytes, out var record))
            {
                session.Receive(Decode(session, record.ToArray(), node), node);
            }

            if (host.Clock.GetElapsedTime(answeredAt) >= LinkHeartbeat.AckInterval)
            {
                answeredAt = host.Clock.GetTimestamp();
                await AcceptAsync(session);
            }

            return received;
        }
    }

    public Task RejectAsync(RpcException rejection) =>
        AnswerAsync(
            new LinkAnswer
            {
                Status = (int)rejection.StatusCode,
                Message = rejection.Status.Detail,
                NewerEpoch = (rejection as EpochOverException)?.Newer.Value ?? 0,
            }
        );

    /// <summary>
    /// Registers the address of a peer that is missing from this node's Raft configuration. The peer may be a leader that joined
    /// while this node was down. Such a leader can bring this node up to date only if it receives replies (Raft thesis, section
    /// 4.2.2).
    /// </summary>
    private static void Introduce(MemberSession session, string node, LinkOpening opening)
    {
        var member = new MemberId(opening.Member);
        if (!member.IsNone && opening.Address.Length > 0 && session.Configuration.Find(member) is null)
        {
            RequireTrusted(session, node);
            session.Transport.Introduce([new Member(member, node, opening.Address, MemberRole.Learner)]);
        }
    }

    /// <summary>
    /// Answers the query that a peer sends when it starts. If the peer uses this node's id, it is reported as a clone of this
    /// machine. The exception is a peer from after a cluster recovery (a later epoch).
    /// </summary>
    private StartAnswer AnswerTo(StartQuestion question, Epoch epoch, string node, ClusterSession session)
    {
        if (
            node == session.NodeId
            && epoch <= session.Epoch
            && question.Run != host.CloneDetector.RunId
            && host.CloneDetector.RecordProbe(question.Address)
        )
        {
            host.Logger.LogWarning("A clone of this machine was started at {Address} and was rejected", question.Address);
        }

        var (known, member) = (session.Store.Read().State.Nodes.Find(new NodeId(node)), new MemberId(question.Member));
        var progress = session is MemberSession { Leads: true } leader
            ? leader.Runner.Status.Members.FirstOrDefault(item => item.Id == member)
            : null;
        return new StartAnswer
        {
            Run = host.CloneDetector.RunId,
            Epoch = session.Epoch.Value,
            Addresses = { known is null ? [] : session.Channels.Addresses.CandidatesFor(node, known.Address) },
            Acknowledged = progress?.Match.Value ?? 0,
            Starts = known is null ? 0 : DiskCopies.StartsOf(known, member),
            Hours =
                known is null || !(session.LeaderSilence < StartCheck.ReminderInterval) ? 0 : DiskCopies.HoursOf(known, member),
            Commit = session.Commit.Value,
            Leads = session.Leads,
            ConnectedFrom = host.Dialer.FindOtherRun(node, question.Run) ?? "",
            Standbys = { question.WithStandbys ? StandbysOf(new NodeId(node), session) : [] },
        };
    }

    /// <summary>For each instance on the given node, returns when this node's standby copy of its data was taken.</summary>
    private Dictionary<string, long> StandbysOf(NodeId home, ClusterSession session)
    {
        var (running, self) = (session.Store.Read().State.Running, new NodeId(session.NodeId));
        var assigned = running
            .Assignments.On(home)
            .Where(assignment =>
                assignment.HomeFrom == 0 && (assignment.Standby == self || assignment.History.PreviousStandby == self)
            )
            .Select(assignment => assignment.Instance);
        var removed = running
            .OrphanedHomes.Values.Where(orphaned => orphaned.Node == home && orphaned.Standby == self)
            .Select(orphaned => orphaned.Instance);
        var standbys = assigned.Concat(removed).ToHashSet();
        return host
            .Workloads.ReadStandbys()
            .Where(copy => standbys.Contains(copy.Key))
            .OrderByDescending(copy => copy.Value.SnapshotTimeMs)
            .Take(MaxStandbys)
            .ToDictionary(copy => $"{copy.Key}", copy => copy.Value.ConfirmedMs ?? copy.Value.SnapshotTimeMs);
    }

    private async Task<LinkOpening> ReadOpeningAsync(CancellationToken closed)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(closed);
        deadline.CancelAfter(OpeningTimeout);
        return LinkOpening.Parser.ParseFrom(
            await LinkRecords.ReadFirstAsync(connection.Transport.Input, MaxOpeningBytes, deadline.Token)
        );
    }

    private Task AcceptAsync(MemberSession session) => AnswerAsync(new LinkAnswer { Moved = { session.Transport.Moved } });

    private async Task AnswerAsync(LinkAnswer answer) => await connection.Transport.Output.WriteAsync(LinkRecords.Encode(answer));

    private void RequireSameSession(MemberSession session)
    {
        if (host.Session != session)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "This node has restarted its cluster session."));
        }
    }

    private static Message Decode(MemberSession session, byte[] record, string node)
    {
        var message = MessageCodec.Decode(record);
        if (session.Runner.Status.Configuration.Find(message.From) is not { } member)
        {
            RequireTrusted(session, node);
        }
        else if (member.Node != node)
        {
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    $"Node {node} sent a message as member {message.From}; a node may act only for itself."
                )
            );
        }

        return message;
    }

    /// <summary>
    /// Rejects a read-only node (tag operate=no) that is not a Raft member. Other non-members are accepted, because they may have
    /// just been added.
    /// </summary>
    private static void RequireTrusted(MemberSession session, string node)
    {
        if (session.Store.Read().State.Nodes.Find(new NodeId(node)) is { } known && !known.MayOperate())
        {
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    $"Node {known.Name} joined as an observer and is read-only (tag operate=no), so it cannot vote in "
                        + "elections."
                )
            );
        }
    }
}
