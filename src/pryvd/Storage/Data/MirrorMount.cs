using Pryvd.Agent.Core;
using Pryvd.Mirror.Control;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>The file system that a mirror's sender has mounted over a data folder.</summary>
internal static class MirrorMount
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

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

        using var sender = ControlConnection.TryOpen(SocketIn(paths.MirrorSender(instance)));
        if (sender is null)
        {
            return;
        }

        sender.SetReadTimeout(Timeout);
        sender.Write(new SenderRequest(Unmount: true), ControlJson.Default.SenderRequest);
        _ = sender.Read(ControlJson.Default.SenderStatus);
    }
}
