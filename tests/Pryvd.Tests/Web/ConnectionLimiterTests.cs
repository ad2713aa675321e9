using System.Net;
using System.Net.Sockets;
using Pryvd.Rpc;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Web;

/// <summary>V1, V2: a client that only holds connections open cannot lock other clients out.</summary>
public sealed class ConnectionLimiterTests
{
    [Fact]
    public void The_longest_idle_connection_is_evicted_and_never_a_busy_one()
    {
        var limiter = new ConnectionLimiter(3);
        var closed = new List<int>();
        var taken = Enumerable.Range(0, 3).Select(i => limiter.TryAcquire(() => closed.Add(i))!).ToList();
        var answering = taken[0].MarkBusy();
        Assert.NotNull(limiter.TryAcquire(() => closed.Add(3)));
        Assert.Equal([1], closed);

        // A connection that has finished its response counts as idle from that time.
        answering.Dispose();
        using var fourth = limiter.TryAcquire(() => closed.Add(4));
        using var fifth = limiter.TryAcquire(() => closed.Add(5));
        using var sixth = limiter.TryAcquire(() => closed.Add(6));
        Assert.Equal([1, 2, 3, 0], closed);

        using var fourthBusy = fourth!.MarkBusy();
        using var fifthBusy = fifth!.MarkBusy();
        using (sixth!.MarkBusy())
        {
            Assert.Null(limiter.TryAcquire(() => { }));
        }

        // Disposing an evicted connection does not free another connection's slot.
        taken.ForEach(slot => slot.Dispose());
        Assert.NotNull(limiter.TryAcquire(() => closed.Add(7)));
        Assert.Equal([1, 2, 3, 0, 6], closed);
    }

    [Fact]
    public async Task With_hundreds_of_idle_connections_the_port_answers_at_once()
    {
        await using var node = await TestNode.InitAsync(withPort: true);
        var idle = new List<Socket>();
        for (var i = 0; i < 300; i++)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(node.Http!);
            idle.Add(socket);
        }

        using var client = new HttpClient { Timeout = TimeSpan.FromSeconds(10) };
        using var reply = await client.GetAsync(new Uri($"http://{node.Http}/metrics"));
        Assert.Equal(HttpStatusCode.OK, reply.StatusCode);
        idle.ForEach(socket => socket.Dispose());
    }
}
