using EndToEnd.Harness;
using PuppeteerSharp;

namespace EndToEnd.Dashboard;

/// <summary>V1: the dashboard in a real browser, served by a real daemon.</summary>
[Collection(nameof(RealDaemons))]
public sealed class DashboardPageTests(DashboardSite site) : IClassFixture<DashboardSite>
{
    private static readonly ViewPortOptions Phone = new()
    {
        Width = 390,
        Height = 844,
        IsMobile = true,
        HasTouch = true,
    };

    /// <summary>Wide enough for a list and a panel side by side.</summary>
    private static readonly ViewPortOptions Desktop = new() { Width = 1280, Height = 800 };

    /// <summary>The start of <see cref="DashboardSite.Hostile"/> as the page displays it.</summary>
    private const string HostileShown = "<script>document.title='taken'</script><img src=x onerror=alert(1)>";

    /// <summary>The error that the browser logs when it searches logs on n2, whose datacenter has no collector.</summary>
    private const string NoCollector = "409 (Conflict)";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly List<string> _errors = [];

    [BrowserFact]
    public Task V1_the_page_of_nodes_shows_their_instances_and_the_leader() =>
        WithPageAsync(async page =>
        {
            await ShowsAsync(page, "live, n1 leads");
            await ShowsAsync(page, "2 nodes");
            await ShowsAsync(page, "talker/0");
            await HoldsAsync(page, "document.title === 'test · pryvd' && document.getElementById('banner').hidden");
        });

    [BrowserFact]
    public Task V1_the_start_page_lists_the_projects_and_leads_to_their_sites_traffic_and_output() =>
        WithPageAsync(async page =>
        {
            await page.EvaluateExpressionAsync("location.hash = ''");
            await DashboardSite.ClickAsync(page, "#list [role=option]", "https://talker.example");
            await HoldsAsync(page, "document.querySelector('#panel a[href^=https]')?.href === 'https://talker.example/'");
            await HoldsAsync(page, @"/Traffic\s+[1-9]\d* requests? and 0 errors/.test(document.body.innerText)");
            await DashboardSite.ClickAsync(page, "#panel .log summary");
            await ShowsAsync(page, HostileShown);
            await HasOnlyTextAsync(page);
        });

    [BrowserFact]
    public Task V1_a_change_shows_without_a_reload() =>
        WithPageAsync(async page =>
        {
            await ShowsAsync(page, "talker/0");
            await page.EvaluateExpressionAsync("location.hash = 'vars'");
            foreach (var value in new[] { "slow-speed", "fast-speed" })
            {
                (await site.Leader.Cli("var", "set", $"speed={value}")).Ok();
                await ShowsAsync(page, value);
            }
        });

    /// <summary>An answer that waited for an unresponsive node lacks that node's figures.</summary>
    [BrowserFact]
    public Task V1_one_slow_answer_does_not_delay_the_next_query() =>
        WithPageAsync(async page =>
        {
            await page.EvaluateExpressionAsync(
                """
                import('./polling.js').then(({ PolledQuery }) => {
                  let answers = 0;
                  const ask = () => new Promise(done => setTimeout(() => done(++answers), answers ? 0 : 4000));
                  window.slowOnce = new PolledQuery(ask, () => {}, 100);
                })
                """
            );
            await HoldsAsync(page, "(window.slowOnce.seek(''), window.slowOnce.answer > 1)");
        });

    [BrowserFact]
    public Task V1_the_keyboard_reaches_everything() =>
        WithPageAsync(async page =>
        {
            await ShowsAsync(page, "talker/0");
            await page.Keyboard.PressAsync("/");

            // The name of the node would also match alerts about it.
            await page.Keyboard.TypeAsync($"{site.Follower.Listen} learner");
            await page.Keyboard.PressAsync("ArrowDown");
            await page.Keyboard.PressAsync("Enter");
            await ShowsAsync(page, "History");
            await HoldsAsync(page, "document.querySelector('#panel h2')?.textContent === 'n2'");
            await page.Keyboard.PressAsync("Escape");
            await HoldsAsync(page, "document.getElementById('panel').hidden");

            await page.FocusAsync("nav a");
            await page.Keyboard.PressAsync("Enter");
            await HoldsAsync(page, "location.hash === '#components'");
            await ShowsAsync(page, "talker");
        });

