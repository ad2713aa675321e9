using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Pryvd.Peers.Links;

/// <summary>
/// Runs the reads of a consensus connection directly on the socket event thread, which avoids waking thread pool threads for each
/// message. Message handlers must be fast, because the event thread serves all sockets of the process.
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

    /// <summary>
    /// Calls an internal .NET setter that enables inline completions for one socket. The public API offers only a process-wide
    /// switch.
    /// </summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_PreferInlineCompletions")]
    private static extern void PreferInline(Socket socket, bool value);
}
