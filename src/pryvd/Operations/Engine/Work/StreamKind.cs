using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations.Work;

/// <summary>What another node may be joined with: a program that this node composes itself.</summary>
/// <param name="Name">As callers ask for it.</param>
/// <param name="Compose">The program for this caller and job. An <see cref="Grpc.Core.RpcException"/> refuses it and says why.</param>
internal sealed record StreamKind(string Name, Func<StreamAsk, CancellationToken, Task<BoundedCommand>> Compose)
{
    /// <summary>Whether it is only for an open job. Otherwise the number of the job is any that tells this stream from others.</summary>
    public bool IsForJobs { get; init; } = true;

    public static readonly IReadOnlyList<StreamKind> All = [HomeStream.Kind, HomeStream.Files, HomeStream.Size, HomeStream.Digests, UserStreams.Export, UserStreams.Verify, UserStreams.Replica, UserStreams.Given, StoreStream.Kind, .. StandbyStream.All, .. KeptFetch.Streams, .. CopyFetch.Streams];
}

/// <summary>What a node asks for, as this node's own copy of the state knows it.</summary>
/// <param name="Job">It is open; without values for a kind that needs none.</param>
/// <param name="Caller">The node at the other end, by its certificate.</param>
/// <param name="Parts">Of this node's agent.</param>
/// <param name="Opening">What the caller said.</param>
internal sealed record StreamAsk(ClusterState State, Job Job, NodeId Caller, AgentParts Parts, StreamOpening Opening);
