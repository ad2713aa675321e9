using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace EndToEnd.Components.Databases;

/// <summary>Redis, whose clients use WAIT to require that a write has reached a follower.</summary>
internal sealed class Redis : IDatabase
{
    public const string Password = "hush";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    public string Component => "store";

    public bool KnowsPositionAtRest => false;

    public string Example => "redis/replicated.yaml";

    public async Task<bool> WriteAsync(string address, int port, long number)
    {
        try
        {
            using var timeout = new CancellationTokenSource(Timeout);
            using var client = new TcpClient();
            await client.ConnectAsync(address, port, timeout.Token);
            using var reader = new StreamReader(client.GetStream(), Encoding.ASCII);
            await client
                .GetStream()
                .WriteAsync(
                    Encoding.ASCII.GetBytes(
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"AUTH {Password}\r\nSADD numbers {number}\r\nWAIT 1 1000\r\n"
                        )
                    ),
                    timeout.Token
                );
            return await reader.ReadLineAsync(timeout.Token) == "+OK"
                && await reader.ReadLineAsync(timeout.Token) == ":1"
                && await reader.ReadLineAsync(timeout.Token) == ":1";
        }
        catch (Exception failure) when (failure is SocketException or IOException or OperationCanceledException)
        {
            return false;
        }
    }

    public async Task<IReadOnlySet<long>> ReadAsync(string address, int port)
    {
        using var client = new TcpClient(address, port);
        using var reader = new StreamReader(client.GetStream(), Encoding.ASCII);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"AUTH {Password}\r\nSMEMBERS numbers\r\n"));
        await reader.ReadLineAsync();
        var header = await reader.ReadLineAsync();
        if (header is not ['*', .. var length])
        {
            // For example, a follower answers LOADING while it reads the primary's data.
            throw new IOException($"Redis answered '{header}'.");
        }

        var count = int.Parse(length, CultureInfo.InvariantCulture);
        var numbers = new HashSet<long>();
        for (var i = 0; i < count; i++)
        {
            await reader.ReadLineAsync();
            numbers.Add(long.Parse((await reader.ReadLineAsync())!, CultureInfo.InvariantCulture));
        }

        return numbers;
    }
}
