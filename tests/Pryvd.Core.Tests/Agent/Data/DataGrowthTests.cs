using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Tests.Agent.Data;

/// <summary>The disk has 100 GiB and a million inodes, so its reserve is 2 GiB and 10,000 inodes.</summary>
public sealed class DataGrowthTests
{
    private const long Gibibyte = 1L << 30;

    private static readonly InstanceId Large = new("large", 0);
    private static readonly InstanceId Log = new("log", 0);
    private readonly DataGrowth _growth = new();

    public DataGrowthTests() => Observe(hours: 0, large: 50, log: 1);

    [Fact]
    public void The_instance_that_grew_most_is_found_and_not_the_largest()
    {
        Assert.Empty(Observe(hours: 1, large: 51, log: 2));
        Assert.Equal([Log], Observe(hours: 2, large: 53, log: 20));
    }

    [Theory]
    [InlineData(30, false)]
    [InlineData(5, true)]
    public void Growth_is_forgotten_after_a_day_unless_the_disk_is_short(int free, bool isRemembered)
    {
        Observe(hours: 1, large: 50, log: 20, free);
        Assert.Equal([Log], Observe(hours: 13, large: 50, log: 20, free));
        Assert.Equal(isRemembered, Observe(hours: 26, large: 50, log: 20, free).Contains(Log));
    }

    [Fact]
    public void Files_count_when_inodes_are_scarcer_than_bytes() =>
        Assert.Equal([Log], Observe(hours: 1, large: 60, log: 1, logInodes: 950_000));

    [Fact]
    public void An_instance_without_neighbours_gives_way_to_nobody()
    {
        var sizes = new Dictionary<InstanceId, DataSize> { [Log] = new(90 * Gibibyte, 1) };

        Assert.Empty(_growth.Observe(sizes, new DiskSpace(100 * Gibibyte, Gibibyte, 0, 0), TimeSpan.FromHours(1)));
    }

    private IReadOnlySet<InstanceId> Observe(int hours, int large, int log, int free = 30, int logInodes = 1) =>
        _growth.Observe(
            new Dictionary<InstanceId, DataSize> { [Large] = new(large * Gibibyte, 1), [Log] = new(log * Gibibyte, logInodes) },
            new DiskSpace(100 * Gibibyte, free * Gibibyte, 1_000_000, 1_000_000 - logInodes),
            TimeSpan.FromHours(hours)
        );
}
