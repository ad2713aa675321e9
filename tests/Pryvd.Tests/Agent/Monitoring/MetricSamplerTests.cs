using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Monitoring;
using Pryvd.Agent.Traffic;
using Pryvd.Tests.Api;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Monitoring;

/// <summary>V2: a node keeps collecting its own metrics when other parts of it fail.</summary>
public sealed class MetricSamplerTests(OneNode cluster) : IClassFixture<OneNode>
{
    [Fact]
    public async Task A_hanging_guard_blocks_neither_metrics_nor_the_end_of_a_session()
    {
        using var folder = new TemporaryFolder();
        var (session, history, ended, hangs) = (
            cluster.Node.Host.Session!,
            new MetricHistory(),
            new TaskCompletionSource(),
            new TaskCompletionSource<IReadOnlyList<DriverInstance>>()
        );
        var running = new MetricSampler(
            session,
            _ => hangs.Task,
            history,
            new TrafficStats(TimeProvider.System),
            folder.Path
        ).RunAsync(ended.Task);

        await Within.UntilAsync(() => history.Read(new GetFiguresRequest()).Figures is [{ Memory: [> 0], CpuMost: > 0 }]);
        ended.SetResult();
        await running.WaitAsync(Within.DefaultTimeout);

        await Within.UntilAsync(() => File.Exists(folder.In("figures")));
        Assert.True(MetricFile.Load(folder.In("figures"), session.ClusterId, new MetricHistory()));
    }
}
