using System.Diagnostics;
using Pryv.Consensus.Core;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using static Pryv.Consensus.Tests.Core.TestMember;

namespace Pryv.Consensus.Tests.Runner;

/// <summary>M9: what the recommended timing is computed from is the way to a member and back, not how long it was cut off.</summary>
public sealed class RoundTripsTests
{
    private readonly Samples _samples = new(capacity: 2 * Samples.Fewest);

    [Fact]
    public void An_answer_to_the_heartbeat_that_is_measured_is_a_sample_but_for_the_first_of_a_member()
    {
        var trips = new RoundTrips(_samples);
        for (var round = 1; round <= Samples.Fewest; round++)
        {
            Send(trips, round);
            Answer(trips, round);
        }

        Assert.Equal(0, _samples.Percentile(0));
        Send(trips, Samples.Fewest + 1);
        Answer(trips, Samples.Fewest + 1);
        Assert.True(_samples.Percentile(0) > 0);
    }

    [Fact]
    public void A_heartbeat_whose_answer_was_lost_is_no_sample_when_a_later_one_is_answered()
    {
        var trips = new RoundTrips(_samples);
        for (var round = 1; round <= 2 * Samples.Fewest; round += 2)
        {
            Send(trips, round);
            Send(trips, round + 1);
            Answer(trips, round + 1);
        }

        Assert.Equal(0, _samples.Percentile(0.99));
    }

    [Fact]
    public void After_a_lost_one_the_next_is_measured_again()
    {
        var trips = new RoundTrips(_samples);
        for (var round = 1; round <= 3 * Samples.Fewest; round += 3)
        {
            Send(trips, round);
            Answer(trips, round + 1);
            Send(trips, round + 2);
            Answer(trips, round + 2);
        }

        Assert.True(_samples.Percentile(0) > 0);
    }

    /// <summary>A fast CPU would answer within one tick of the clock, and a sample of zero looks like none.</summary>
    private static void Send(RoundTrips trips, long round)
    {
        trips.Sent(new Message.Heartbeat(Id(1), Id(2), T(1), LogIndex.Zero, round));
        var sent = Stopwatch.GetTimestamp();
        SpinWait.SpinUntil(() => Stopwatch.GetElapsedTime(sent) >= TimeSpan.FromMicroseconds(10));
    }

    private static void Answer(RoundTrips trips, long round) =>
        trips.Observe(new ReplicaEvent.Received(new Message.HeartbeatReply(Id(2), Id(1), T(1), round)));
}