    /// <summary>n2 serves the page, but the metrics are on n1.</summary>
    [BrowserFact]
    public Task V1_a_typed_address_shows_an_item_with_its_metrics() =>
        WithPageAsync(async page =>
        {
            foreach (
                var (address, name, metric) in new[]
                {
                    ("components/talker", "talker", ""),
                    ("nodes/n1", "n1", "Memory"),
                    ("nodes/talker/0", "talker/0", "Memory"),
                    ("traffic/talker.example", "talker.example", "Requests"),
                }
            )
            {
                await page.EvaluateExpressionAsync($"location.hash = '{address}'");
                await HoldsAsync(page, $"document.querySelector('#panel h2')?.textContent === '{name}'");
                await HoldsAsync(
                    page,
                    $"[...document.querySelectorAll('figure svg')].map(one => one.getAttribute('aria-label')).join().includes('{metric}')"
                );
            }
        });

    [BrowserFact]
    public Task V1_no_screen_scrolls_sideways() =>
        WithPageAsync(
            async page =>
            {
                foreach (
                    var screen in new[]
                    {
                        Phone,
                        new() { Width = 768, Height = 1024 },
                        new() { Width = 820, Height = 1180 },
                        new() { Width = 1024, Height = 768 },
                    }
                )
                {
                    await page.SetViewportAsync(screen);
                    await page.EvaluateExpressionAsync("location.hash = 'nodes'");
                    await ShowsAsync(page, "talker/0");
                    foreach (
                        var location in new[]
                        {
                            "nodes",
                            "components",
                            "users",
                            "traffic",
                            "logs",
                            "jobs",
                            "events",
                            "vars",
                            "nodes/node:n2",
                            "nodes/instance:talker%2F0",
                            "components/component:talker",
                        }
                    )
                    {
                        await page.EvaluateExpressionAsync($"location.hash = '{location}'");
                        await page.EvaluateExpressionAsync("new Promise(requestAnimationFrame)");
                        Assert.Equal(
                            $"{location} {screen.Width}",
                            $"{location} {await ReadAsync(page, "document.documentElement.scrollWidth")}"
                        );
                        Assert.Equal(
                            $"{location} false",
                            $"{location} {await ReadAsync(page, "[...document.querySelectorAll('#summary div')].some(one => one.scrollWidth > one.clientWidth)")}"
                        );
                    }
                }
            },
            expected: NoCollector
        );

    [BrowserFact]
    public Task V1_actors_are_named_as_on_the_command_line() =>
        WithPageAsync(async page =>
        {
            (await site.Leader.Cli("var", "set", "named=yes")).Ok();
            await page.EvaluateExpressionAsync("location.hash = 'events'");
            await ShowsAsync(page, "var/cluster/named");
            await ShowsAsync(page, Environment.UserName == "root" ? "root@n1" : "@n1");
            await ShowsAsync(page, "0@n1", isWanted: false);
        });

    [BrowserFact]
    public Task V1_the_page_follows_the_preferred_color_scheme() =>
        WithPageAsync(async page =>
        {
            foreach (var (scheme, isDark) in new[] { ("light", false), ("dark", true) })
            {
                await page.EmulateMediaFeaturesAsync([
                    new MediaFeatureValue { MediaFeature = MediaFeature.PrefersColorScheme, Value = scheme },
                ]);
                Assert.Equal(isDark, await BrightnessAsync(page, "backgroundColor") < 128);
                Assert.Equal(isDark, await BrightnessAsync(page, "color") > 128);
            }
        });

    [BrowserFact]
    public Task V1_users_are_found_by_the_beginning_of_their_name() =>
        WithPageAsync(async page =>
        {
            (await site.Leader.Cli("user", "add", "ana@example.com", "bob", "--component", "talker")).Ok();
            await page.EvaluateExpressionAsync("location.hash = 'users'");
            await ShowsAsync(page, "2 users");
            await page.Keyboard.PressAsync("/");
            await page.Keyboard.TypeAsync("an");
            await ShowsAsync(page, "ana@example.com");
            await ShowsAsync(page, "bob", isWanted: false);
            await page.Keyboard.PressAsync("ArrowDown");
            await page.Keyboard.PressAsync("Enter");
            await ShowsAsync(page, "talker/0");
        });

