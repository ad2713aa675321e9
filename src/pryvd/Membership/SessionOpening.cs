using Pryv.Consensus.Log;
using Pryvd.Hosting;
using Pryvd.Sessions;
using Pryvd.Sessions.Pulling;

namespace Pryvd.Membership;

/// <summary>Opens a member or observer session, depending on the data folder, and connects its events to the host.</summary>
internal static class SessionOpening
{
    /// <summary>
    /// A node with a log is a member. If an observer marker exists too, a promotion was interrupted before its last step.
    /// </summary>
    /// <exception cref="SessionException">The node cannot run with the existing data.</exception>
    public static async Task<ClusterSession> OpenAsync(NodeHost host, SessionParts parts, CancellationToken stop)
    {
        if (DurableLog.Exists(new LibcDisk(parts.Folder.LogPath)))
        {
            DurableFile.Delete(parts.Folder.ObserverPath);
            var member = await MemberSession.StartAsync(parts, stop);
            member.CeasedToVote += () => host.IdentityFolder.Custody.Drop();
            member.Transport.NewerEpoch += epoch => _ = host.RetireAsync(member, StartCheck.Over(member.Epoch, epoch, parts));
            return member;
        }

        var mark = ObserverMark.Read(parts.Folder) ?? throw new SessionException($"{parts.Folder.ObserverPath} does not exist.");
        var observer = await ObserverSession.StartAsync(parts, mark, stop);
        observer.Outdated += epoch => _ = Task.Run(() => host.BeginAnewAsync(observer, epoch));
        return observer;
    }
}
