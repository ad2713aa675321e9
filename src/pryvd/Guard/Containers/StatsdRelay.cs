using System.Net;
using System.Net.Sockets;
using Pryvd.Guard.Isolation;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Passes the StatsD datagrams of a container from its own loopback device to that of the node. No firewall has to let them
/// through, and a container can send only for its own instance. The thread ends with the container.
/// </summary>
internal static class StatsdRelay
{
    private const int StackBytes = 256 << 10;
    private const int MaxDatagramBytes = 64 << 10;
    private const int ReceiveBufferBytes = 1 << 20;

    /// <summary>The kernel drops what a container sends beyond this number in each window.</summary>
    private const int MaxDatagramsPerWindow = 100;
    private const int WindowMs = 10;

    public static void Start(RunKey key, int pid, int port, GuardLog log) =>
        new Thread(() => log.RunGuarded($"relaying the metrics of {key}", () => Run(key, pid, port, log)), StackBytes)
        {
            Name = "statsd",
            IsBackground = true,
        }.Start();

    private static void Run(RunKey key, int pid, int port, GuardLog log)
    {
        using var process = ProcessHandle.Open(pid);
        var address = IPAddress.Parse(StatsdAddress.For(key.Instance));
        try
        {
            // A socket stays in the network namespace in which it was opened.
            using var node = Open();
            if (process is not null && Namespaces.TryEnter(pid, Namespaces.Network))
            {
                using var container = Open();
                container.Bind(new IPEndPoint(address, StatsdAddress.ContainerPort));
                Relay(process, container, node, new IPEndPoint(address, port));
            }
        }
        catch (Exception failure) when (failure is GuardException or SocketException)
        {
            // A container that shares the network of another one also shares its relay.
            if (
                failure is not SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse }
                && process?.WaitForExit(0) == false
            )
            {
                log.Log($"The StatsD metrics of {key} are lost: {failure.Message}");
            }
        }
    }

    private static Socket Open() => new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { Blocking = false };

    private static void Relay(ProcessHandle process, Socket container, Socket node, IPEndPoint daemon)
    {
        var buffer = new byte[MaxDatagramBytes];
        container.ReceiveBufferSize = ReceiveBufferBytes;
        Sys.PollItem[] items =
        [
            new() { Descriptor = (int)container.SafeHandle.DangerousGetHandle(), Events = Sys.Readable },
            new() { Descriptor = process.Descriptor, Events = Sys.Readable },
        ];
        node.Connect(daemon);
        do
        {
            _ = Sys.Poll(items, (nuint)items.Length, -1);
            for (var count = 0; count < MaxDatagramsPerWindow; count++)
            {
                var length = container.Receive(buffer, SocketFlags.None, out var error);
                if (error != SocketError.Success)
                {
                    break;
                }

                // Datagrams are lost while the daemon is down, as they are for any other instance.
                node.Send(buffer.AsSpan(0, length), SocketFlags.None, out _);
            }
        } while (!process.WaitForExit(WindowMs));
    }
}
