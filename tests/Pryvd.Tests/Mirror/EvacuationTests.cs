using Pryvd.Agent.Monitoring;
using Pryvd.Leader;
using Pryvd.Mirror.Control;
using Pryvd.Model;

namespace Pryvd.Tests.Mirror;

/// <summary>A half-dead node counts as dead only if that helps, and not again and again.</summary>
public sealed class EvacuationTests
{
    private readonly MirroredCluster _cluster = new();
    private readonly Evacuation _evacuation = new();

    public EvacuationTests() => SetInSync(false);

    [Theory]
    [InlineData(MachineFaults.Disk, null, true, true)]
    [InlineData(MachineFaults.Disk, null, false, false)]
    [InlineData(MachineFaults.Disk, MachineFaults.Disk, true, false)]
    [InlineData(MachineFaults.Space, null, true, true)]
    [InlineData(MachineFaults.Space, null, false, false)]
    [InlineData(MachineFaults.Space, MachineFaults.Space, true, false)]
    [InlineData(MachineFaults.Engine, null, true, false)]
    [InlineData(null, MachineFaults.Disk, true, false)]
    public void A_node_is_left_for_a_healthy_one_and_readable_writes_are_never_given_up(
        string? home,
        string? standby,
        bool isInSync,
        bool isLeft
    )
    {
        SetInSync(isInSync);
        _cluster.Report("n1", home);
        _cluster.Report("n2", standby);

        Assert.Equal(isLeft, IsEvacuatedAt(second: 0));
    }

    [Fact]
    public void An_evacuation_that_moves_nothing_ends_and_is_tried_three_times_an_hour()
    {
        SetInSync(true);
        _cluster.Report("n1", MachineFaults.Disk);

        Assert.Equal(3 * 50, Enumerable.Range(0, 3_600).Count(IsEvacuatedAt));
    }

    [Fact]
    public void A_standby_that_may_be_behind_gets_the_usual_delay_and_a_repair_ends_it()
    {
        _cluster.Put(_cluster.Assignment.Spec with { StandbyMaxLossMs = 60_000 });
        _cluster.Report("n1", MachineFaults.Disk);
        Assert.All(Enumerable.Range(0, 130), second => Assert.True(IsEvacuatedAt(second)));

        _cluster.Report("n1", fault: null);
        Assert.False(IsEvacuatedAt(130));
    }

    [Fact]
    public void A_probe_that_waits_for_a_busy_disk_is_no_fault_until_the_disk_stands_still()
    {
        var (probe, hang, ended) = (
            new FaultProbe(),
            MachineProbes.CreateFault(MachineFaults.Disk, "hangs"),
            new TaskCompletionSource<NodeWarning?>()
        );
        NodeWarning? Wait() => ended.Task.Result;

        for (var second = 0; second < 600; second++)
        {
            probe.Tick(isNeeded: true, Wait, () => second % 10 == 0 ? null : hang);
            Assert.Null(probe.Fault);
        }

        probe.Tick(isNeeded: true, Wait, () => hang);
        probe.Tick(isNeeded: true, Wait, () => hang);
        ended.SetResult(null);
        Assert.Equal(hang, probe.Fault);
    }

    private void SetInSync(bool isInSync) =>
        Assert.True(_cluster.TryRecord(new SyncRecord(_cluster.Record.Epoch, Stream: 7, isInSync)));

    private bool IsEvacuatedAt(int second)
    {
        _evacuation.Update(_cluster.State, TimeSpan.FromSeconds(second));
        return _evacuation.Node is not null;
    }
}
