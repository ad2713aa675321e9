using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Agent.Data;

internal static class SessionCopies
{
    extension(CopyCatalog)
    {
        /// <summary>Returns the catalogue of the copies in the session's data folder.</summary>
        public static CopyCatalog Create(ClusterSession session) =>
            new(new AgentPaths(Path.GetFullPath(session.Context.Folder.Path)), session.ClusterId, new NodeId(session.NodeId));
    }
}
