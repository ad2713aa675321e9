using Pryvd.Peers.Links;

namespace Pryvd.Tests.Peers;

public sealed class BatchBufferTests
{
    private const int Large = 500_000;

    [Fact]
    public void Memory_is_kept_between_large_batches_and_released_when_batches_stay_small()
    {
        var buffer = new BatchBuffer();
        Write(buffer, Large);
        var busy = buffer.Next();
        for (var batch = 0; batch < 1_000; batch++)
        {
            Write(buffer, batch % 10 == 0 ? Large : 100);
        }

        Assert.Same(busy, buffer.Next());
        for (var batch = 0; batch < 200; batch++)
        {
            Write(buffer, 100);
        }

        Assert.InRange(buffer.Next().Capacity, 0, 1_000);
    }

    private static void Write(BatchBuffer buffer, int bytes)
    {
        var batch = buffer.Next();
        Assert.Equal(0, batch.WrittenCount);
        batch.GetSpan(bytes);
        batch.Advance(bytes);
    }
}
