using System.Diagnostics;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Dashboard;

/// <summary>V1: the pages stay true through everyday work and lost machines, without a reload. n1 serves them with 'pryvd ui'.</summary>
public sealed class EverydayPageTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const string Panel = "#panel";

    private const string Server = "image: localhost/tiny:1, restart: always, stop_signal: SIGKILL";

    private const string Shop = $$"""
        name: shop
        x-pryvd: { constraints: [{ tag: node, not: n1 }], update: { healthy_for: 1s } }
        services:
          web: { {{Server}}, command: [sleep, "100000"] }
          db: { {{Server}}, command: [sh, -c, "test -e /data/rows || echo row >/data/rows; exec sleep 100000"], volumes: ["data:/data"] }
        volumes: { data: }
        """;

    private const string Site = $$"""
        name: site
        x-pryvd: { home: anywhere, constraints: [{ tag: node, is: n1 }], update: { healthy_for: 0s } }
        services:
          web: { {{Server}}, command: [sleep, "100000"] }
          worker: { {{Server}}, command: [sleep, "100000"] }
        """;

    private static readonly TimeSpan QuorumLoss = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan TwoFrequentBackups = TimeSpan.FromMinutes(9);

    [LabFact(BrowserFactAttribute.Browser, "restic", "podman", "runc", TinyImage.Busybox, "/dev/fuse")]
    [Trait("Length", "Long")]
    public async Task V1_the_pages_follow_a_window_a_move_a_restore_a_drain_and_the_loss_of_two_nodes()
    {
        var lab = await FormAsync();
        (await UpAsync(Shop)).Ok();
        (await UpAsync(Site)).Ok();
        await RunAsync("backup", "setup", Nodes[0].PathOf("backups"));
        using var ui = new CliLines(Nodes[0], "ui", "--no-browser");
        await using var browser = await DashboardSite.LaunchAsync();
        await using var tab = await DashboardTab.OpenAsync(browser, await DashboardTab.AddressOfAsync(ui));

        await ScaleWithEnterAsync(tab);
        await AcceptAndSetWindowAsync(tab);
        await ClearRollbackAsync(tab);
        var (home, standby) = await MoveAsync(tab);
        await RestoreAsync(tab);
        await SeeUnchangedBackupAsync(tab);
        await LoseStandbyAsync(tab, lab, standby);
        await LoseQuorumAsync(tab, lab);

        await RunAsync("node", "drain", standby.Name);
        await tab.GoAsync("nodes");
        await tab.ShowsAsync($"[id='row-node:{standby.Name}']", "drained.*Standby of shop");

        PowerOff(lab, standby);
        PowerOff(lab, home);
        await tab.ShowsAsync($"[id='row-node:{home.Name}']", "unreachable");
        await tab.ShowsAsync("#summary", "1 ready.*last seen healthy");
        await tab.GoAsync("components/shop");
        await tab.ShowsAsync("[data-live=safety]", "Last backup unknown while a node does not answer");
    }

    [LabFact(BrowserFactAttribute.Browser, "podman", "runc", TinyImage.Busybox)]
    [Trait("Length", "Long")]
    public async Task V1_a_restart_and_the_output_of_a_project_on_a_dead_node_get_a_sentence()
    {
        var lab = await FormAsync();
        (await UpAsync(Shop.Replace("x-pryvd: { ", "x-pryvd: { standby: none, ", StringComparison.Ordinal))).Ok();
        var name = (await ShopAsync()).Instances[0].Node;
        using var ui = new CliLines(Nodes[0], "ui", "--no-browser");
        await using var browser = await DashboardSite.LaunchAsync();
        await using var tab = await DashboardTab.OpenAsync(browser, await DashboardTab.AddressOfAsync(ui));

        PowerOff(lab, Nodes.Nodes.Single(node => node.Name == name));

        await tab.GoAsync("nodes/shop/0");
        await tab.ShowsAsync($"[id='row-node:{name}']", "dead");
        await tab.ShowsAsync(Panel, @"which hosts shop\S*, cannot be reached\. The");
        await tab.ChooseAsync("Restart");
        await tab.ShowsAsync("dialog .failure", $"^Nothing can be restarted, because {name} does not answer");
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

    private async Task ClearRollbackAsync(DashboardTab tab)
    {
        await tab.GoAsync("components/shop");
        (await UpAsync(Shop.Replace("""[sleep, "100000"]""", "[/missing]", StringComparison.Ordinal))).Refused(1, "rolled back");
        await tab.ShowsAsync("[data-live=standing]", "Update rolled back");

        (await UpAsync(Shop)).Ok();

        await tab.ShowsAsync("[data-live=standing]", "^State healthy(?!.*rolled back)");
    }

    private async Task<(Node Home, Node Standby)> MoveAsync(DashboardTab tab)
    {
        await WaitUntilInSyncAsync();
        var first = (await ShopAsync()).Instances[0].Node;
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

    private async Task SeeUnchangedBackupAsync(DashboardTab tab)
    {
        await tab.GoAsync("components/shop");
        await Until.Holds(
            "a backup is skipped",
            async () => (await ShopAsync()).Safety?.BackupInterval?.UnchangedSinceMs > 0,
            TwoFrequentBackups,
            TimeSpan.FromSeconds(1)
        );
        Assert.Contains("unchanged since", await RunAsync("component", "list"), StringComparison.Ordinal);
        await tab.ShowsAsync("[data-live=safety]", "Last backup unchanged since the backup of");
    }

    /// <summary>The standby's node has made the frequent backups.</summary>
    private async Task LoseStandbyAsync(DashboardTab tab, LabMachines lab, Node standby)
    {
        var backupMs = (await ShopAsync()).Safety.BackupMs;
        lab.Network.Unplug(HostOf(standby));
        await AlertAsync("node_dead");

        var safety = (await ShopAsync()).Safety;
        Assert.True(safety.BackupMayBeNewer || safety.BackupMs >= backupMs, $"the last backup was at {backupMs}: {safety}");
        await tab.ShowsAsync("[data-live=safety]", @"Last backup (unknown while|unchanged since|\d+ ?(s|m|min) ago)");
        lab.Network.PlugIn(HostOf(standby));
        await WaitUntilInSyncAsync();
    }

    private async Task LoseQuorumAsync(DashboardTab tab, LabMachines lab)
    {
        var hosts = Enumerable.Range(0, Nodes.Nodes.Count).ToList();
        var cut = Stopwatch.StartNew();
        hosts.ForEach(lab.Network.Unplug);
        await WaitAsync("the quorum has been lost for long", () => Task.FromResult(cut.Elapsed > QuorumLoss));
        hosts.ForEach(lab.Network.PlugIn);

        await tab.GoAsync("nodes");
        await tab.ShowsAsync("#list", "shop was down for [23] min");
        await WaitUntilInSyncAsync();
    }

    private Task WaitUntilInSyncAsync() =>
        WaitAsync("the standby is in sync", async () =>
            (await ShopAsync()).Instances[0] is { State: "healthy", Standby.InSync: true }
        );

    private async Task<Pryv.V1.Component> ShopAsync() =>
        (await Nodes[0].Components.GetComponentAsync(new() { Name = "shop" })).Component;

    private void PowerOff(LabMachines lab, Node node)
    {
        lab.Network.Unplug(HostOf(node));
        node.Kill();
        lab.Network.PowerOff(HostOf(node));
    }

    private int HostOf(Node node) => Nodes.Nodes.ToList().IndexOf(node);

    private async Task<CommandResult> UpAsync(string compose)
    {
        var file = Path.Combine(Directory.CreateDirectory(Nodes[0].PathOf("project")).FullName, "compose.yaml");
        await File.WriteAllTextAsync(file, compose);
        return await Nodes[0].Cli("up", file, "--yes", "--timeout", "3m");
    }

    private async Task<LabMachines> FormAsync()
    {
        var lab = new LabMachines(3);
        var engines = Enumerable.Range(0, 3).Select(host => Own(ContainerEngine.New(enter: lab.Enter(host)))).ToList();
        Own(lab);
        await Nodes.FormAsync([
            .. engines.Select(
                (engine, host) =>
                    lab.HabitatOf(host) with
                    {
                        Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket },
                    }
            ),
        ]);
        await RunAsync(["var", "set", .. PatientSettings]);
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), "localhost/tiny:1");
        engines[0].Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        return lab;
    }
}
