using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Tests.Api;

/// <summary>The workloads of a test node that has no agent.</summary>
internal sealed class NoWorkloads : IWorkloads
{
    public static readonly NoWorkloads Instance = new();

    public Task<DecideDataReply> DecideDataAsync(DecideDataRequest request, CancellationToken cancel) => throw NoComponents();

    public Task<RenderInstanceReply> RenderAsync(RenderInstanceRequest request, CancellationToken cancel) => throw NoComponents();

    public Task<ReadPartsReply> ReadPartsAsync(ReadPartsRequest request, CancellationToken cancel) =>
        Task.FromResult(new ReadPartsReply());

    public Task<RestartPartReply> RestartPartAsync(RestartPartRequest request, CancellationToken cancel) => throw NoComponents();

    public Task ExecAsync(
        ProgramOrder request,
        IAsyncStreamReader<ProgramInput> from,
        IServerStreamWriter<ProgramOutput> to,
        CancellationToken over
    ) => throw NoComponents();

    public Task ForwardPortAsync(
        PortTarget target,
        IAsyncStreamReader<PortData> from,
        IServerStreamWriter<PortData> to,
        CancellationToken cancel
    ) => throw NoComponents();

    public Task StopAllRunsAsync() => Task.CompletedTask;

    public Task<Pryv.Internal.V1.ReadCallsReply> ReadCallsAsync(CancellationToken cancel) => throw NoComponents();

    public Task StopInstancesAsync() => Task.CompletedTask;

    public Task<string> CheckBackupRepositoryAsync(CancellationToken cancel) => Task.FromResult("");

    public Task<NetworkNode> MeasureNetworkAsync(CancellationToken cancel) => throw NoComponents();

    public Task<TestNodeNetworkReply> TestNetworkAsync(TestNodeNetworkRequest request, CancellationToken cancel) =>
        throw NoComponents();

    public Task<(string Output, string? Problem)> RunCommandAsync(
        IReadOnlyList<string> command,
        TimeSpan timeout,
        int maxOutput,
        CancellationToken cancel
    ) => throw NoComponents();

    public IReadOnlyList<HostTraffic> ReadTraffic() => [];

    public Pryv.Internal.V1.ReadRequestCountsReply ReadRequestCounts(Pryv.Internal.V1.ReadRequestCountsRequest request) => new();

    public IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> ReadStandbys() => [];

    public IReadOnlyCollection<KeyValuePair<InstanceId, ReplayLag>> ReadReplayLags() => [];

    public GetFiguresReply ReadMetrics(GetFiguresRequest request) => new();

    private static RpcException NoComponents() => Errors.Conflict("This node runs no components.");
}