    [BrowserFact]
    [Trait("requirement", "T3")]
    public Task V1_host_names_show_their_instances_and_response_times() =>
        WithPageAsync(async page =>
        {
            await page.EvaluateExpressionAsync("location.hash = 'traffic'");
            await ShowsAsync(page, "1 host name");
            await ShowsAsync(page, "no errors");
            await ShowsAsync(page, "Other host names");
            await HoldsAsync(
                page,
                @"/talker\.example\s+talker\/0\s+[\d.]+\/s\s+no errors, [\d.]+ K?B\/s, median 1\d ms/.test(document.body.innerText)"
            );
        });

    [BrowserFact]
    [Trait("requirement", "V3")]
    public Task V1_collected_lines_are_found_by_their_text_and_shown_among_others() =>
        WithPageAsync(
            async page =>
            {
                await page.SetViewportAsync(Desktop);
                await page.EvaluateExpressionAsync("location.hash = 'logs'");
                await ShowsAsync(page, "talker/0");
                await page.Keyboard.PressAsync("/");
                await page.Keyboard.TypeAsync("document.title='taken'");
                await ShowsAsync(page, "/pryv.v1.", isWanted: false);
                await ShowsAsync(page, HostileShown);
                await HoldsAsync(page, "document.getElementById('list').getAttribute('aria-busy') === 'false'");
                await page.Keyboard.PressAsync("ArrowDown");
                await page.Keyboard.PressAsync("Enter");
                await ShowsAsync(page, "Surrounding lines");
                await MarksLineAsync(page, HostileShown);

                await page.TypeAsync("#summary input", "other/0");
                await ShowsAsync(page, "Nothing was found.");
                await page.Keyboard.PressAsync("Escape");
                await page.SelectAsync("#summary select", "audit");
                await ShowsAsync(page, "/pryv.v1.Components/ApplyComponents");
                await HasOnlyTextAsync(page);
            },
            site.OperatorAddress
        );

    [BrowserFact]
    [Trait("requirement", "V3")]
    public Task V1_collected_lines_stay_in_their_datacenter() =>
        WithPageAsync(
            async page =>
            {
                await page.EvaluateExpressionAsync("location.hash = 'logs'");
                await ShowsAsync(page, "No node of datacenter b collects logs");
                await ShowsAsync(page, "document.title", isWanted: false);
            },
            expected: NoCollector
        );

    [BrowserFact]
    public Task V1_text_from_the_cluster_is_never_rendered_as_markup() =>
        WithPageAsync(async page =>
        {
            (await site.Leader.Cli("var", "set", $"hostile={DashboardSite.Hostile}")).Ok();
            foreach (var location in new[] { "vars", "vars/var:cluster:hostile", "events", "nodes/instance:talker%2F0" })
            {
                await page.EvaluateExpressionAsync($"location.hash = '{location}'");
                await ShowsAsync(page, HostileShown);
                await HasOnlyTextAsync(page);
            }
        });

    [BrowserFact]
    public Task V1_without_a_leader_the_page_shows_a_warning_and_the_age_of_its_data() =>
        WithPageAsync(
            async page =>
            {
                await ShowsAsync(page, "live, n1 leads");
                site.Leader.Pause();
                try
                {
                    await ShowsAsync(
                        page,
                        "No leader: an election needs n1. Nothing can be changed. Running projects continue, except those with automatic failover, which stop when their leases expire. This is what n2 knew "
                    );
                    await HoldsAsync(page, @"/knew \d+ s ago\.$/.test(document.getElementById('banner').textContent)");
                    await ShowsAsync(page, "talker/0");
                }
                finally
                {
                    site.Leader.Resume();
                }

                await ShowsAsync(page, "live, n1 leads");
                await ShowsAsync(page, "No leader:", isWanted: false);
            },
            expected: "the server responded with a status of 50"
        );

