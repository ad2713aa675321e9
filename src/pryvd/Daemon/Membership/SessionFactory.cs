using Pryv.Consensus.Log;
using Pryvd.Hosting;
using Pryvd.Sessions;
using Pryvd.Sessions.Observer;

namespace Pryvd.Membership;

/// <summary>
/// Creates a MemberSession or an ObserverSession, depending on the data folder, and connects its events to the NodeHost.
/// </summary>
internal static class SessionFactory
{
    /// <summary>
    /// Opens a MemberSession if the node has a Raft log, otherwise an ObserverSession. If an observer was interrupted while
    /// becoming a Raft member, it has a log but also still has its observer file. That file is then deleted.
    /// </summary>
    /// <exception cref="SessionException">The node cannot run with the existing data.</exception>
    public static async Task<ClusterSession> OpenAsync(NodeHost host, SessionContext context, CancellationToken stop)
    {
        if (DurableLog.Exists(new LibcDisk(context.Folder.LogPath)))
        {
            DurableFile.Delete(context.Folder.ObserverPath);
            var member = await MemberSession.StartAsync(context, stop);
            member.CeasedToVote += () => host.IdentityFolder.KeyStore.Drop();
            member.Transport.NewerEpoch += epoch => _ = Task.Run(() => host.EndEpochAsync(member, epoch));
            return member;
        }

        var marker = ObserverMarker.Read(context.Folder)
            ?? throw new SessionException($"{context.Folder.ObserverPath} does not exist.");
        var observer = await ObserverSession.StartAsync(context, marker, stop);
        observer.Outdated += epoch => _ = Task.Run(() => host.ResetForNewEpochAsync(observer, epoch));
        return observer;
    }
}
