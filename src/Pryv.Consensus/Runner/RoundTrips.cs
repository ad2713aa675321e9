using System.Diagnostics;
using Pryv.Consensus.Core;
using Pryv.Consensus.Replication;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Measures round-trip times with heartbeats, one at a time per member. Queueing time is included, because it also affects
/// elections. A heartbeat is ignored if a later one is answered first, because it was lost. A member's first reply is ignored
/// too, because it includes the connection setup.
/// </summary>
internal sealed class RoundTrips(Samples samples)
{
    private readonly Dictionary<MemberId, (long Round, long SentAt)> _underWay = [];
    private readonly HashSet<MemberId> _reached = [];

    public void Sent(Message message)
    {
        if (message is Message.Heartbeat heartbeat)
        {
            _underWay.TryAdd(heartbeat.To, (heartbeat.Round, Stopwatch.GetTimestamp()));
        }
    }

    public void Observe(ReplicaEvent happened)
    {
        if (
            happened is ReplicaEvent.Received { Message: Message.HeartbeatReply reply }
            && _underWay.TryGetValue(reply.From, out var sent)
            && reply.Round >= sent.Round
        )
        {
            _underWay.Remove(reply.From);
            if (!_reached.Add(reply.From) && reply.Round == sent.Round)
            {
                samples.Add(Stopwatch.GetElapsedTime(sent.SentAt));
            }
        }
    }
}