    [BrowserFact]
    public async Task V1_only_operators_can_cancel_a_job()
    {
        var job = (await site.Leader.CliJson("node", "roll", "--run", "true", "--approve", "--detach"))
            .Ok()
            .Json.GetProperty("job")
            .GetInt64();
        await WithPageAsync(async page =>
        {
            await page.EvaluateExpressionAsync($"location.hash = 'jobs/job:{job}'");
            await ShowsAsync(page, "Started");
            await ShowsAsync(page, "Cancel this job", isWanted: false);
        });
        await WithPageAsync(
            async page =>
            {
                await page.EvaluateExpressionAsync($"location.hash = 'jobs/job:{job}'");
                await ShowsAsync(page, "Cancel this job");
                await ChooseAsync(page, "Cancel this job");
                await ShowsAsync(page, $"pryvd job cancel {job}");
                await DashboardSite.ClickAsync(page, "dialog .go");
                await ShowsAsync(page, "cancelled");
            },
            site.OperatorAddress
        );
        await Until.Holds("the audit log names the operator", () =>
            Task.FromResult(
                site.Leader.Log.Read().Any(line => line.Contains("by ann at 127.0.0.1 on n1: OK", StringComparison.Ordinal))
            )
        );
    }

    /// <summary>
    /// Each action explains its effect and shows the equivalent command. Viewers who may not operate see no actions.
    /// </summary>
    [BrowserFact]
    public async Task V1_an_operator_changes_a_component_after_its_plan_was_shown()
    {
        var file = site.Leader.PathOf("idle.yaml");
        await File.WriteAllTextAsync(file, "component: idle\ncommand: [sleep, infinity]\nhome: anywhere\n");
        (await site.Leader.Cli("component", "apply", file, "--yes")).Ok();
        await WithPageAsync(async page =>
        {
            await page.EvaluateExpressionAsync("location.hash = 'components/idle'");
            await ShowsAsync(page, "Specification");
            Assert.Equal("0", await ReadAsync(page, "document.querySelectorAll('.actions').length"));
        });
        await WithPageAsync(
            async page =>
            {
                await page.EvaluateExpressionAsync("location.hash = 'components/idle'");
                await ShowsAsync(page, "Restart");
                await ChooseAsync(page, "Restart");
                await ShowsAsync(page, "The only running instance of idle restarts. The component is unavailable meanwhile.");
                await ShowsAsync(page, "pryvd restart idle");
                await page.Keyboard.PressAsync("Escape");
                await ShowsAsync(page, "pryvd restart idle", isWanted: false);

                await ChooseAsync(page, "Edit");
                await Until.Holds("the file is there", async () =>
                    (await ReadAsync(page, "document.querySelector('dialog textarea')?.value")).Contains(
                        "component: idle",
                        StringComparison.Ordinal
                    )
                );
                await page.EvaluateExpressionAsync(
                    "{ const file = document.querySelector('dialog textarea'); file.value = file.value.replace('infinity', '1000000'); file.dispatchEvent(new Event('input')); }"
                );
                await DashboardSite.ClickAsync(page, "dialog .go");
                await ShowsAsync(page, "What changes");
                await DashboardSite.ClickAsync(page, "dialog .go", "Apply");
                await Until.Holds("it has a new version", async () =>
                    (await site.Leader.Cli("component", "export", "idle")).Ok().Out.Contains("1000000", StringComparison.Ordinal)
                );
                await HoldsAsync(page, "document.querySelector('#panel td')?.textContent === 'v2'");
                await HoldsAsync(
                    page,
                    "/^command: .*infinity.* -> .*1000000/.test(document.querySelector('#panel td pre')?.textContent)"
                );
            },
            site.OperatorAddress
        );
    }

    [BrowserFact]
    public async Task V1_a_failed_run_is_named_and_leads_to_its_output()
    {
        await WithPageAsync(async page =>
        {
            var file = site.Leader.PathOf("nightly.yaml");
            await File.WriteAllTextAsync(
                file,
                "component: nightly\ncommand: [sh, -c, 'echo the disk is gone; exit 3']\nschedule: '0 3 1 1 *'\nconstraints: [{ tag: datacenter, is: a }]\n"
            );
            (await site.Leader.Cli("component", "apply", file, "--yes")).Ok();
            await site.Leader.Cli("component", "trigger", "nightly");
            await ShowsAsync(page, "last run failed");
            await page.EvaluateExpressionAsync("location.hash = 'nodes/nightly/0'");
            await ShowsAsync(page, "Last runs");
            await ShowsAsync(page, "'pryvd trigger nightly' runs it now");
            await ShowsAsync(page, "the disk is gone");
            await DashboardSite.ClickAsync(page, "#panel .runs button");
            await MarksLineAsync(page, "the disk is gone");
            await HoldsAsync(page, @"!/\b1970\b/.test(document.querySelector('#panel .facts').innerText)");
        });

        // The page is closed first. Otherwise it may request the deleted component, and the browser logs the 404 as an error.
        (await site.Leader.Cli("component", "delete", "nightly", "--yes")).Ok();
        await Until.Holds(
            "the node that serves the next page no longer has the component",
            async () => (await site.Follower.Cli("component", "show", "nightly", "--stale")).ExitCode == 4,
            DashboardSite.Timeout
        );
    }

