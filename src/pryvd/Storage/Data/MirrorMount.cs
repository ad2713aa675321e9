using System.Net.Sockets;
using Pryvd.Agent.Core;
using Pryvd.Mirror.Control;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>The file system that a mirror's sender has mounted over a data folder.</summary>
internal static class MirrorMount
{
    private const int MaxAttempts = 3;

    /// <summary>The sender flushes its disk before it exits.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static string SocketIn(string folder) => $"{folder}/socket";

    /// <summary>Ends the sender of a data folder, if it has one. The folder then shows the same files without a mount.</summary>
    /// <exception cref="IOException">The sender does not answer.</exception>
    public static void Remove(string home)
    {
        var paths = new AgentPaths(Path.GetFullPath($"{home}/../../.."));
        if (!InstanceId.TryParse(Path.GetRelativePath(paths.Homes, home), out var instance))
        {
            return;
        }

        // A process that exits closes its connections before its listening socket. Only a refused connection proves its end.
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            using var sender = ControlConnection.TryOpen(SocketIn(paths.MirrorSender(instance)));
            if (sender is null)
            {
                return;
            }

            RequestUnmount(sender);
        }
    }

    /// <summary>Returns when the sender has closed the connection.</summary>
    private static void RequestUnmount(ControlConnection sender)
    {
        try
        {
            sender.SetReadTimeout(Timeout);
            sender.Write(new SenderRequest(Unmount: true), ControlJson.Default.SenderRequest);
            _ = sender.Read(ControlJson.Default.SenderStatus);
        }
        catch (IOException closed)
            when (closed.InnerException
                    is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown }
            )
        {
            // The sender was exiting already, and has not read the request.
        }
    }
}
