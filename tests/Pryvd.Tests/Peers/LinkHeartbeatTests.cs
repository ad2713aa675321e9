using System.Diagnostics;
using Pryvd.Peers.Links;

namespace Pryvd.Tests.Peers;

/// <summary>M8: a frozen process receives no messages, even though its kernel still acknowledges the packets.</summary>
public sealed class LinkHeartbeatTests
{
    private readonly LinkHeartbeat _pulse = new(openedAt: At(0));

    [Fact]
    public void A_peer_that_acknowledges_every_second_keeps_its_link()
    {
        for (var tenth = 1; tenth < 600; tenth++)
        {
            Assert.True(_pulse.OnSend(At(tenth / 10.0)), $"given up after {tenth} tenths of a second");
            if (tenth % 10 == 0)
            {
                _pulse.OnAck(At((tenth / 10.0) + 0.05));
            }
        }
    }

    [Fact]
    public void A_long_idle_link_does_not_time_out_on_its_next_message()
    {
        _pulse.OnAck(At(0.1));
        Assert.True(_pulse.OnSend(At(0.2)));
        Assert.True(_pulse.OnSend(At(3600)));
        Assert.True(_pulse.OnSend(At(3602.9)));
        Assert.False(_pulse.OnSend(At(3603.1)));
    }

    [Fact]
    public void A_link_times_out_after_three_seconds_without_an_acknowledgement()
    {
        Assert.True(_pulse.OnSend(At(1.4)));
        Assert.True(_pulse.OnSend(At(1.5)));
        Assert.True(_pulse.OnSend(At(4.4)));
        _pulse.OnAck(At(4.45));
        Assert.True(_pulse.OnSend(At(4.6)));
        Assert.True(_pulse.OnSend(At(6)));
        Assert.False(_pulse.OnSend(At(9.1)));
    }

    private static long At(double seconds) => 1 + (long)(seconds * Stopwatch.Frequency);
}
