using EndToEnd.Components;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

/// <summary>V7: alerts during and after an upgrade from the previous release, which tests/releases.sh builds.</summary>
[Trait("Length", "Long")]
public sealed class AlertUpgradeTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    [Fact]
    public async Task V7_mixed_versions_end_with_the_upgrade_and_an_outdated_guard_with_a_reboot()
    {
        Nodes.Add();
        var old = Nodes.Add();
        old.Program = UpgradeTests.Old();
        await FormWithObserversAsync();
        await StartComponentsAsync(Component("web", $"{Idle}\n{On("n2")}"));
        Assert.Equal("info", (await AlertAsync("mixed_versions")).Severity);

        await old.TerminateAsync();
        old.Program = null;
        await old.StartAsync();
        await EndsAsync("mixed_versions");

        await FollowTogetherAsync(
            new ExpectedAlert("guard_outdated", "reboot", "cluster/guards")
            {
                Fix = () =>
                {
                    NodeProcesses.KillAllAndWait(old);
                    return old.StartAsync();
                },
            }
        );
    }
}
