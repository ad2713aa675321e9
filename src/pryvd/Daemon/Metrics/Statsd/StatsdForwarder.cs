using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Metrics.Statsd;

/// <summary>
/// Sends the lines of the instances and the daemon's own metrics to a StatsD server. Lines wait in a bounded queue and are dropped
/// if they cannot be sent, so a dead server or name server delays nothing.
/// </summary>
internal sealed class StatsdForwarder : IAsyncDisposable
{
    public const int MaxQueuedLines = 20_000;

    /// <summary>This fits into one packet on usual networks.</summary>
    private const int MaxDatagramBytes = 1_400;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly Channel<string> _lines = Channel.CreateBounded<string>(
        new BoundedChannelOptions(MaxQueuedLines) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true }
    );
    private readonly CancellationTokenSource _stop = new();
    private readonly HostAndPort _server;
    private readonly Task _running;
    private volatile Socket? _socket;
    private string? _error;

    /// <param name="problems">Returns where failures are reported for an alert, or null while the node is in no cluster.</param>
    public StatsdForwarder(HostAndPort server, NodeMetrics metrics, TimeProvider clock, Func<LastingProblems?> problems)
    {
        _server = server;
        _running = Task.Run(() => RunAsync(metrics, clock, problems));
    }

    public void Enqueue(IEnumerable<string> lines)
    {
        foreach (var line in lines)
        {
            _lines.Writer.TryWrite(line);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _socket?.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync(NodeMetrics metrics, TimeProvider clock, Func<LastingProblems?> problems)
    {
        try
        {
            await ConnectAsync();
            await Task.WhenAll(SendQueuedAsync(), ReportAsync(metrics, clock, problems));
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The daemon is shutting down.
        }
    }

    private async Task ReportAsync(NodeMetrics metrics, TimeProvider clock, Func<LastingProblems?> problems)
    {
        var text = new StatsdText();
        using var timer = new PeriodicTimer(Interval, clock);
        while (true)
        {
            Enqueue(text.OfDaemon(metrics.NodeName, metrics.ReadOwn()));
            await timer.WaitForNextTickAsync(_stop.Token);
            var error = Interlocked.Exchange(ref _error, null);
            var warning = new NodeWarning(NodeWarningKind.MetricsExportFailed)
            {
                Detail = $"sending to {_server} fails: {error}",
            };
            problems()?.Set("StatsD forwarding", error is null ? null : warning);

            // The name may lead to another address by now.
            await ConnectAsync();
        }
    }

    /// <summary>Keeps the previous socket if the name cannot be resolved.</summary>
    private async Task ConnectAsync()
    {
        try
        {
            var addresses = await Dns.GetHostAddressesAsync(_server.Host, _stop.Token).WaitAsync(Interval, _stop.Token);
            var address = addresses.MinBy(item => item.AddressFamily) ?? throw new SocketException((int)SocketError.HostNotFound);
            var server = new IPEndPoint(address, _server.Port);
            if (!server.Equals(_socket?.RemoteEndPoint))
            {
                var previous = _socket;
                _socket = Open(server);
                previous?.Dispose();
            }
        }
        catch (Exception failure) when (failure is SocketException or TimeoutException or ArgumentException)
        {
            _error = failure.Message;
        }
    }

    private static Socket Open(IPEndPoint server)
    {
        var socket = new Socket(server.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.Connect(server);
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task SendQueuedAsync()
    {
        var datagram = new StringBuilder();
        while (await _lines.Reader.WaitToReadAsync(_stop.Token))
        {
            datagram.Clear();
            while (
                _lines.Reader.TryPeek(out var next)
                && (datagram.Length == 0 || datagram.Length + next.Length < MaxDatagramBytes)
                && _lines.Reader.TryRead(out var line)
            )
            {
                datagram.Append(line).Append('\n');
            }

            // The kernel reports the refusal of one datagram by failing to send the next, although the server may be back.
            var bytes = Encoding.UTF8.GetBytes(datagram.ToString());
            if (!await TrySendAsync(bytes))
            {
                await TrySendAsync(bytes);
            }
        }
    }

    private async Task<bool> TrySendAsync(byte[] datagram)
    {
        try
        {
            return _socket is { } socket && await socket.SendAsync(datagram, _stop.Token) > 0;
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            _error = failure.Message;
            return false;
        }
    }
}
