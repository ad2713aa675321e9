using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Operations;
using Pryvd.Peers;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>Tells the operator of a node that has just joined which connections are missing.</summary>
internal static class JoinNotes
{
    private const int MaxTestedNodes = 32;

    /// <summary>A hidden node must notice the new node and open spare connections to it.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <param name="until">The deadline of the join. Tests that have not ended by then give no note.</param>
    public static async Task<List<string>> CollectAsync(ClusterSession session, DateTime? until, CancellationToken cancel)
    {
        var reachability = session.Reachability;
        var end = EndOfTest(until);

        // The next command, such as 'network enable', depends on the recorded tag.
        while (DateTime.UtcNow < end && !(reachability.IsKnown && reachability.IsHidden == IsRecordedAsHidden(session)))
        {
            await Task.Delay(PollInterval, session.Clock, cancel);
        }

        var state = session.Store.Read().State;
        List<string> notes = [];
        if (reachability.Refusals.ToList() is [var first, ..] refusals)
        {
            var names = JobMessages.Names([.. refusals.Select(refusal => session.NameOfNode(refusal.Node))]);
            var tunnel = state.Cluster?.Network is null
                ? " Its services and mirrored standbys also need the private network: 'pryvd network enable'."
                : "";
            notes.Add(
                $"{names} cannot connect to this node ({first.Reason}), so this node opens those connections itself.{tunnel}"
            );
        }

        var tested = state
            .Nodes.Active.Where(node => node.Id.Value != session.NodeId && node.State == NodeState.Ready)
            .Where(node => reachability.IsHidden || node.IsHidden())
            .Take(MaxTestedNodes)
            .ToList();
        end = EndOfTest(until);
        var answers = await Task.WhenAll(tested.Select(node => AnswersAsync(session, node, end, cancel)));
        if (end != until && tested.Where((_, index) => !answers[index]).Select(node => node.Name).ToList() is [_, ..] apart)
        {
            notes.Add(
                $"This node has no connection to {JobMessages.Names(apart)} in either direction. They keep no standbys for each "
                    + "other and cannot form a majority together, and neither shows the other's logs. Forward TCP and UDP port "
                    + "7411 to one of them and set its 'advertise', or put both into one VPN."
            );
        }

        return notes;
    }

    private static DateTime EndOfTest(DateTime? until) =>
        until < DateTime.UtcNow + Timeout ? until.Value : DateTime.UtcNow + Timeout;

    private static bool IsRecordedAsHidden(ClusterSession session) =>
        session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId))?.IsHidden() == true;

    private static async Task<bool> AnswersAsync(ClusterSession session, Node node, DateTime end, CancellationToken cancel)
    {
        while (DateTime.UtcNow + RetryDelay < end)
        {
            try
            {
                var request = new HelloRequest { ProtocolVersion = PeerProtocol.Version };
                await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .HelloAsync(request, deadline: end - RetryDelay, cancellationToken: cancel);
                return true;
            }
            catch (RpcException)
            {
                await Task.Delay(RetryDelay, session.Clock, cancel);
            }
        }

        return false;
    }
}
