using Grpc.Core;
using Pryv.V1;
using Pryvd.Model.Components;

namespace Pryvd.Membership;

/// <summary>
/// The instances that run on this node, as the API and the peer port see them. The agent implements this interface. Methods throw
/// <see cref="RpcException"/> when they reject a request.
/// </summary>
public interface IWorkloads
{
    /// <summary>Carries out a user's decision on a home that has lost its data.</summary>
    Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel);

    /// <summary>Returns the configuration that an instance would get if it started now.</summary>
    Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel);

    Task<ReadPartsReply> ReadPartsAsync(ReadPartsRequest request, CancellationToken cancel);

    Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel);

    /// <summary>Runs a command in an instance for <c>pryvd exec</c>, until it exits or the caller disconnects.</summary>
    Task ExecAsync(
        ProgramOrder order,
        IAsyncStreamReader<ProgramInput> from,
        IServerStreamWriter<ProgramOutput> to,
        CancellationToken over
    );

    /// <summary>Stops all instances because the node leaves its cluster. The session must have ended.</summary>
    Task StopAllRunsAsync();

    /// <summary>Opens the cluster's backup repository from this node.</summary>
    /// <returns>The error, or an empty string on success.</returns>
    Task<string> CheckBackupRepositoryAsync(CancellationToken cancel);

    /// <summary>Returns the request statistics of the proxies on this node.</summary>
    IReadOnlyList<HostTraffic> ReadTraffic();

    /// <summary>Returns the standbys that are stored on this node.</summary>
    IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> ReadStandbys();

    /// <summary>Returns the resource usage of this node and its instances.</summary>
    GetFiguresReply ReadMetrics(GetFiguresRequest request);
}
