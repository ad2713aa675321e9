using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Snapshots;
using Xunit.Abstractions;

namespace EndToEnd.Dashboard;

/// <summary>V1: the pages stay true through everyday work and lost machines, without a reload. n1 serves them with 'pryvd ui'.</summary>
public sealed class EverydayPageTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const string Panel = "#panel";

    [LabFact(BrowserFactAttribute.Browser, "restic", "mkfs.ext4")]
    [Trait("Length", "Long")]
    public async Task V1_the_pages_follow_a_window_a_move_a_restore_a_drain_and_the_loss_of_two_nodes()
    {
        await Nodes.FormAsync(Habitat.Plain, OnExt4(), OnExt4());
        await RunAsync(["var", "set", .. PatientSettings]);
        await StartComponentsAsync(
            Component(
                "shop",
                $$"""
                constraints: [{ tag: node, not: n1 }]
                home: move
                standby: 1m
                parts:
                  web: { {{Idle}} }
                  db: { command: [sh, -c, 'echo row >"$PRYVD_DATA/rows"; exec sleep infinity'] }
                """
            ),
            Component("site", $"{Idle}\nhome: anywhere\n{On("n1")}"),
            Component("notes", $"{Idle}\nstandby: continuous\nconstraints: [{{ tag: node, not: n1 }}]")
        );
        await RunAsync("backup", "setup", Nodes[0].PathOf("backups"));
        using var ui = new CliLines(Nodes[0], "ui", "--no-browser");
        await using var browser = await DashboardSite.LaunchAsync();
        await using var tab = await DashboardTab.OpenAsync(browser, await DashboardTab.AddressOfAsync(ui));

        await ScaleWithEnterAsync(tab);
        await AcceptAndSetWindowAsync(tab);
        var (home, standby) = await MoveAsync(tab);
        await RestoreAsync(tab);

        // The second frequent backup finds no change.
        await tab.GoAsync("components/notes");
        await WaitAsync("a backup is skipped", async () =>
            (await Nodes[0].Components.GetComponentAsync(new() { Name = "notes" }))
                .Component
                .Safety
                ?.BackupInterval
                ?.UnchangedSinceMs > 0
        );
        Assert.Contains("unchanged since", await RunAsync("component", "list"), StringComparison.Ordinal);
        await tab.ShowsAsync("[data-live=safety]", "Last backup unchanged since the backup of");
        await RunAsync("component", "delete", "notes", "--yes");

        await RunAsync("node", "drain", standby.Name);
        await tab.GoAsync("nodes");
        await tab.ShowsAsync($"[id='row-node:{standby.Name}']", "drained.*Standby of shop/0");

        NodeProcesses.KillAll(home);
        await tab.GoAsync("nodes/shop/0");
        await tab.ShowsAsync($"[id='row-node:{home.Name}']", "dead");
        await tab.ShowsAsync(Panel, $@"which hosts shop/0\S*, cannot be reached\. The");
        await tab.ChooseAsync("Restart");
        await tab.ShowsAsync("dialog .failure", $"^Nothing can be restarted, because {home.Name} does not answer");
        await tab.CloseDialogAsync();

        NodeProcesses.KillAll(standby);
        await tab.ShowsAsync($"[id='row-node:{standby.Name}']", "unreachable");
        await tab.ShowsAsync("#summary", "1 ready.*2 last seen healthy");
        await tab.GoAsync("components/shop");
        await tab.ShowsAsync("[data-live=safety]", "Last backup unknown while a node does not answer");
    }

    private static async Task ScaleWithEnterAsync(DashboardTab tab)
    {
        await tab.GoAsync("components/site");
        await tab.ChooseAsync("Scale");
        Assert.DoesNotContain("Back up", await tab.TextAsync($"{Panel} .actions"), StringComparison.Ordinal);
        await tab.FillAsync("dialog input", "2");
        await tab.Page.FocusAsync("dialog input");
        await tab.Page.Keyboard.PressAsync("Enter");
        await tab.ShowsAsync(Panel, "2 instances");
        await tab.CloseDialogAsync();
    }

    private async Task AcceptAndSetWindowAsync(DashboardTab tab)
    {
        await tab.GoAsync("nodes");
        await tab.ClickAsync("#list [role=option]", "no receiver");
        await tab.ChooseAsync("Accept");
        await tab.ConfirmAsync();
        await EndsAsync("no_receiver");

        await RunAsync("maintenance", "set", $"{DateTime.UtcNow.AddDays(3):ddd}".ToLowerInvariant(), "03:00", "--yes");
        await tab.ShowsAsync("#list", @"Maintenance window .*Next run \d+ \w+ \d\d:");
    }

    private async Task<(Node Home, Node Standby)> MoveAsync(DashboardTab tab)
    {
        var first = (await Nodes[0].Components.GetComponentAsync(new() { Name = "shop" })).Component.Instances[0].Node;
        var (standby, home) = first == Nodes[1].Name ? (Nodes[1], Nodes[2]) : (Nodes[2], Nodes[1]);
        await tab.GoAsync("components/shop");
        await tab.ClickAsync($"{Panel} .copies summary");
        await tab.ShowsAsync($"{Panel} .copies", $"live data on {first}");

        await RunAsync("component", "move", "shop/0", "--to", home.Name);

        await tab.ShowsAsync($"{Panel} .copies", $"live data on {home.Name}");
        return (home, standby);
    }

    private async Task RestoreAsync(DashboardTab tab)
    {
        await RunAsync("backup", "create", "shop");
        await RunAsync("backup", "restore", "shop", "--yes");
        var restore = (await Nodes[0].Jobs.ListJobsAsync(new())).Jobs.First(job => job.Kind == "restore");
        await tab.GoAsync($"jobs/{restore.Id}");
        await tab.ShowsAsync(Panel, "State done");
        Assert.DoesNotContain("put-back", await tab.TextAsync(Panel), StringComparison.Ordinal);
        await RunAsync("backup", "create", "shop");

        await tab.GoAsync("vars/cluster:pryvd.backup.password");
        await tab.ChooseAsync("Replace");
        await tab.ShowsAsync("dialog", "without the present one all backups are lost");
        await tab.CloseDialogAsync();
    }

    private Habitat OnExt4()
    {
        var disk = Own(new PrivateDisk("ext4", 8_000));
        return new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter };
    }
}
