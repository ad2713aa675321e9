using Grpc.Core;
using Pryv.V1;
using Pryvd.Model.Components;

namespace Pryvd.Membership;

/// <summary>
/// Gives the API and other nodes access to the instances on this node. The agent, which runs the instances, implements this
/// interface. Methods throw <see cref="RpcException"/> when they reject a request.
/// </summary>
public interface IWorkloads
{
    /// <summary>Applies the operator's decision about an instance whose data was lost.</summary>
    Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel);

    /// <summary>Returns the configuration that an instance would get if it started now.</summary>
    Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel);

    Task<ReadPartsReply> ReadPartsAsync(ReadPartsRequest request, CancellationToken cancel);

    Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel);

    /// <summary>Runs a command in an instance for <c>pryvd exec</c>, until it exits or the caller disconnects.</summary>
    Task ExecAsync(
        ProgramOrder request,
        IAsyncStreamReader<ProgramInput> from,
        IServerStreamWriter<ProgramOutput> to,
        CancellationToken over
    );

    /// <summary>Connects a client of this node to a port of an instance, until both have closed the connection.</summary>
    Task ForwardPortAsync(
        PortTarget target,
        IAsyncStreamReader<PortData> from,
        IServerStreamWriter<PortData> to,
        CancellationToken cancel
    );

    /// <summary>
    /// Stops all instances because the node is leaving its cluster. Call this only after the node has stopped taking part in the
    /// cluster (its ClusterSession has ended).
    /// </summary>
    Task StopAllRunsAsync();

    /// <summary>
    /// Stops all instances because the cluster may run them elsewhere, but keeps their containers and the private network for
    /// the node's return. Call this only while the node has no session.
    /// </summary>
    Task StopInstancesAsync();

    /// <summary>Opens the cluster's backup repository from this node.</summary>
    /// <returns>The error, or an empty string on success.</returns>
    Task<string> CheckBackupRepositoryAsync(CancellationToken cancel);

    /// <summary>Measures this node's connections in the private network.</summary>
    Task<NetworkNode> MeasureNetworkAsync(CancellationToken cancel);

    /// <summary>Lists the components to which this node's containers are connected in the private network.</summary>
    Task<Pryv.Internal.V1.ReadCallsReply> ReadCallsAsync(CancellationToken cancel);

    /// <summary>Checks whether this node can join the private network.</summary>
    Task<TestNodeNetworkReply> TestNetworkAsync(TestNodeNetworkRequest request, CancellationToken cancel);

    /// <summary>Runs a command on this machine, outside the daemon's sandbox.</summary>
    /// <returns>The command's output, and an error message or null.</returns>
    Task<(string Output, string? Problem)> RunCommandAsync(
        IReadOnlyList<string> command,
        TimeSpan timeout,
        int maxOutput,
        CancellationToken cancel
    );

    /// <summary>Returns the request statistics of the proxies on this node.</summary>
    IReadOnlyList<HostTraffic> ReadTraffic();

    Pryv.Internal.V1.ReadRequestCountsReply ReadRequestCounts(Pryv.Internal.V1.ReadRequestCountsRequest request);

    /// <summary>Returns the standby copies of instance data that are stored on this node.</summary>
    IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> ReadStandbys();

    /// <summary>Returns the replay lag of the followers on this node.</summary>
    IReadOnlyCollection<KeyValuePair<InstanceId, ReplayLag>> ReadReplayLags();

    /// <summary>Returns the resource usage of this node and its instances.</summary>
    GetFiguresReply ReadMetrics(GetFiguresRequest request);
}
