using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Security.Cryptography;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Guard;

/// <summary>
/// Exchanges promises with the guards of other nodes over UDP, so that leases continue while no leader renews them. Used only by
/// the main thread. See Core/Leader/DESIGN.md.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class PromiseExchange(GuardFolder folder, Runs runs, GuardLog log) : IDisposable
{
    private const int SecretBytes = 32;
    private const int MaxDatagramsPerPoll = 256;

    /// <summary>IP_FREEBIND, because the private network may not have its address yet.</summary>
    private const int FreeBind = 15;

    /// <summary>Promises that are this far apart belong to separate incidents in the log.</summary>
    private const int LogGapMs = 10_000;

    private readonly long _startedMs = BootClock.NowMs();
    private readonly FileStat? _lockFile = FileStat.FromPath(folder.LockPath);
    private readonly byte[] _buffer = new byte[PromiseDatagram.MaxBytes + 1];
    private PromiseIssuer? _issuer;
    private PromiseCollector? _collector;
    private Socket? _socket;
    private string _host = "";

    public int? Descriptor => (int?)_socket?.Handle;

    /// <summary>Milliseconds until the next requests are due, or -1 if none are needed.</summary>
    public int NextTimeoutMs => NextRequestMs is { } next ? (int)Math.Clamp(next - BootClock.NowMs(), 1, int.MaxValue) : -1;

    private long? NextRequestMs => _socket is null ? null : _collector?.NextRequestMs(runs.NextLeaseStopBootMs);

    /// <summary>A guard whose data folder was deleted has a successor, which cannot know what this guard promises.</summary>
    private bool OwnsFolder => _lockFile?.IsSameFile(FileStat.FromPath(folder.LockPath)) == true;

    public PromiserState Configure(PromiseSettings settings)
    {
        _issuer ??= new PromiseIssuer(ByteString.CopyFrom(RandomNumberGenerator.GetBytes(SecretBytes)), _startedMs);
        _collector ??= new PromiseCollector(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
        var state = _issuer.Configure(settings);
        _collector.Configure(settings);
        if (settings.Host != _host)
        {
            _socket?.Dispose();
            (_host, _socket) = (settings.Host, TryListen(settings.Host, PromiseGroup.Port) ?? TryListen(settings.Host, 0));
        }

        state.Port = (_socket?.LocalEndPoint as IPEndPoint)?.Port ?? 0;
        return state;
    }

    public void RequestIfDue()
    {
        var now = BootClock.NowMs();
        if (NextRequestMs <= now)
        {
            foreach (var (to, datagram) in _collector!.CreateRequests(now))
            {
                if (IPAddress.TryParse(to.Host, out var address) && to.Port is > 0 and <= IPEndPoint.MaxPort)
                {
                    TrySend(datagram, new IPEndPoint(address, to.Port));
                }
            }
        }
    }

    public void Receive()
    {
        for (var count = 0; count < MaxDatagramsPerPoll && _socket?.Poll(0, SelectMode.SelectRead) == true; count++)
        {
            var sender = _socket.LocalEndPoint!;
            var length = _socket.ReceiveFrom(_buffer, ref sender);
            if (PromiseDatagram.Parse(_buffer.AsSpan(0, length)) is not { } datagram)
            {
                continue;
            }

            if (datagram.Message.IsPromise)
            {
                Accept(datagram);
            }
            else if (_issuer!.Answer(datagram, BootClock.NowMs()) is { } promise && OwnsFolder)
            {
                TrySend(promise, sender);
            }
        }
    }

    public void Dispose() => _socket?.Dispose();

    private void Accept(PromiseDatagram promise)
    {
        var before = _collector!.CoveredUntilMs;
        if (!_collector.Accept(promise) || _collector.CoveredUntilMs <= before)
        {
            return;
        }

        runs.ExtendLeases(_collector.CoveredUntilMs);
        if (before == 0 || BootClock.NowMs() - before > LogGapMs)
        {
            log.Log("the leader has not renewed the leases; they continue while a majority of the voters' guards agrees");
        }
    }

    private void TrySend(byte[] datagram, EndPoint to)
    {
        try
        {
            _socket!.SendTo(datagram, to);
        }
        catch (SocketException)
        {
            // A node that cannot be reached is the same as one that does not answer. The request is repeated.
        }
    }

    private Socket? TryListen(string host, int port)
    {
        if (!IPAddress.TryParse(host, out var address))
        {
            return null;
        }

        Socket? socket = null;
        try
        {
            socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp) { Blocking = false };
            socket.SetRawSocketOption((int)SocketOptionLevel.IP, FreeBind, BitConverter.GetBytes(1));
            socket.Bind(new IPEndPoint(address, port));
            return socket;
        }
        catch (SocketException failure)
        {
            log.Log($"cannot listen for other guards on UDP port {port} of {host}: {failure.Message}");
            socket?.Dispose();
            return null;
        }
    }
}
