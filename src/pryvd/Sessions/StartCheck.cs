using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Peers.Links;

namespace Pryvd.Sessions;

/// <summary>
/// Before a node goes on with what is on its disk, it asks the others. Did a recovery or restore begin a new epoch? Then this log's time is over, and a
/// majority of old members must not go on beside the new cluster. Does the node run elsewhere? Then this machine is a copy of it, and starts nothing (M14). Did its
/// log once have more? Then the disk is an old copy, and must not vote for others who lack what this node acknowledged. At the first start with this release it also asks whether all others know what it says.
/// </summary>
internal static class StartCheck
{
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    /// <summary>At the first start with this release.</summary>
    private static readonly TimeSpan FirstPatience = TimeSpan.FromSeconds(2);

    /// <summary>A copy tells the machine that it was made from that it is there.</summary>
    public static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);

    /// <param name="own">Whose log is to run; without a member for an observer, which has none.</param>
    /// <param name="known">Members as they were last known here, and where this node was. Read before this returns; the log may be changed from then on.</param>
    /// <param name="parts">Of the session.</param>
    /// <param name="stop">Gives up.</param>
    /// <returns>Up to where the log of this member has been on its disk; beyond all that there can be when others saw this node start or go on later.</returns>
    /// <exception cref="SessionException">This node does not go on.</exception>
    public static Task<LogIndex> RunAsync(LogIdentity own, IEnumerable<Member> known, SessionParts parts, CancellationToken stop)
    {
        var members = known.Concat(parts.Peers.Read()).Where(member => member.Address.Length > 0).DistinctBy(member => member.Node).Take(Configuration.MaxMembers + 1).ToList();
        return Task.Run(() => AskAsync(own, members, parts, stop), stop);
    }

    /// <summary>What a member of a past epoch is told.</summary>
    public static string Over(Epoch own, Epoch newest, SessionParts parts) =>
        $"the cluster was recovered or restored without this node: it is in epoch {newest}, this node's log is of epoch {own} and may hold what the cluster no longer has. "
        + $"To rejoin, {parts.HowToRejoin}";

    /// <summary>Ends when this node runs at none of these addresses, unless it is the daemon here that answers, or one of a former epoch.</summary>
    /// <exception cref="SessionException">It does, so this machine is a copy.</exception>
    public static async Task RequireAloneAsync(SessionParts parts, Epoch epoch, IEnumerable<string> addresses, CancellationToken stop)
    {
        using var channels = ChannelsOf(parts);
        var question = PeerProtocol.StartOf(new LogIdentity(Guid.ParseExact(parts.Identity.Cluster.ClusterId, "N"), MemberId.None, epoch), parts.Run, parts.Own.Current);
        var places = addresses.Distinct().Where(address => address != parts.Own.Current).ToList();
        var answers = await Task.WhenAll(places.Select(place => AskAsync(channels, question, parts.Identity.Cluster.NodeId, place, stop))).ConfigureAwait(false);
        if (answers.FirstOrDefault(answer => answer?.Start is { Run.Length: > 0 } start && start.Run != parts.Run && start.Epoch >= epoch.Value) is { } other)
        {
            var place = places[Array.IndexOf(answers, other)];
            throw new SessionException(
                $"this machine is a copy of node {parts.Identity.Cluster.NodeName}, which runs at {place}. Nothing is started here, and the disk stays as it is. "
                + "To make a new node of this machine, run 'pryvd leave --force' here, give it another host name, and join with a new token. "
                + "If it is to replace the other one, shut that one down for good, and then restart pryvd here.") { RunsAt = place };
        }
    }

    /// <summary>Goes on telling the other machine, so that its cluster can say that there is a copy.</summary>
    public static async Task RemindAsync(SessionParts parts, string place, Func<bool> isRefused, CancellationToken stop)
    {
        while (isRefused())
        {
            try
            {
                await RequireAloneAsync(parts, Epoch.First, [place], stop).ConfigureAwait(false);
            }
            catch (SessionException)
            {
                // As before.
            }

            await Task.WhenAny(Task.Delay(Pace, stop)).ConfigureAwait(false);
            if (stop.IsCancellationRequested)
            {
                return;
            }
        }
    }

    private static async Task<LogIndex> AskAsync(LogIdentity own, IReadOnlyList<Member> members, SessionParts parts, CancellationToken stop)
    {
        var self = parts.Identity.Cluster.NodeId;
        using var channels = ChannelsOf(parts);
        if (parts.Counted.Starts == 0)
        {
            await RequireKnownAsync(channels, members.Where(member => member.Node != self), stop).ConfigureAwait(false);
        }

        var question = PeerProtocol.StartOf(own, parts.Run, parts.Own.Current);
        var answers = (await Task.WhenAll(members.Where(member => member.Node != self).Select(member => AskAsync(channels, question, member.Node, member.Address, stop))).ConfigureAwait(false))
            .OfType<LinkAnswer>().ToList();

        // First, because what the others advise would bring this machine into the place of the other one.
        await RequireAloneAsync(parts, own.Epoch, members.Where(member => member.Node == self).Select(member => member.Address).Concat(answers.SelectMany(answer => answer.Start?.Addresses ?? [])), stop).ConfigureAwait(false);
        var newest = new Epoch(answers.Select(answer => answer.NewerEpoch).Append(own.Epoch.Value).Max());
        if (newest > own.Epoch && !own.Member.IsNone)
        {
            throw new SessionException(Over(own.Epoch, newest, parts));
        }

        return answers.Exists(answer => answer.Start?.Starts > parts.Counted.Starts || answer.Start?.Hours > parts.Counted.Hours) ? new LogIndex(long.MaxValue) : new LogIndex(answers.Select(answer => answer.Start?.Acknowledged ?? 0).Append(0).Max());
    }

    /// <exception cref="SessionException">A node runs a release that is too old to work beside this one.</exception>
    private static async Task RequireKnownAsync(PeerChannels channels, IEnumerable<Member> others, CancellationToken stop)
    {
        var answers = await Task.WhenAll(others.Select(async member =>
        {
            try
            {
                return await channels.Client(member.Node, member.Address)
                    .HelloAsync(new HelloRequest { ProtocolVersion = PeerProtocol.Version }, deadline: DateTime.UtcNow + FirstPatience, cancellationToken: stop).ResponseAsync.ConfigureAwait(false);
            }
            catch (RpcException)
            {
                // It does not run, or not yet.
                return null;
            }
        })).ConfigureAwait(false);
        if (answers.FirstOrDefault(answer => answer?.CommandVersion < CommandVersions.Beside) is { } older)
        {
            var (oldest, present) = (CommandVersions.ReleaseOf(CommandVersions.Beside), CommandVersions.ReleaseOf(CommandVersions.Known));
            throw new SessionException(
                $"node {older.Node} runs pryvd {CommandVersions.ReleaseOf(older.CommandVersion)}, which does not work beside {present}. Nothing was changed. "
                + $"Install {oldest} here and on all other nodes; when all of them run it, upgrade them to {present}.") { IsForNow = true };
        }
    }

    /// <summary>Nobody else is asked than who is meant, also where a node was met elsewhere.</summary>
    private static PeerChannels ChannelsOf(SessionParts parts) =>
        new(() => parts.Identity.Certificate, new PeerCertificates(parts.Identity.Authority, _ => false), _ => { });

    /// <summary>Null when none comes, which says nothing against us.</summary>
    public static async Task<LinkAnswer?> AskAsync(
        PeerChannels channels, LinkOpening question, string node, string address, CancellationToken stop, TimeSpan? timeout = null)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
        patience.CancelAfter(timeout ?? Patience);
        try
        {
            var link = await channels.LinkAsync(node, address, PeerProtocol.Messages, patience.Token).ConfigureAwait(false);
            await using var stream = link.Stream;
            return await LinkQuestion.AskAsync(stream, question, patience.Token).ConfigureAwait(false);
        }
        catch (Exception)
        {
            // Nobody listens, another one answers, or not in time, or what is no answer: the link to it will meet the same, and says so.
            return null;
        }
    }
}
