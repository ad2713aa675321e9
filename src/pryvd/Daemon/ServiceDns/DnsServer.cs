using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Pryvd.Hosting;
using Pryvd.Hosting.DnsWire;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Store;

namespace Pryvd.ServiceDns;

/// <summary>Answers DNS over UDP and TCP, from this node's own state.</summary>
internal sealed class DnsServer : IAsyncDisposable
{
    private const int MaxConnections = 100;
    private const int MaxConcurrentQueries = 1_000;
    public const int MaxQueryBytes = 4_096;

    /// <summary>A client that is idle for this long is disconnected.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10);

    private readonly NameTableCache _cache;
    private readonly Socket _datagrams;
    private readonly TcpListener _listener;
    private readonly SemaphoreSlim _queries = new(MaxConcurrentQueries);
    private readonly ConnectionLimiter _connections = new(MaxConnections);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    private DnsServer(NodeHost host, Socket datagrams, TcpListener listener)
    {
        (_cache, _datagrams, _listener) = (new NameTableCache(host), datagrams, listener);
        _running = Task.WhenAll(
            Task.Run(() => UntilStoppedAsync(ReceiveDatagramsAsync)),
            Task.Run(() => UntilStoppedAsync(AcceptConnectionsAsync))
        );
    }

    /// <exception cref="StartupException">The port cannot be bound.</exception>
    public static DnsServer Open(IPEndPoint address, NodeHost host, Serilog.ILogger log)
    {
        var datagrams = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        var listener = new TcpListener(address);
        try
        {
            datagrams.Bind(address);
            listener.Start();
        }
        catch (SocketException error)
        {
            datagrams.Dispose();
            listener.Dispose();
            throw new StartupException(
                $"The DNS port {address} cannot be bound: {error.Message}. Stop the program that uses the port, or choose another port with --dns.",
                error
            );
        }

        log.Information("Serving DNS for route host names at {Address}", address);
        return new DnsServer(host, datagrams, listener);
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
                await Task.WhenAny(Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System, _stop.Token));
            }
        }
    }

    private async Task ReceiveDatagramsAsync()
    {
        var buffer = new byte[MaxQueryBytes];
        while (true)
        {
            var received = await _datagrams.ReceiveFromAsync(
                buffer,
                SocketFlags.None,
                new IPEndPoint(_datagrams.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 0),
                _stop.Token
            );
            if (DnsQuery.Parse(buffer.AsMemory(0, received.ReceivedBytes).ToArray()) is { } query)
            {
                await _queries.WaitAsync(_stop.Token);
                _ = AnswerAsync(query, received.RemoteEndPoint);
            }
        }
    }

    private async Task AnswerAsync(DnsQuery query, EndPoint client)
    {
        try
        {
            var reply = await ReplyAsync(query);
            await _datagrams.SendToAsync(reply.Write(query, DnsReply.LimitOf(query)), client);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            // Ignore the error. The DNS client is unreachable, and will send its query again if it still needs an answer.
        }
        finally
        {
            _queries.Release();
        }
    }

    private async ValueTask<DnsReply> ReplyAsync(DnsQuery query)
    {
        try
        {
            var snapshot = await _cache.ReadAsync();
            return DnsResponder.Answer(query, snapshot?.Table, snapshot?.Serial ?? 0);
        }
        catch (StoreException)
        {
            return DnsReply.Create(DnsResult.ServerFailure);
        }
    }

    private async Task AcceptConnectionsAsync()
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
        using var slot = _connections.TryAcquire(life.Cancel);
        var stream = connection.GetStream();
        var length = new byte[2];
        try
        {
            while (slot is not null)
            {
                using var timeout = CancellationTokenSource.CreateLinkedTokenSource(life.Token);
                timeout.CancelAfter(IdleTimeout);
                await stream.ReadExactlyAsync(length, timeout.Token);
                var message = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
                await stream.ReadExactlyAsync(message, timeout.Token);
                if (DnsQuery.Parse(message) is not { } query)
                {
                    return;
                }

                using var answering = slot.MarkBusy();
                var reply = (await ReplyAsync(query)).Write(query, ushort.MaxValue);
                await stream.WriteAsync(
                    new byte[] { (byte)(reply.Length >> 8), (byte)reply.Length }
                        .Concat(reply.ToArray())
                        .ToArray(),
                    timeout.Token
                );
            }
        }
        catch (Exception end) when (end is IOException or OperationCanceledException or EndOfStreamException)
        {
            // The client has finished, disconnected or timed out.
        }
    }
}
