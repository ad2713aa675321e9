using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Dashboard;

/// <summary>A drill with real daemons and a standby that has an interval. tests/machines has mirrors, databases and failures.</summary>
public sealed class DrillPageTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    [LabFact(BrowserFactAttribute.Browser)]
    public async Task A_drill_hands_back_and_its_result_is_shown()
    {
        var address = DashboardSite.FreePort();
        var (first, second, third) = (Nodes.Add(), Nodes.Add(), Nodes.Add());
        await Task.WhenAll(
            first.StartAsync(DashboardSite.OperatorFlags(first, address, validDays: 90)),
            second.StartAsync(),
            third.StartAsync()
        );
        var token = await Nodes.InitAsync();
        await RunAsync(["var", "set", .. PatientSettings]);
        (await second.JoinAsync(first, token)).Ok();
        (await third.JoinAsync(first, await TestCluster.TokenAsync(first))).Ok();
        await Nodes.VotersAsync(3);
        await StartComponentsAsync(AlertTests.Database);
        var home = await AlertTests.HomeWithStandbyAsync(Nodes);
        var standby = home == second ? third : second;
        (await first.Cli("component", "failover", "db", "--drill")).Refused(2, "--yes");
        (await first.Cli("component", "failover", "db", "--drill", "--force", "--yes")).Refused(2, "cannot be combined");

        var printed = await RunAsync("component", "failover", "db", "--drill", "--yes");

        var result = $"db served from {standby.Name}. It is back on {home.Name}.";
        Assert.Contains(result, printed, StringComparison.Ordinal);
        Assert.Same(home, await AlertTests.HomeWithStandbyAsync(Nodes));
        Assert.Contains($"passed: {result}", await RunAsync("component", "show", "db"), StringComparison.Ordinal);
        await using var browser = await DashboardSite.LaunchAsync();
        await using var page = await DashboardSite.OpenAsync(browser);
        await page.GoToAsync($"https://{address}/#components/db");
        await page.WaitForExpressionAsync($"document.body.innerText.includes('passed: {result}')");
    }
}
