using Pryvd.Agent.Runner;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Fetches the artifacts of a previous component version for a rollback. A rollback uploads nothing, so the artifacts may no
/// longer exist in the cluster.
/// </summary>
internal sealed class RollbackArtifacts(NodeHost host, ArtifactStore store)
{
    /// <summary>
    /// Ensures that this node stores the artifacts of the component version, so that other nodes can fetch them from this node.
    /// </summary>
    /// <exception cref="Grpc.Core.RpcException">No node could supply one of the artifacts.</exception>
    public async Task RequireAsync(ComponentSpec spec, long version, CancellationToken cancel)
    {
        var session = host.RequireSession();
        using var fetcher = new ArtifactFetcher(store, sha256 => AgentContext.PeersFor(session, sha256));
        foreach (var artifact in spec.Artifacts)
        {
            try
            {
                await fetcher.FetchAsync(artifact, () => { }, cancel);
            }
            catch (ArtifactException failure)
            {
                throw Errors.Conflict(
                    $"Version {version} of {spec.Name} cannot be restored, because its artifact {artifact.Name} is no "
                        + $"longer stored: {failure.Message} Nothing was changed. To upload the artifact again, apply the "
                        + "component file of that version."
                );
            }
        }
    }
}
