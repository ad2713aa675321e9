using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Measuring;
using Pryvd.Agent.Traffic;
using Pryvd.Tests.Api;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Measuring;

/// <summary>V2: a node keeps collecting its own metrics when other parts of it fail.</summary>
public sealed class FigureWatchTests(OneNode cluster) : IClassFixture<OneNode>
{
    [Fact]
    public async Task A_guard_that_hangs_holds_up_neither_the_figures_nor_the_end_of_a_session()
    {
        using var folder = new TemporaryFolder();
        var (session, book, ended, hangs) = (cluster.Node.Host.Session!, new FigureBook(), new TaskCompletionSource(), new TaskCompletionSource<IReadOnlyList<DriverInstance>>());
        var running = new FigureWatch(session, _ => hangs.Task, book, new TrafficBook(TimeProvider.System), folder.Path).RunAsync(ended.Task);

        await Within.UntilAsync(() => book.Read(new GetFiguresRequest()).Figures is [{ Memory: [> 0], CpuMost: > 0 }]);
        ended.SetResult();
        await running.WaitAsync(Within.Patience);

        await Within.UntilAsync(() => File.Exists(folder.In("figures")));
        Assert.True(FigureFile.Load(folder.In("figures"), session.ClusterId, new FigureBook()));
    }
}
