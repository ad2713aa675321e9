using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.HostNames;

/// <summary>Answers DNS over UDP and TCP, from this node's own state.</summary>
internal sealed class NamePort : IAsyncDisposable
{
    private const int MostConnections = 100;
    private const int MostQuestions = 1_000;
    public const int LargestQuestion = 4_096;

    /// <summary>A client that is idle for this long is disconnected.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(10);

    private readonly NameBook _book;
    private readonly Socket _datagrams;
    private readonly TcpListener _listener;
    private readonly SemaphoreSlim _questions = new(MostQuestions);
    private readonly ConnectionPlaces _connections = new(MostConnections);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    private NamePort(NodeHost host, Socket datagrams, TcpListener listener)
    {
        (_book, _datagrams, _listener) = (new NameBook(host), datagrams, listener);
        _running = Task.WhenAll(Task.Run(() => UntilStoppedAsync(TakeDatagramsAsync)), Task.Run(() => UntilStoppedAsync(TakeConnectionsAsync)));
    }

    /// <exception cref="StartupException">The port cannot be bound.</exception>
    public static NamePort Open(IPEndPoint address, NodeHost host, Serilog.ILogger log)
    {
        var datagrams = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        var listener = new TcpListener(address);
        try
        {
            datagrams.Bind(address);
            listener.Start();
        }
        catch (SocketException taken)
        {
            datagrams.Dispose();
            listener.Dispose();
            throw new StartupException($"The DNS port {address} cannot be bound: {taken.Message}. Stop what uses it, or choose another with --dns.", taken);
        }

        log.Information("Host names of routes are answered over DNS at {Address}", address);
        return new NamePort(host, datagrams, listener);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _datagrams.Dispose();
        _listener.Dispose();
    }

    private async Task UntilStoppedAsync(Func<Task> work)
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await work();
            }
            catch (Exception failure) when (failure is SocketException or OperationCanceledException)
            {
                // The error may be transient, such as too many open files, so retry.
                await Task.WhenAny(Task.Delay(TimeSpan.FromMilliseconds(100), _stop.Token));
            }
        }
    }

    private async Task TakeDatagramsAsync()
    {
        var buffer = new byte[LargestQuestion];
        while (true)
        {
            var received = await _datagrams.ReceiveFromAsync(buffer, SocketFlags.None, new IPEndPoint(_datagrams.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 0), _stop.Token);
            if (DnsQuery.Parse(buffer.AsMemory(0, received.ReceivedBytes).ToArray()) is { } query)
            {
                await _questions.WaitAsync(_stop.Token);
                _ = AnswerAsync(query, received.RemoteEndPoint);
            }
        }
    }

    private async Task AnswerAsync(DnsQuery query, EndPoint asker)
    {
        try
        {
            var reply = await ReplyAsync(query);
            await _datagrams.SendToAsync(reply.Write(query, DnsReply.LimitOf(query)), asker);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            // The client is unreachable, and will retry if it needs to.
        }
        finally
        {
            _questions.Release();
        }
    }

    private async ValueTask<DnsReply> ReplyAsync(DnsQuery query)
    {
        try
        {
            var page = await _book.ReadAsync();
            return Answering.Of(query, page?.Table, page?.Serial ?? 0);
        }
        catch (StoreException)
        {
            return DnsReply.Of(DnsResult.ServerFailure);
        }
    }

    private async Task TakeConnectionsAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptTcpClientAsync(_stop.Token));
        }
    }

    private async Task ServeAsync(TcpClient connection)
    {
        using var closing = connection;
        using var life = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        using var place = _connections.Take(life.Cancel);
        var stream = connection.GetStream();
        var length = new byte[2];
        try
        {
            while (place is not null)
            {
                using var patience = CancellationTokenSource.CreateLinkedTokenSource(life.Token);
                patience.CancelAfter(Idle);
                await stream.ReadExactlyAsync(length, patience.Token);
                var message = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
                await stream.ReadExactlyAsync(message, patience.Token);
                if (DnsQuery.Parse(message) is not { } query)
                {
                    return;
                }

                using var answering = place.Work();
                var reply = (await ReplyAsync(query)).Write(query, ushort.MaxValue);
                await stream.WriteAsync(new byte[] { (byte)(reply.Length >> 8), (byte)reply.Length }.Concat(reply.ToArray()).ToArray(), patience.Token);
            }
        }
        catch (Exception end) when (end is IOException or OperationCanceledException or EndOfStreamException)
        {
            // The client has finished, disconnected or timed out.
        }
    }
}
