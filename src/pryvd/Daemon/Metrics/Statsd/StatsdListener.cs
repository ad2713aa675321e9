using System.Collections.Frozen;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Metrics.Statsd;

/// <summary>
/// Receives StatsD lines from this machine. The destination address of a datagram identifies the instance that sent it.
/// </summary>
internal sealed class StatsdListener : IAsyncDisposable
{
    public const int MaxDatagramBytes = 64 * 1024;

    /// <summary>Rate limit for reading datagrams. The kernel drops the excess.</summary>
    private const int MaxDatagramsPerWindow = 2_000;
    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(100);

    private static readonly IPEndPoint AnyEndPoint = new(IPAddress.Any, 0);

    private readonly Socket _socket;
    private readonly NodeHost _host;
    private readonly StatsdSeries _series;
    private readonly StatsdForwarder? _forwarder;
    private readonly Task _reading;
    private AssignmentTable? _lastAssignments;
    private FrozenDictionary<string, InstanceId> _instances = FrozenDictionary<string, InstanceId>.Empty;

    private StatsdListener(Socket socket, NodeHost host, StatsdSeries series, StatsdForwarder? forwarder)
    {
        (_socket, _host, _series, _forwarder) = (socket, host, series, forwarder);
        _reading = Task.Run(ReadAsync);
    }

    /// <summary>Binds the UDP port and starts receiving.</summary>
    /// <exception cref="StartupException">The port cannot be bound.</exception>
    public static StatsdListener Open(int port, NodeHost host, StatsdSeries series, StatsdForwarder? forwarder = null)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            // Bind to the loopback device, so that the socket receives on all loopback addresses but not from other machines.
            const int solSocket = 1;
            const int bindToDevice = 25;
            socket.SetRawSocketOption(solSocket, bindToDevice, "lo\0"u8);
            socket.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.PacketInformation, true);
            socket.Bind(new IPEndPoint(IPAddress.Any, port));
            return new StatsdListener(socket, host, series, forwarder);
        }
        catch (SocketException failure)
        {
            socket.Dispose();
            throw new StartupException(
                $"The StatsD port {port} cannot be bound: {failure.Message}. Stop the process that uses it, or choose another port with --statsd.",
                failure
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        _socket.Dispose();
        await _reading;
    }

    private async Task ReadAsync()
    {
        var buffer = new byte[MaxDatagramBytes];
        try
        {
            while (true)
            {
                var window = Task.Delay(Window, _host.Clock);
                for (var read = 0; read < MaxDatagramsPerWindow; read++)
                {
                    var received = await _socket.ReceiveMessageFromAsync(buffer, SocketFlags.None, AnyEndPoint);
                    HandleDatagram(
                        received.PacketInformation.Address.ToString(),
                        Encoding.UTF8.GetString(buffer, 0, received.ReceivedBytes)
                    );
                }

                await window;
            }
        }
        catch (Exception failure)
            when (failure is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
        {
            // The daemon is shutting down.
        }
    }

    private void HandleDatagram(string sentTo, string lines)
    {
        RefreshLocalInstances();
        foreach (var line in lines.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!_instances.TryGetValue(sentTo, out var instance))
            {
                _series.CountRejected();
                continue;
            }

            var parsed = StatsdLine.Parse(line);
            if (_series.Record(instance, parsed))
            {
                _forwarder?.Enqueue(StatsdText.OfInstance(instance, line, parsed!.Value));
            }
        }
    }

    private void RefreshLocalInstances()
    {
        if (
            _host.Session is not { } session
            || session.Store.Read().State.Running.Assignments is var assignments && ReferenceEquals(assignments, _lastAssignments)
        )
        {
            return;
        }

        var local = assignments.On(new NodeId(session.NodeId)).Select(assignment => assignment.Instance).ToList();
        _instances = local.DistinctBy(StatsdAddress.For).ToFrozenDictionary(StatsdAddress.For);
        _series.RetainOnly(local.ToHashSet());
        _lastAssignments = assignments;
    }
}
