using System.Collections.Concurrent;
using EndToEnd.Components;
using EndToEnd.Harness;
using PuppeteerSharp;
using Xunit.Abstractions;

namespace EndToEnd.Dashboard;

/// <summary>
/// The dashboard on three screen sizes, before and after the node of a database dies. Set PRYVD_SCREENSHOTS to a folder to get a
/// picture of each.
/// </summary>
public sealed class DeadNodePageTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private static readonly (int Width, int Height)[] Screens = [(390, 844), (820, 1180), (1440, 800)];

    [BrowserFact]
    public async Task V1_a_database_on_a_dead_node_comes_first_and_no_text_is_cut_off()
    {
        var address = DashboardSite.FreePort();
        await Task.WhenAll(Nodes.Add().StartAsync("--http", address), Nodes.Add().StartAsync(), Nodes.Add().StartAsync());
        (await Nodes[1].JoinAsync(Nodes[0], await Nodes.InitAsync())).Ok();
        (await Nodes[2].JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]))).Ok();
        await Nodes.VotersAsync(3);
        (await Nodes[0].Cli("var", "set", "pryvd.standby.after=10m", "pryvd.hold_ms=10000")).Ok();
        var file = Nodes[0].PathOf("app.yaml");
        await File.WriteAllTextAsync(
            file,
            $"{AlertTests.Database}---\ncomponent: api\ncount: 6\ncommand: [sleep, infinity]\nhome: anywhere\n"
                + "constraints: [{ tag: node, is: n1 }]\nupdate: { healthy_for: 1s }"
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "2m")).Ok();
        var home = await AlertTests.HomeWithStandbyAsync(Nodes);

        await using var browser = await DashboardSite.LaunchAsync();
        await using var page = await browser.NewPageAsync();
        var errors = new ConcurrentQueue<string>();
        page.PageError += (_, failure) => errors.Enqueue(failure.Message);
        await page.GoToAsync($"http://{address}/");
        await LookAsync(page, "healthy", "nodes", "api/5");
        await LookAsync(page, "healthy", "components/db", @"The writes of the last \d+ \w+ would be lost[\s\S]*History");

        NodeProcesses.KillAll(home);
        await LookAsync(page, "dead", "nodes", @"Alerts\s+db/0\s+down\s[\s\S]*down since [^,]+, fails over in \d+ min");
        Assert.Equal("row bad", await ReadAsync(page, "document.querySelector('#list [role=option]').className"));
        await LookAsync(page, "dead", "components/db", "Next: pryvd component explain db/0");
        Assert.Empty(errors);
    }

    /// <summary>Checks on each screen that the page shows the pattern, and that no row is cut off or covers another.</summary>
    private static async Task LookAsync(IPage page, string name, string location, string pattern)
    {
        await page.EvaluateExpressionAsync($"location.hash = '{location}'");
        foreach (var (width, height) in Screens)
        {
            await page.SetViewportAsync(new ViewPortOptions { Width = width, Height = height });
            await Until.Holds(
                $"{location} shows {pattern} at a width of {width}",
                async () => await ReadAsync(page, $"RegExp(String.raw`{pattern}`).test(document.body.innerText)") == "true",
                Timeout
            );
            await Until.Holds($"the rows of {location} fit a width of {width}", async () => await ReadAsync(
                    page,
                    """
                    [...document.querySelectorAll('.row > :is(.b, .c, .d)')].every(cell => cell.scrollWidth <= cell.clientWidth + 1)
                      && [...document.querySelectorAll('.row')].map(row => row.getBoundingClientRect())
                        .every((box, index, all) => index === 0 || Math.abs(box.top - all[index - 1].bottom) <= 1)
                    """
                ) == "true");
            if (Environment.GetEnvironmentVariable("PRYVD_SCREENSHOTS") is { } folder)
            {
                await page.ScreenshotAsync(Path.Combine(folder, $"{name}-{location.Split('/')[0]}-{width}.png"));
            }
        }
    }

    private static Task<string> ReadAsync(IPage page, string script) => page.EvaluateExpressionAsync<string>($"String({script})");
}
