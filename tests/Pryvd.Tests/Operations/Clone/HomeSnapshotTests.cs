using Pryvd.Agent.Core;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Operations;

/// <summary>The copy of a running instance for a clone, under a real guard.</summary>
[Trait("Length", "Slow")]
public sealed class HomeSnapshotTests
{
    [Fact]
    public async Task A_pause_that_cannot_begin_within_the_limit_is_one_of_three_attempts()
    {
        await using var lab = new GuardLab();
        var request = lab.Shell("for child in $(seq 100); do sleep 100 & done; echo > ready; wait");
        await lab.StartAsync(request);
        await lab.Written("ready");
        var paths = new AgentPaths(lab.Folder);
        Directory.CreateDirectory(paths.Home(request.Instance));

        // A millisecond is too short to stop all processes.
        var snapshot = new HomeSnapshot(paths, request.Instance, TimeSpan.FromMilliseconds(1));
        await Assert.ThrowsAsync<IOException>(() => snapshot.TakeAsync(paths.Staging(request.Instance, 1), default));

        await DriverLab.Until("the guard has logged three pauses", () =>
            lab.GuardLog.Split('\n').Count(line => line.Contains("processes were paused", StringComparison.Ordinal)) == 3
        );
    }
}
