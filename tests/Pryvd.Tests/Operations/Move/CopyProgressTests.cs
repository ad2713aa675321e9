using Pryvd.Operations.Work;

namespace Pryvd.Tests.Operations;

public sealed class CopyProgressTests
{
    [Fact]
    public void Progress_has_percent_bytes_rate_and_time_left()
    {
        Assert.Equal(
            (45, "45 %, 1,234,567 bytes, 100.00MB/s, 0:00:12 left"),
            CopyProgress.ParseLine("  1,234,567  45%  100.00MB/s    0:00:12 (xfr#5, to-chk=0/10)")
        );
        Assert.Null(CopyProgress.ParseLine("receiving incremental file list"));
    }
}
