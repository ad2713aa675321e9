using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Tests a UDP port before WireGuard uses it. All nodes run the test at the same time and send each other datagrams.
/// </summary>
internal static class UdpExchange
{
    private const string Heard = "heard";
    private const int MaxRounds = 60;

    /// <summary>
    /// Number of extra times that a node sends its datagrams after its own test has finished. These datagrams tell the peers that
    /// the node has received theirs.
    /// </summary>
    private const int FinalRounds = 3;

    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns the names of the peers whose datagrams did not arrive.</summary>
    /// <param name="peers">The address of each peer, by name.</param>
    /// <exception cref="SocketException">The port cannot be bound.</exception>
    public static async Task<List<string>> RunAsync(
        string self,
        IReadOnlyDictionary<string, IPAddress> peers,
        int port,
        string nonce,
        CancellationToken cancel
    )
    {
        using var socket = new Socket(SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(socket.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, port));

        // Sends from another port. A stateful firewall would otherwise admit the peers' datagrams as replies.
        using var sending = new Socket(SocketType.Dgram, ProtocolType.Udp);

        // Contains each peer whose datagram has arrived. The value is true if that peer has also received a datagram from this
        // node.
        var heard = new Dictionary<string, bool>(StringComparer.Ordinal);
        var buffer = new byte[ushort.MaxValue];
        for (int round = 0, finished = 0; round < MaxRounds && finished < FinalRounds; round++)
        {
            foreach (var (name, address) in peers)
            {
                Send(sending, $"{nonce} {self} {(heard.ContainsKey(name) ? Heard : "-")}", new IPEndPoint(address, port));
            }

            await Task.Delay(RoundInterval, TimeProvider.System, cancel);
            for (var read = 0; read < MaxRounds * (peers.Count + 1) && socket.Available > 0; read++)
            {
                var words = Encoding.ASCII.GetString(buffer, 0, socket.Receive(buffer)).Split(' ');
                if (words is [var mark, var sender, var answer] && mark == nonce && peers.ContainsKey(sender))
                {
                    heard[sender] = answer == Heard;
                }
            }

            finished += peers.Keys.All(heard.GetValueOrDefault) ? 1 : 0;
        }

        return [.. peers.Keys.Where(name => !heard.ContainsKey(name))];
    }

    private static void Send(Socket socket, string text, IPEndPoint peer)
    {
        try
        {
            socket.SendTo(Encoding.ASCII.GetBytes(text), peer);
        }
        catch (SocketException)
        {
            // A local firewall rejected the datagram, or there is no route. The peer will report that it received nothing.
        }
    }
}
