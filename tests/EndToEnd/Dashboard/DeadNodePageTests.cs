using System.Collections.Concurrent;
using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using PuppeteerSharp;
using Xunit.Abstractions;

namespace EndToEnd.Dashboard;

/// <summary>
/// The dashboard on three screen sizes, before and after the node of a database dies. Set PRYVD_SCREENSHOTS to a folder to get a
/// picture of each.
/// </summary>
public sealed class DeadNodePageTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private static readonly (int Width, int Height)[] Screens = [(390, 844), (820, 1180), (1440, 800)];

    [LabFact(BrowserFactAttribute.Browser, "mkfs.btrfs")]
    public async Task V1_a_database_on_a_dead_node_comes_first_and_its_lost_writes_can_be_acknowledged()
    {
        // History needs a file system on which copies share their blocks.
        var (disk, address) = (Own(new LabDisk(2_048, fileSystem: "btrfs")), DashboardSite.FreePort());
        var first = Nodes.Add();
        var others = "ab".Select(name =>
            Nodes.Add(habitat: new() { Disk = Directory.CreateDirectory($"{disk.Mount}/{name}").FullName })
        );
        await Task.WhenAll([
            first.StartAsync(DashboardSite.OperatorFlags(first, address, validDays: 90)),
            .. others.Select(node => node.StartAsync()),
        ]);
        var token = await Nodes.InitAsync();
        await RunAsync(["var", "set", "pryvd.standby.after=10m", .. PatientSettings]);
        (await Nodes[1].JoinAsync(first, token)).Ok();
        (await Nodes[2].JoinAsync(first, await TestCluster.TokenAsync(first))).Ok();
        await Nodes.VotersAsync(3);
        await StartComponentsAsync(
            "component: api\ncount: 6\ncommand: [sleep, infinity]\nhome: anywhere\nbackup: false\n"
                + "constraints: [{ tag: node, is: n1 }]\nupdate: { healthy_for: 1s }"
        );

        // The standby must be on one of the other nodes.
        await RunAsync("node", "cordon", "n1");
        await StartComponentsAsync(AlertTests.Database);
        var home = await AlertTests.HomeWithStandbyAsync(Nodes);
        await RunAsync("node", "restore", "n1");
        await StartComponentsAsync(
            "component: wiki\nhome: anywhere\nbackup: false\nupdate: { healthy_for: 1s }\nconstraints: [{ tag: node, is: n1 }]\n"
                + "parts: { web: { command: [sleep, infinity] }, cron: { command: ['true'], schedule: '@yearly' } }"
        );
        await WaitAsync("the list of components shows the history", async () =>
            (await first.Cli("component", "list")).Out.Contains(", history ", StringComparison.Ordinal)
        );

        await using var browser = await DashboardSite.LaunchAsync();
        await using var page = await DashboardSite.OpenAsync(browser);
        var errors = new ConcurrentQueue<string>();
        page.PageError += (_, failure) => errors.Enqueue(failure.Message);
        await page.GoToAsync($"https://{address}/");
        await LookAsync(page, "start", "", @"Projects[\s\S]*db\s+healthy[\s\S]*wiki\s+healthy");
        await LookAsync(page, "services", "components/wiki", @"2 services\s+web\s+healthy\s+n1\s+cron\s+scheduled");
        await LookAsync(page, "healthy", "nodes", "api/5");
        await LookAsync(
            page,
            "healthy",
            "components/db",
            @"The writes of the last \d+ \w+ would be lost[\s\S]*History\s+\d+ snapshots?, back to "
        );

        NodeProcesses.KillAll(home);
        await LookAsync(
            page,
            "alert",
            "",
            $@"Alerts\s+{home.Name}\s+dead since \S+\s+db is down, because [\s\S]*will fail over to a standby in \d+ min\..*\s+The cluster has no voter to spare"
        );
        Assert.Equal(
            "1",
            await ReadAsync(page, "document.querySelectorAll('#list .bad[role=option]:not([id^=row-component])').length")
        );
        Assert.Equal("row bad", await ReadAsync(page, "document.querySelector('#list [role=option]').className"));
        await LookAsync(page, "dead", "components/db", "Next: pryvd explain db/0");

        await page.EvaluateExpressionAsync("location.hash = ''");
        await DashboardSite.ClickAsync(page, "#list button", "Fail over db now");
        await page.WaitForSelectorAsync("dialog select");
        await page.SelectAsync("dialog select", "off");
        await DashboardSite.ClickAsync(page, "dialog .go");
        await ShowsAsync(page, "the job of the failover opens", "location.hash.startsWith('#jobs/')");
        await LookAsync(page, "loss", "nodes", "db/0 failed over to");
        await DashboardSite.ClickAsync(page, "#list [role=option]", "db/0 failed over to");
        await DashboardSite.ClickAsync(page, "#panel .actions button", "Acknowledge");
        await DashboardSite.ClickAsync(page, "dialog .go");
        await EndsAsync("writes_lost");
        await ShowsAsync(page, "the loss is gone", "!document.getElementById('list').innerText.includes('failed over to')");
        await LookAsync(page, "risk", "components/db", @"At risk\s+no failover, because no voter is spare");
        await LookAsync(page, "failovers", "components/db", $@"Failovers\s[\s\S]*db/0 failed over from {home.Name} to");
        Assert.Empty(errors);
    }

    /// <summary>Checks on each screen that the page shows the pattern, and that no row is cut off or covers another.</summary>
    private static async Task LookAsync(IPage page, string name, string location, string pattern)
    {
        await page.EvaluateExpressionAsync($"location.hash = '{location}'");
        foreach (var (width, height) in Screens)
        {
            await page.SetViewportAsync(new ViewPortOptions { Width = width, Height = height });
            await ShowsAsync(
                page,
                $"{location} shows {pattern} at a width of {width}",
                $"RegExp(String.raw`{pattern}`).test(document.body.innerText)"
            );
            await ShowsAsync(
                page,
                $"the rows of {location} fit a width of {width}",
                """
                [...document.querySelectorAll('.row > :is(.b, .c, .d)')].every(cell => cell.scrollWidth <= cell.clientWidth + 1)
                  && [...document.querySelectorAll('.row')].map(row => row.getBoundingClientRect())
                    .every((box, index, all) => index === 0 || Math.abs(box.top - all[index - 1].bottom) <= 1)
                """
            );
            if (Environment.GetEnvironmentVariable("PRYVD_SCREENSHOTS") is { } folder)
            {
                await page.ScreenshotAsync(Path.Combine(folder, $"{name}-{location.Split('/')[0]}-{width}.png"));
            }
        }
    }

    private static Task<TimeSpan> ShowsAsync(IPage page, string what, string script) =>
        Until.Holds(
            what,
            async () => await ReadAsync(page, script) == "true",
            DashboardSite.Timeout,
            TimeSpan.FromMilliseconds(100)
        );

    private static Task<string> ReadAsync(IPage page, string script) => page.EvaluateExpressionAsync<string>($"String({script})");
}
