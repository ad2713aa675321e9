using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Fuse;
using Pryvd.Mirror.Views;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>Receives the streams for all standbys of a node on one port. It exits when the last one has been deleted.</summary>
internal sealed class ReceiverProcess(IPEndPoint address, TcpListener listener, ViewMount views)
{
    /// <summary>Further connections replace the oldest that is not authenticated yet.</summary>
    private const int MaxHandshakes = 64;

    private const int CleanupIntervalMs = 5_000;
    private const long IdleTimeoutMs = 60_000;

    private readonly ConcurrentDictionary<string, StandbySlot> _slots = new(StringComparer.Ordinal);
    private readonly List<Socket> _handshakes = [];
    private readonly ManualResetEventSlim _exit = new();
    private long _usedAtMs = Environment.TickCount64;
    private int _daemons;

    private IEnumerable<Standby> Standbys => _slots.Values.Select(slot => slot.Standby).OfType<Standby>();

    public static void Run(IPEndPoint address, string socketPath)
    {
        var control = new ControlServer(socketPath);
        var viewFolder = Path.Join(Path.GetDirectoryName(Path.GetFullPath(socketPath)), ViewMount.FolderName);
        var views = new ViewMount(viewFolder);
        if (Directory.EnumerateFileSystemEntries(Path.GetDirectoryName(viewFolder)!).Contains(viewFolder))
        {
            FuseMount.RemoveDead(viewFolder);
        }

        var receiver = new ReceiverProcess(address, Listen(address), views);
        using var termination = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => views.Unmount());
        control.Start(receiver.ServeDaemon);
        Threads.Start("accept", receiver.Accept);
        IdleMemory.Start(() => receiver.Standbys.Aggregate(0L, (sum, standby) => sum + standby.Store.Journal.Received), () => 0);
        while (!receiver._exit.Wait(CleanupIntervalMs) && receiver.IsNeeded())
        {
            views.UnmountIfIdle();
        }

        views.Unmount();
    }

    /// <summary>Behind NAT, the node's address is not a local one. Several nodes on one machine cannot share the port.</summary>
    private static TcpListener Listen(IPEndPoint address)
    {
        var isAny = address.Address.Equals(IPAddress.IPv6Any);
        var listener = isAny ? TcpListener.Create(address.Port) : new TcpListener(address);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException failure) when (failure.SocketErrorCode == SocketError.AddressNotAvailable && !isAny)
        {
            return Listen(new IPEndPoint(IPAddress.IPv6Any, address.Port));
        }
        catch (SocketException failure) when (failure.SocketErrorCode == SocketError.AddressAlreadyInUse && address.Port != 0)
        {
            return Listen(new IPEndPoint(address.Address, port: 0));
        }
    }

    private void CloseDeleted()
    {
        foreach (var slot in _slots.Values)
        {
            try
            {
                slot.CloseIfDeleted();
            }
            catch (IOException failure)
            {
                MirrorLog.Write($"A standby could not be checked: {failure.Message}");
            }
        }
    }

    private bool IsNeeded()
    {
        CloseDeleted();
        return Standbys.Any()
            || Volatile.Read(ref _daemons) > 0
            || Environment.TickCount64 - Volatile.Read(ref _usedAtMs) < IdleTimeoutMs;
    }

    private void Accept()
    {
        while (true)
        {
            var socket = listener.AcceptSocket();
            lock (_handshakes)
            {
                if (_handshakes.Count == MaxHandshakes)
                {
                    _handshakes[0].Dispose();
                    _handshakes.RemoveAt(0);
                }

                _handshakes.Add(socket);
            }

            Threads.Start("receive", () => ServeSender(socket));
        }
    }

    private void ServeSender(Socket socket)
    {
        (Link? Link, LinkKey? Key) accepted = default;
        try
        {
            accepted = Link.Accept(socket, name => Standbys.FirstOrDefault(standby => standby.Key.Name == name)?.Key);
        }
        catch (Exception failure)
        {
            // Any client can reach the port, and no failed handshake may end the process.
            MirrorLog.Write($"A connection was refused: {failure.GetBaseException().Message}");
        }

        bool isOpen;
        lock (_handshakes)
        {
            isOpen = _handshakes.Remove(socket);
        }

        using (socket)
        using (accepted.Link)
        {
            Standbys.FirstOrDefault(standby => isOpen && standby.Key == accepted.Key)?.Serve(accepted.Link!);
        }
    }

    private void ServeDaemon(ControlConnection connection)
    {
        using var daemon = new DaemonConnection(views);
        Interlocked.Increment(ref _daemons);
        try
        {
            while (connection.Read(ControlJson.Default.ReceiverRequest) is { } request)
            {
                ReceiverReply reply;
                try
                {
                    reply = Handle(request, daemon);
                }
                catch (Exception failure) when (Link.IsFailure(failure))
                {
                    reply = new ReceiverReply { Error = failure.Message };
                }

                connection.Write(reply, ControlJson.Default.ReceiverReply);
                if (request.Action == ReceiverAction.Exit)
                {
                    _exit.Set();
                }
            }
        }
        finally
        {
            Volatile.Write(ref _usedAtMs, Environment.TickCount64);
            Interlocked.Decrement(ref _daemons);
        }
    }

    private ReceiverReply Handle(ReceiverRequest request, DaemonConnection daemon)
    {
        var slot = _slots.GetOrAdd(request.Tree, tree => new StandbySlot(tree));
        switch (request.Action)
        {
            case ReceiverAction.Exit:
                return new ReceiverReply();
            case ReceiverAction.Open:
                return slot.Open(request) with { Listen = $"{address}", Port = ((IPEndPoint)listener.LocalEndpoint).Port };
            case ReceiverAction.Promote:
                return slot.Promote(request);
            case ReceiverAction.UseFormer:
                CloseDeleted();
                return slot.UseFormer(request, daemon);
            case ReceiverAction.View:
                return slot.OpenView(request, daemon);
            case ReceiverAction.CheckView:
                daemon.CheckView();
                return new ReceiverReply();
            case ReceiverAction.Hold when daemon.Held is null:
                var standby = slot.OpenExisting();
                var status = standby.Hold();
                daemon.Held = standby;
                return new ReceiverReply { Status = status };
            default:
                return slot.UseHeld(daemon.Held ?? throw new IOException("the standby is not held"), request);
        }
    }
}