    private static Task ChooseAsync(IPage page, string action) =>
        DashboardSite.ClickAsync(page, "#panel .actions button", action);

    private static Task<TimeSpan> MarksLineAsync(IPage page, string text) =>
        HoldsAsync(page, $"document.querySelector('#panel .lines [aria-current]')?.textContent.includes(`{text}`)");

    /// <summary>Waits until a JavaScript expression is true.</summary>
    private static Task<TimeSpan> HoldsAsync(IPage page, string script) =>
        Until.Holds(script, async () => await ReadAsync(page, script) == "true", DashboardSite.Timeout, PollInterval);

    /// <summary>
    /// Opens the page and runs a test on it, then asserts that the page contacted no other host and logged no errors.
    /// </summary>
    /// <param name="test">The test.</param>
    /// <param name="at">The address to open instead of that of n2.</param>
    /// <param name="expected">Part of a browser error that the test expects and that is ignored.</param>
    private async Task WithPageAsync(Func<IPage, Task> test, string? at = null, string? expected = null)
    {
        var address = at ?? site.Address;
        await using var page = await site.OpenAsync();
        page.Console += (_, logged) =>
            RecordError(logged.Message.Type is ConsoleType.Error or ConsoleType.Warning, logged.Message.Text);
        page.PageError += (_, failure) => RecordError(true, failure.Message);

        // The browser loads its built-in images, such as the calendar icon, as data URLs.
        page.Request += (_, sent) =>
            RecordError(
                !sent.Request.Url.StartsWith(address, StringComparison.Ordinal)
                    && !sent.Request.Url.StartsWith("data:", StringComparison.Ordinal),
                $"asked for {sent.Request.Url}"
            );
        await page.GoToAsync($"{address}#nodes");
        await test(page);
        lock (_errors)
        {
            var unexpected = _errors.FindAll(fault => expected is null || !fault.Contains(expected, StringComparison.Ordinal));
            Assert.True(unexpected.Count == 0, string.Join('\n', unexpected));
        }
    }

    private void RecordError(bool isError, string what)
    {
        lock (_errors)
        {
            _errors.AddRange(isError ? [what] : Array.Empty<string>());
        }
    }

    /// <summary>Waits until the page shows the text, or no longer shows it.</summary>
    private static Task<TimeSpan> ShowsAsync(IPage page, string text, bool isWanted = true) =>
        Until.Holds(
            $"the page {(isWanted ? "shows" : "does not show")} '{text}'",
            async () => (await ReadAsync(page, "document.body.innerText")).Contains(text, StringComparison.Ordinal) == isWanted,
            DashboardSite.Timeout,
            PollInterval
        );

    /// <summary>
    /// Asserts that text from the cluster has added no elements, invisible characters or bidirectional overrides to the page.
    /// </summary>
    private static async Task HasOnlyTextAsync(IPage page)
    {
        Assert.Equal("0", await ReadAsync(page, "document.querySelectorAll('body script, img').length"));
        Assert.Equal("false", await ReadAsync(page, "/[\\u0007\\u202e]/.test(document.body.textContent)"));
        Assert.EndsWith("test · pryvd", await page.GetTitleAsync(), StringComparison.Ordinal);
    }

    private static Task<string> ReadAsync(IPage page, string script) => page.EvaluateExpressionAsync<string>($"String({script})");

    private static async Task<double> BrightnessAsync(IPage page, string property) =>
        (await ReadAsync(page, $"getComputedStyle(document.body).{property}"))
            .Split('(', ',', ')')
            .Skip(1)
            .Take(3)
            .Average(part => double.Parse(part, System.Globalization.CultureInfo.InvariantCulture));
}
