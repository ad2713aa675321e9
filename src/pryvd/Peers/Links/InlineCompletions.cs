using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Pryvd.Peers.Links;

/// <summary>
/// Makes the socket event thread read a consensus link directly. By default each read is a thread pool item, which wakes one or
/// two threads per message. Handling a message must be fast, because that thread serves all sockets of the process.
/// </summary>
internal static class InlineCompletions
{
    public static void Enable(ConnectionContext connection)
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is { } transport)
        {
            PreferInline(transport.Socket, true);
        }
    }

    /// <summary>.NET has this setting per socket, but only the process-wide switch is public.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_PreferInlineCompletions")]
    private static extern void PreferInline(Socket socket, bool value);
}
