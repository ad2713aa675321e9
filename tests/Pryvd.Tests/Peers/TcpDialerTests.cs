using System.Net;
using System.Net.Sockets;
using Pryvd.Net;

namespace Pryvd.Tests.Peers;

public sealed class TcpDialerTests : IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(30));
    private readonly List<Socket> _sockets = [];

    [Fact]
    public async Task An_address_that_refuses_or_never_answers_does_not_hide_the_next_one()
    {
        var (silent, closed, open) = (Silent(), Bind(), Listen());

        using var socket = await TcpDialer.ConnectAsync([silent, closed, open], _ => { }, _deadline.Token);

        Assert.Equal(open.Port, ((IPEndPoint)socket.RemoteEndPoint!).Port);
    }

    [Fact]
    public async Task The_error_of_a_refused_connection_is_reported()
    {
        var failure = await Assert.ThrowsAsync<SocketException>(() =>
            TcpDialer.ConnectAsync([Bind(), Bind()], _ => { }, _deadline.Token)
        );

        Assert.Equal(SocketError.ConnectionRefused, failure.SocketErrorCode);
    }

    [Fact]
    public async Task A_cancellation_closes_all_attempts()
    {
        var attempts = new List<Socket>();
        void CancelAtSecond(Socket socket)
        {
            attempts.Add(socket);
            _deadline.CancelAfter(attempts.Count == 2 ? 1 : 30_000);
        }

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            TcpDialer.ConnectAsync([Silent(), Silent()], CancelAtSecond, _deadline.Token)
        );

        Assert.Equal([true, true], attempts.Select(socket => socket.SafeHandle.IsClosed));
    }

    [Fact]
    public void A_blocking_socket_reaches_a_name_that_is_served_in_one_family()
    {
        var open = Listen();
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);

        TcpDialer.Connect(socket, "localhost", open.Port, TimeSpan.FromSeconds(30));

        Assert.Equal(open.Port, ((IPEndPoint)socket.RemoteEndPoint!).Port);
    }

    public void Dispose()
    {
        _sockets.ForEach(socket => socket.Dispose());
        _deadline.Dispose();
    }

    private IPEndPoint Bind()
    {
        _sockets.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        _sockets[^1].Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return (IPEndPoint)_sockets[^1].LocalEndPoint!;
    }

    private IPEndPoint Listen(int backlog = 8)
    {
        var address = Bind();
        _sockets[^1].Listen(backlog);
        return address;
    }

    /// <summary>The kernel drops connection requests while the queue of a listener is full.</summary>
    private IPEndPoint Silent()
    {
        var address = Listen(backlog: 0);
        _sockets.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        _sockets[^1].Connect(address);
        return address;
    }
}
