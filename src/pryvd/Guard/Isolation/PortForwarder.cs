using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Isolation;

/// <summary>
/// Forwards TCP ports of the node into the network namespace of an isolated program. A port is open only while the program
/// listens on it, so that a TCP health check is accurate. Only clients on this node are accepted, because the program sees every
/// client as local and may trust it.
/// </summary>
/// <param name="pid">The pid of the isolated program's main process.</param>
internal sealed class PortForwarder(RunKey key, int pid, GuardForwarding forwarding, GuardLog log)
{
    private const int MaxConnections = 200;
    private const int StackBytes = 256 << 10;
    private const int BufferBytes = 16 << 10;
    private const int RefreshIntervalMs = 250;

    /// <summary>The open listeners, by their port on the node. Only the accepting thread uses them.</summary>
    private readonly Dictionary<int, Socket> _listeners = [];
    private int _connections;
    private volatile bool _isStopped;

    public void Start() => RunOnThread(AcceptUntilStopped);

    /// <summary>Closes the listening ports shortly after this call. Open connections end when the program closes them.</summary>
    public void Stop() => _isStopped = true;

    private void AcceptUntilStopped()
    {
        try
        {
            for (var refreshAtMs = 0L; !_isStopped; )
            {
                if (BootClock.NowMs() >= refreshAtMs)
                {
                    Refresh();
                    refreshAtMs = BootClock.NowMs() + RefreshIntervalMs;
                }

                var items = _listeners
                    .Values.Select(listener => new Sys.PollItem { Descriptor = (int)listener.Handle, Events = Sys.Readable })
                    .ToArray();
                if (Sys.Poll(items, (nuint)items.Length, RefreshIntervalMs) > 0)
                {
                    AcceptPending();
                }
            }
        }
        finally
        {
            _listeners.Values.ToList().ForEach(listener => listener.Dispose());
        }
    }

    private void Refresh()
    {
        var listening = ListeningPorts();
        foreach (var (port, inside) in forwarding.Ports)
        {
            if (!listening.Contains(inside) && _listeners.Remove(port, out var closed))
            {
                closed.Dispose();
            }
            else if (listening.Contains(inside) && !_listeners.ContainsKey(port) && TryListen(port) is { } opened)
            {
                _listeners[port] = opened;
            }
        }
    }

    /// <summary>Returns the TCP ports on which any process listens in the network of the program.</summary>
    private HashSet<int> ListeningPorts()
    {
        try
        {
            return Listeners.PortsIn(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/net"));
        }
        catch (IOException)
        {
            // The isolated program has just exited.
            return [];
        }
    }

    /// <summary>
    /// Starts listening on a port. Returns null if the port is in use, for example by the program's previous process. The next
    /// periodic check tries again.
    /// </summary>
    private Socket? TryListen(int port)
    {
        var address = IPAddress.TryParse(forwarding.Host, out var parsed) ? parsed : IPAddress.Loopback;
        var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            listener.Bind(new IPEndPoint(address, port));
            listener.Listen();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }

    private void AcceptPending()
    {
        foreach (var (port, listener) in _listeners.Where(item => item.Value.Poll(0, SelectMode.SelectRead)))
        {
            try
            {
                Admit(listener.Accept(), forwarding.Ports[port]);
            }
            catch (SocketException failure)
            {
                log.Log($"{key}: a connection to port {port} could not be accepted: {failure.Message}");
            }
        }
    }

    private void Admit(Socket client, int inside)
    {
        var from = ((IPEndPoint)client.RemoteEndPoint!).Address;
        var isLocal = IPAddress.IsLoopback(from) || from.Equals(((IPEndPoint)client.LocalEndPoint!).Address);
        if (!isLocal || Volatile.Read(ref _connections) >= MaxConnections)
        {
            client.Dispose();
            return;
        }

        Interlocked.Increment(ref _connections);
        RunOnThread(() =>
        {
            try
            {
                Serve(client, inside);
            }
            finally
            {
                client.Dispose();
                Interlocked.Decrement(ref _connections);
            }
        });
    }

    private void Serve(Socket client, int inside)
    {
        if (!Namespaces.TryEnter(pid, Namespaces.Network))
        {
            return;
        }

        using var server = TryConnect(IPAddress.Loopback, inside) ?? TryConnect(IPAddress.IPv6Loopback, inside);
        if (server is null)
        {
            return;
        }

        client.NoDelay = true;
        RunOnThread(() => Copy(client, server));
        Copy(server, client);
    }

    private static Socket? TryConnect(IPAddress address, int port)
    {
        var server = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            server.Connect(address, port);
            return server;
        }
        catch (SocketException)
        {
            server.Dispose();
            return null;
        }
    }

    /// <summary>
    /// Copies data from one socket to the other until either closes or fails. Then signals the end of the stream to the receiving
    /// socket.
    /// </summary>
    private static void Copy(Socket from, Socket to)
    {
        var buffer = new byte[BufferBytes];
        try
        {
            for (int read; (read = from.Receive(buffer, SocketFlags.None, out var error)) > 0 && error == SocketError.Success; )
            {
                to.Send(buffer.AsSpan(0, read));
            }

            to.Shutdown(SocketShutdown.Send);
        }
        catch (Exception end) when (end is SocketException or ObjectDisposedException)
        {
            // Copying in the opposite direction has ended and has closed both sockets.
        }
    }

    private void RunOnThread(Action work) =>
        new Thread(() => log.RunGuarded($"forwarding a port of {key}", work), StackBytes) { IsBackground = true }.Start();
}
