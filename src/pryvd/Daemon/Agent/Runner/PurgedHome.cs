using Pryvd.Agent.Data;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Runner;

/// <summary>Makes room for a new instance that starts before the periodic cleanup has seen the purge of its predecessor.</summary>
internal static class PurgedHome
{
    /// <exception cref="IOException">The old data folder is still in its place.</exception>
    public static void Clear(AgentContext context, InstanceId instance)
    {
        var (paths, clusterId, state) = (context.Self.Paths, context.Session.ClusterId, context.Session.Store.Read().State);
        if (state.Running.SparedFrom(instance.Component) > 0)
        {
            lock (CopyStore.RenameLock)
            {
                var copies = new CopyCatalog(paths, clusterId, context.Self.Node).Scan();
                var home = copies.FirstOrDefault(copy => copy.Role == CopyRole.Home && copy.Instance == instance.Parent);
                if (home is not null && CopyPolicy.IsSpared(state, home))
                {
                    var retired = CopyPolicy.RetireSpared(state, home, context.Session.Time.NowMs);
                    CopyStore.Retire(
                        paths.Home(instance.Parent),
                        $"{paths.Homes}/{retired.Folder}",
                        RetentionTerms.From(retired)
                    );
                }
            }
        }

        CopyStore.TrashIfPurged(paths, instance, clusterId, state);
    }
}
