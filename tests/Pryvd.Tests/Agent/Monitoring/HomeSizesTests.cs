using Pryv.V1;
using Pryvd.Agent.Monitoring;
using Pryvd.Model.Components;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Agent.Monitoring;

public sealed class HomeSizesTests
{
    private static readonly InstanceId Shop = new("shop", 0);

    [Fact]
    public async Task A_slow_measurement_delays_no_reply_and_is_not_repeated_at_once()
    {
        var (sizes, size, rounds) = (new HomeSizes(TimeProvider.System), new TaskCompletionSource<long?>(), 0);

        Assert.True(Read([Shop]) is { IsMeasuring: true, Figures: [] });
        size.SetResult(4_096);

        await Within.UntilAsync(() =>
            Read([Shop]) is { IsMeasuring: false, Figures: [{ Subject: "instance/shop/0", SpaceBytes: 4_096 }] }
        );
        Assert.Equal(1, rounds);
        Assert.Empty(Read([]).Figures);

        GetFiguresReply Read(List<InstanceId> homes)
        {
            var reply = new GetFiguresReply();
            sizes.AddTo(reply, homes, _ =>
            {
                Interlocked.Increment(ref rounds);
                return size.Task;
            });
            return reply;
        }
    }
}
