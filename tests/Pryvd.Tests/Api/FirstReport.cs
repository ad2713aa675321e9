using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Tests.Api;

/// <summary>A cluster's first node reports its start in the background, shortly after it becomes the leader.</summary>
internal static class FirstReport
{
    /// <summary>Waits until the report is recorded. After that the state changes only when a test changes it.</summary>
    public static Task WaitAsync(ClusterSession session) =>
        Within.UntilAsync(() =>
            session.Store.Read().State.Nodes.Active.Single() is var self && DiskCopies.StartsOf(self, self.Member) > 0
        );
}
