using System.Net;
using System.Net.Sockets;

namespace Benchmarks.Products;

internal static class FreePort
{
    /// <summary>Returns a port that is currently free at the address and is outside the ephemeral port range.</summary>
    public static int Find(string address)
    {
        for (var tries = 0; tries < 100; tries++)
        {
            var port = Random.Shared.Next(12_000, 30_000);
            try
            {
                using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(IPAddress.Parse(address), port));
                return port;
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                // The port is in use. Try another one.
            }
        }

        throw new BenchException($"no free port found at {address}");
    }
}
