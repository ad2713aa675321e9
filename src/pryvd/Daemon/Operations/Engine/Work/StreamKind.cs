using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations.Work;

/// <summary>
/// A kind of RPC stream that another node may open to exchange data with a command on this node. This node, not the caller,
/// decides which command to run.
/// </summary>
/// <param name="Name">The name by which callers request the stream.</param>
/// <param name="BuildCommand">
/// Builds the command that handles the stream for a given caller and job, or rejects the request with an
/// <see cref="Grpc.Core.RpcException"/>.
/// </param>
internal sealed record StreamKind(string Name, Func<StreamRequest, CancellationToken, Task<BoundedCommand>> BuildCommand)
{
    /// <summary>
    /// Whether the stream can be opened only for a running job. If false, the job id in the request is used only to tell streams
    /// apart.
    /// </summary>
    public bool IsForJobs { get; init; } = true;

    public static readonly IReadOnlyList<StreamKind> All =
    [
        HomeStream.Snapshot,
        UserStreams.Export,
        UserStreams.Verify,
        UserStreams.Replica,
        UserStreams.OperatorExport,
        StoreStream.Kind,
        .. StandbyStream.All,
        CopyFilesStream.Kind,
        .. CopyFetch.Streams,
        PatchSource.Stream,
        .. LostFileStreams.All,
    ];
}

/// <summary>A stream request from another node, with the matching job from this node's cluster state.</summary>
/// <param name="Job">
/// The unfinished job for which the stream is requested, or an empty placeholder if this kind of stream needs no job.
/// </param>
/// <param name="Caller">The calling node, identified by its certificate.</param>
/// <param name="Context">This node's state and services.</param>
/// <param name="Opening">The first message that the caller sent on the stream.</param>
internal sealed record StreamRequest(ClusterState State, Job Job, NodeId Caller, AgentContext Context, StreamOpening Opening);
