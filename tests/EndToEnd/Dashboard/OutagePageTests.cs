using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Snapshots;
using Xunit.Abstractions;

namespace EndToEnd.Dashboard;

/// <summary>V1: the pages say what the command line says, while machines and programs fail. n1 serves them with 'pryvd ui'.</summary>
public sealed class OutagePageTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const string Safety = "[data-live=safety]";

    private string Hold => Nodes[0].PathOf("hold");

    private string Crash => Nodes[0].PathOf("crash");

    [LabFact(BrowserFactAttribute.Browser, "mkfs.ext4")]
    public async Task V1_the_pages_agree_with_status_and_ps_through_a_failover_a_crash_loop_a_stop_and_a_lost_quorum()
    {
        await Nodes.FormAsync(Habitat.Plain, OnExt4(), OnExt4());
        await RunAsync(["var", "set", .. PatientSettings]);
        await StartComponentsAsync(
            Component(
                "notes",
                $$"""
                command: [sh, -c, 'echo serving on $PRYVD_NODE; while :; do date >>"$PRYVD_DATA/rows"; sleep 1; done']
                checks: [{ command: [test, '!', -e, {{Hold}}], every: 500ms, startup: 10m }]
                constraints: [{ tag: node, not: n1 }]
                standby: continuous
                standby_after: 10m
                """
            ),
            Component(
                "api",
                $$"""
                {{On("n1")}}
                backup: false
                parts:
                  web: { {{Idle}} }
                  worker: { command: [sh, -c, 'while [ ! -e {{Crash}} ]; do sleep 0.5; done; exit 3'] }
                """
            )
        );
        using var ui = new CliLines(Nodes[0], "ui", "--no-browser");
        var address = await DashboardTab.AddressOfAsync(ui);
        await using var browser = await DashboardSite.LaunchAsync();
        await using var tab = await DashboardTab.OpenAsync(browser, address);
        await tab.AgreesWithAsync(Nodes[0], "notes", "healthy");
        var notes = (await Nodes[0].Components.GetComponentAsync(new() { Name = "notes" })).Component.Instances[0];
        var home = Nodes.Nodes.Single(node => node.Name == notes.Node);
        var standby = home == Nodes[1] ? Nodes[2] : Nodes[1];

        await LoseStandbyAsync(tab, standby);

        await using (var panel = await DashboardTab.OpenAsync(browser, address))
        {
            await FailOverAsync(tab, panel, home, standby);
        }

        await File.WriteAllTextAsync(Crash, "");
        await tab.GoAsync("components/api");
        await tab.ShowsAsync("[data-live=services]", "web healthy .*worker crash loop");
        await tab.AgreesWithAsync(Nodes[0], "api", "down");

        await RunAsync("component", "stop", "api", "--yes");
        await tab.AgreesWithAsync(Nodes[0], "api", "stopped");

        NodeProcesses.KillAll(standby);
        await tab.AgreesWithAsync(Nodes[0], "notes", "unknown", "--stale");
        await tab.ShowsAsync("[data-live=standing]", @"It was 'healthy' \d+ \w+ ago");

        Nodes[0].Kill();
        await tab.ShowsAsync("#banner", "n1 is not responding");
        await tab.ChooseAsync("Restart");
        await tab.RefusesAsync("^The node that serves this page does not answer. It may or may not have received this request.");
        await tab.PictureAsync("own-node-off");
        await tab.CloseDialogAsync();
        await tab.ChooseAsync("Edit");
        await tab.ShowsAsync("dialog .failure", @"^The node that serves this page does not answer\.$");
    }

    private static async Task LoseStandbyAsync(DashboardTab tab, Node standby)
    {
        var inSync = $@"The standby has every flushed write\. Standby in sync, on {standby.Name}";
        await tab.ShowsAsync(Safety, inSync);

        // A machine without power closes no connection. Its silence is all that the others notice at first.
        standby.Pause();
        await tab.HoldsAsync(@"[...shown].some(line => /every flushed write\. This was last confirmed \d+ s ago/.test(line))");
        await tab.PictureAsync("standby-silent");
        NodeProcesses.KillAll(standby);
        await tab.ShowsAsync(Safety, $"All its data would be lost.* Standby not in sync, on {standby.Name}");
        await tab.PictureAsync("standby-off");

        await standby.StartAsync();
        await tab.ShowsAsync(Safety, inSync);
    }

    private async Task FailOverAsync(DashboardTab tab, DashboardTab panel, Node home, Node standby)
    {
        NodeProcesses.KillAll(home);
        await File.WriteAllTextAsync(Hold, "");
        var row = $"[id='row-!node:{home.Name}']";
        await tab.ShowsAsync(
            row,
            $"notes is down, because {home.Name} is dead. It waits for the failover to its standby on {standby.Name}"
        );
        await tab.AgreesWithAsync(Nodes[0], "notes", "down");
        await panel.GoAsync("nodes/notes/0");
        await panel.ShowsAsync("#panel", $"Node {home.Name} .*Standby [^,]+, on {standby.Name}.*Output is interrupted");

        await tab.ClickAsync("#list button", "Fail over notes now");
        await tab.Page.WaitForSelectorAsync("dialog select");
        await tab.FillAsync("dialog select", "off");
        await tab.ConfirmAsync();
        await tab.ShowsAsync("#panel h2", @"^#\d+ failover notes/0");
        await tab.GoAsync("components");
        await tab.ShowsAsync(row, $"notes is down and failing over. It is starting on {standby.Name}");
        await tab.AgreesWithAsync(Nodes[0], "notes", "down");

        File.Delete(Hold);
        await tab.AgreesWithAsync(Nodes[0], "notes", "healthy");
        await tab.ShowsAsync(row, "it had notes/0, which failed over");
        await panel.ShowsAsync("#panel", $"State healthy .*Node {standby.Name} .*Output .*serving on {standby.Name}");
        Assert.DoesNotContain($"on {standby.Name}", (await panel.TextAsync("[data-live=outlook]")).Split("Next")[0]);
        await panel.PictureAsync("instance");
        Assert.DoesNotMatch("keeps running|degraded|No project|no longer exists", await tab.AllShownAsync());
    }

    private Habitat OnExt4()
    {
        var disk = Own(new PrivateDisk("ext4", 8_000));
        return new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter };
    }
}
