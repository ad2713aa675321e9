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
/// The receiving end of a link for consensus messages. It passes them to the replica on the thread that reads them.
/// </summary>
internal sealed class MessageLink(NodeHost host, PeerAccess access, ConnectionContext connection) : ILinkHandler
{
    private const int MaxOpeningBytes = 1024;

    /// <summary>An entry has less than 100 bytes, and they get half of an answer.</summary>
    private const int MaxStandbys = LinkRecords.MaxAnswerBytes / 200;

    /// <summary>The peer must identify itself promptly after opening a link.</summary>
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
            // Revoking the certificate or ending the session also closes the link.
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
    /// The leader may have joined while this node was down. It must get replies, or it could never bring this node up to date
    /// (Raft thesis, section 4.2.2).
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
    /// A request with this node's own id comes from this daemon or from a clone of its machine. It may also come from a later
    /// epoch that was started there, which does not concern this node.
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
            host.Logger.LogWarning("A copy of this machine was started at {Address} and was rejected", question.Address);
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
            Standbys = { question.WithStandbys ? StandbysOf(new NodeId(node), session) : [] },
        };
    }

    /// <summary>The moments of the standbys that this node keeps of another node's homes, by instance.</summary>
    private Dictionary<string, long> StandbysOf(NodeId home, ClusterSession session)
    {
        var (running, self) = (session.Store.Read().State.Running, new NodeId(session.NodeId));
        var assigned = running
            .Assignments.On(home)
            .Where(held => held.HomeFrom == 0 && (held.Standby == self || held.History.FormerStandby == self))
            .Select(held => held.Instance);
        var removed = running
            .OrphanedHomes.Values.Where(left => left.Node == home && left.Standby == self)
            .Select(left => left.Instance);
        var kept = assigned.Concat(removed).ToHashSet();
        return host
            .Workloads.ReadStandbys()
            .Where(copy => kept.Contains(copy.Key))
            .OrderByDescending(copy => copy.Value.SnapshotTimeMs)
            .Take(MaxStandbys)
            .ToDictionary(copy => $"{copy.Key}", copy => copy.Value.SnapshotTimeMs);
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
            throw new RpcException(new Status(StatusCode.Unavailable, "This node has started a new session."));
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
    /// An unknown member may have been added in the meantime, but a node that may not change the cluster cannot become one.
    /// </summary>
    private static void RequireTrusted(MemberSession session, string node)
    {
        if (session.Store.Read().State.Nodes.Find(new NodeId(node)) is { } known && !known.MayOperate())
        {
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    $"Node {known.Name} joined to observe and has the tag operate=no, so it takes no part in elections."
                )
            );
        }
    }
}
