using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Pryv.V1;

namespace Pryvd.LogCollection;

/// <summary>Sends lines as syslog messages (RFC 5424) over TCP, framed by their length (RFC 6587).</summary>
internal static class SyslogDelivery
{
    private const int DefaultPort = 514;
    private const int MaxAppName = 48;
    private const int UserFacility = 1;
    private const int DaemonFacility = 3;
    private const int AuthPrivFacility = 10;
    private const int Informational = 6;

    /// <summary>
    /// Syslog has no acknowledgements. A server closes the connection when it has read up to our end of it, or when it stops. The
    /// lines therefore count as delivered only if the server still accepts a connection afterwards.
    /// </summary>
    public static async Task SendAsync(Uri server, IReadOnlyList<CollectedLine> lines, CancellationToken cancel)
    {
        using var frames = new MemoryStream();
        foreach (var message in lines.Select(line => Encoding.UTF8.GetBytes(Format(line))))
        {
            frames.Write(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{message.Length} ")));
            frames.Write(message);
        }

        await ExchangeAsync(server, frames.GetBuffer().AsMemory(0, (int)frames.Length), cancel);
        await ExchangeAsync(server, ReadOnlyMemory<byte>.Empty, cancel);
    }

    private static async Task ExchangeAsync(Uri server, ReadOnlyMemory<byte> frames, CancellationToken cancel)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(server.IdnHost, server.Port > 0 ? server.Port : DefaultPort, cancel);
        var stream = client.GetStream();
        await stream.WriteAsync(frames, cancel);
        client.Client.Shutdown(SocketShutdown.Send);
        await stream.CopyToAsync(Stream.Null, cancel);
    }

    private static string Format(CollectedLine line)
    {
        var facility = line switch
        {
            { Instance.Length: > 0 } => UserFacility,
            _ when DaemonLogSink.IsImportant(line.Category) => AuthPrivFacility,
            _ => DaemonFacility,
        };
        var time = DateTimeOffset
            .FromUnixTimeMilliseconds(line.TimeMs)
            .ToString(StoredLine.TimeFormat, CultureInfo.InvariantCulture);
        var app = Field(line.Instance.Length > 0 ? line.Instance : "pryvd");
        var kind = Field(line.Category.Length > 0 ? line.Category : line.Stream);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"<{(facility * 8) + Informational}>1 {time} {line.Node} {app[..Math.Min(app.Length, MaxAppName)]} - {kind} - {line.Text.ToStringUtf8()}"
        );
    }

    private static string Field(string text) =>
        text.Length == 0 ? "-" : string.Concat(text.Select(character => character is > ' ' and <= '~' ? character : '_'));
}
