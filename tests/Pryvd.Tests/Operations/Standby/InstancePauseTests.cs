using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Snapshots;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Operations;

/// <summary>The pause for a snapshot, under a real guard.</summary>
[Trait("Length", "Slow")]
public sealed class InstancePauseTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task The_limit_applies_once_the_instance_runs_and_its_error_names_Btrfs_and_its_price()
    {
        await using var lab = new GuardLab();
        await lab.StartAsync(lab.Shell("exec sleep 100", new InstanceId("other", 0)));
        var request = lab.Shell("echo > started; exec sleep 100");
        await using var driver = new GuardDriver(lab.Folder);
        var pause = new InstancePause(driver, request.Instance, Limit, home: "/dev/shm");

        Assert.Equal(0, await Task.Run(() => pause.Run(WorkLongerThanTheLimit)));
        await lab.StartAsync(request);
        await lab.Written("started");
        var failure = await Assert.ThrowsAsync<SnapshotException>(() => Task.Run(() => pause.Run(WorkLongerThanTheLimit)));

        Assert.Contains("'pryvd node use-btrfs'", failure.Message, StringComparison.Ordinal);
        Assert.Contains("can halve", failure.Message, StringComparison.Ordinal);
    }

    private static void WorkLongerThanTheLimit(CancellationToken limit)
    {
        limit.WaitHandle.WaitOne(Limit * 2);
        limit.ThrowIfCancellationRequested();
    }
}
