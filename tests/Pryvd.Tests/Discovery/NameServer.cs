using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Pryvd.Tests.Discovery;

/// <summary>A DNS server on a loopback port that has SRV records for one name and answers NXDOMAIN for all others.</summary>
internal sealed class NameServer : IDisposable
{
    private const int Header = 12;
    private const short Srv = 33;
    private const short Internet = 1;
    private const short PointerToQuestion = unchecked((short)0xC00C);

    private readonly UdpClient _socket = new(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly byte[] _name;
    private readonly (string Host, int Port)[] _records;

    public NameServer(string name, params (string Host, int Port)[] records)
    {
        (_name, _records) = (Labels(name), records);
        _ = AnswerAsync();
    }

    public string Address => _socket.Client.LocalEndPoint!.ToString()!;

    public void Dispose() => _socket.Dispose();

    private async Task AnswerAsync()
    {
        try
        {
            while (true)
            {
                var query = await _socket.ReceiveAsync();
                await _socket.SendAsync(Answer(query.Buffer), query.RemoteEndPoint);
            }
        }
        catch (Exception end) when (end is ObjectDisposedException or SocketException)
        {
            // The test is over.
        }
    }

    /// <summary>
    /// Builds the reply: the header and question of the query (RFC 1035, 4.1), followed by the SRV records (RFC 2782).
    /// </summary>
    private byte[] Answer(byte[] query)
    {
        var isKnown = query.AsSpan(Header).StartsWith(_name);
        var endOfQuestion = Array.IndexOf(query, (byte)0, Header) + 5;
        var answer = new List<byte>(query[..endOfQuestion]);
        (answer[2], answer[3]) = (0x84, (byte)(isKnown ? 0 : 3));
        (answer[7], answer[11]) = ((byte)(isKnown ? _records.Length : 0), 0);
        foreach (var (host, port) in isKnown ? _records : [])
        {
            var target = Labels(host);
            answer.AddRange([
                .. Short(PointerToQuestion),
                .. Short(Srv),
                .. Short(Internet),
                0,
                0,
                0,
                60,
                .. Short((short)(6 + target.Length)),
                0,
                0,
                0,
                0,
                .. Short((short)port),
                .. target,
            ]);
        }

        return [.. answer];
    }

    private static byte[] Labels(string name) =>
        [.. name.Split('.').SelectMany(label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length)), 0];

    private static byte[] Short(short value)
    {
        var bytes = new byte[2];
        BinaryPrimitives.WriteInt16BigEndian(bytes, value);
        return bytes;
    }
}
