using EndToEnd.Faults.Lab;
using EndToEnd.Harness;

namespace EndToEnd.Dashboard;

/// <summary>V1: the forms, lists and panels of the dashboard, as an operator uses them over TLS with a token.</summary>
[Collection(nameof(RealDaemons))]
public sealed class FormPageTests(DashboardSite site) : IClassFixture<DashboardSite>
{
    private const string Idle = "command: [sleep, infinity]\nhome: anywhere";

    [BrowserFact]
    public async Task V1_scale_refuses_what_is_no_count_and_a_project_without_instances_is_not_healthy()
    {
        await ApplyAsync("scaled", Idle);
        await using var tab = await OpenAsync("components/scaled");
        await tab.ChooseAsync("Scale");
        foreach (var count in new[] { "", "0", "-1", "1.5", "1001" })
        {
            await tab.FillAsync("dialog input", count);
            await tab.RefusesAsync("^Enter a whole number from 1 to 1000");
        }

        await tab.PictureAsync("scale");
        await tab.CloseDialogAsync();
        Assert.Equal(1, (await ShowAsync("scaled")).Version);

        await RunAsync("component", "scale", "scaled=0", "--yes", "--detach");
        await tab.ShowsAsync("[data-live=standing]", "^State no instances");
        await tab.ChooseAsync("Scale");
        await tab.FillAsync("dialog input", "1");
        await tab.ConfirmAsync();
        await tab.ShowsAsync("[data-live=standing]", "^State healthy");
    }

    [BrowserFact]
    public async Task V1_a_version_is_chosen_after_an_automatic_rollback()
    {
        const string keys = "home: anywhere\nupdate: { healthy_for: 1s, deadline: 20s }";
        await RunWithAsync($"component: undone\ncommand: [sleep, infinity]\n{keys}");
        var failed = await site.Leader.CliWithInput($"component: undone\ncommand: [/missing]\n{keys}", Apply);
        failed.Refused(1, "rolled back");
        await using var tab = await OpenAsync("components/undone");

        await tab.ChooseAsync("Roll back");

        await tab.ShowsAsync("dialog code", "--to 1$");
        await tab.ClickAsync("dialog .go");
        await tab.ShowsAsync("dialog .plan", "Nothing changes");
        await tab.PictureAsync("rollback");
    }

    [BrowserFact]
    public async Task V1_a_file_replaces_no_version_that_its_editor_has_not_seen()
    {
        await ApplyAsync("edited", Idle);
        await using var tab = await OpenAsync("components/edited");
        await tab.ChooseAsync("Edit");
        await RunAsync("component", "scale", "edited=2", "--yes", "--detach");
        await tab.FillAsync("dialog textarea", $"component: edited\n{Idle}\nenvironment: {{ A: b }}");
        await tab.RefusesAsync("^edited was changed after you opened this file");
        await tab.CloseDialogAsync();

        await tab.ClickAsync("#summary button", "New component");
        await tab.FillAsync("dialog textarea", "");
        await tab.RefusesAsync("^The file is empty");
        await tab.FillAsync("dialog textarea", $"component: edited\n{Idle}");
        await tab.RefusesAsync("^edited already exists");
        await tab.PictureAsync("existing");
        await tab.CloseDialogAsync();
        Assert.Equal(2, (await ShowAsync("edited")).Version);

        const string change = "version 2, count: .*2";
        Assert.Matches(change, await RunAsync("event", "list", "--subject", "component/edited"));
        await tab.GoAsync("events");
        await tab.ShowsAsync("#list", $"component/edited component.put {change}");
    }

    [BrowserFact]
    public async Task V1_closing_an_edited_file_asks_first()
    {
        await using var tab = await OpenAsync("components/talker");
        var questions = 0;
        tab.Page.Dialog += (_, asked) =>
            _ = Interlocked.Increment(ref questions) < 3 ? asked.Dialog.Dismiss() : asked.Dialog.Accept();
        await tab.ChooseAsync("Edit");
        await tab.ClickAsync("dialog button", "Cancel");
        await tab.HoldsAsync("!document.querySelector('dialog')");
        Assert.Equal(0, questions);

        await tab.ChooseAsync("Edit");
        await tab.Page.TypeAsync("dialog textarea", "# note");
        await tab.Page.Keyboard.PressAsync("Escape");
        await tab.Page.Keyboard.PressAsync("Escape");
        await tab.HoldsAsync("document.querySelector('dialog[open] textarea')?.value.includes('# note')");
        await tab.ClickAsync("dialog button", "Cancel");
        await tab.HoldsAsync("!document.querySelector('dialog')");
        Assert.Equal(3, questions);
    }

    [BrowserFact]
    public async Task V1_events_and_variables_are_paged_and_searched_by_the_daemon()
    {
        await RunAsync("var", "set", "zebra=striped");
        await RunAsync(["var", "set", .. Enumerable.Range(0, 250).Select(number => $"filler{number}=1")]);
        await using var tab = await OpenAsync("vars");
        foreach (var view in new[] { "vars", "events" })
        {
            await tab.GoAsync(view);
            await tab.ShowsAsync("#summary", $"More than 200 {view[..3]}");
            await tab.HoldsAsync("(list.scrollTop = 1e6, list.innerText.includes('Show more'))");
            await tab.PictureAsync(view);
            await tab.ClickAsync("#list [role=option]", "Show more");
            await tab.ShowsAsync("#summary", $@"\b(?!200)[2-4]\d\d {view[..3]}");
            await tab.FillAsync("#search", "STRIPED zebra");
            await tab.ShowsAsync("#summary", $"^1 {view[..3]}");
            await tab.ShowsAsync("#list", "zebra.*striped");
        }

        await tab.ClickAsync("#list [role=option]", "zebra");
        await tab.ShowsAsync("#panel", "What var.set");
        await tab.Page.ReloadAsync();
        await tab.ShowsAsync("#panel", "What var.set.*striped");
        Assert.DoesNotMatch("This (does not|no longer) exist", await tab.AllShownAsync());
    }

    [BrowserFact]
    public async Task V1_a_job_is_found_by_its_number_and_a_new_object_is_not_gone()
    {
        // The page hears of no change, as if its node were behind.
        const string deaf =
            "{ const real = fetch; window.fetch = (url, options) => url.includes('WatchEvents') ? new Promise(() => {}) : real(url, options); }";
        await using var tab = await DashboardTab.OpenAsync(site.Browser, site.OperatorAddress, DashboardSite.Token, deaf);
        await tab.ShowsAsync("#list", "talker");
        await ApplyAsync("late", Idle);
        var job = (await site.Leader.CliJson("node", "roll", "--run", "true", "--approve", "--detach"))
            .Ok()
            .Json.GetProperty("job");

        await tab.GoAsync("components/late");
        await tab.HoldsAsync("performance.getEntriesByType('resource').some(({ name }) => name.includes('name=late'))");
        await tab.GoAsync($"jobs/{job}");
        await tab.ShowsAsync("#panel", $"Job {job} State");
        Assert.DoesNotMatch("This (does not|no longer) exist", await tab.AllShownAsync());
        await tab.GoAsync("jobs/987654");
        await tab.ShowsAsync("#panel", "This does not exist");

        await RunAsync("job", "cancel", $"{job}");
        await tab.Page.ReloadAsync();
        await tab.FillAsync("#search", $"job {job}");
        await tab.ShowsAsync("#list", $"#{job} roll");
    }

    [BrowserFact]
    public async Task V1_the_page_of_an_instance_offers_its_services_after_a_reload()
    {
        await ApplyAsync(
            "pair",
            "home: anywhere\nparts:\n  one: { command: [sh, -c, 'echo first; exec sleep infinity'] }\n"
                + "  two: { command: [sh, -c, 'echo second; exec sleep infinity'] }"
        );
        await using var tab = await OpenAsync("nodes/pair/0");

        await tab.ShowsAsync("#panel .lines", "first");
        await tab.Page.SelectAsync("#panel .more > label select", "two");
        await tab.ShowsAsync("#panel .lines", "second");
    }

    [BrowserFact]
    public async Task V1_variables_and_secrets_are_added_replaced_and_deleted_and_no_secret_is_shown()
    {
        await using var tab = await OpenAsync("vars");
        foreach (
            var (button, key, replace) in new[] { ("New variable", "color", "Change"), ("New secret", "api.key", "Replace") }
        )
        {
            await tab.ClickAsync("#summary button", button);
            await tab.RefusesAsync("^Enter a name");
            await tab.FillAsync("dialog [name=key]", key);
            await tab.FillAsync("dialog [name=value]", $"{key}-one");
            await tab.PictureAsync(button);
            await tab.ConfirmAsync();
            Assert.Contains($"{key}-one", await RunAsync("var", "get", key, "--reveal"));

            await tab.ClickAsync("#summary button", button);
            await tab.FillAsync("dialog [name=key]", key);
            await tab.FillAsync("dialog [name=value]", "other");
            await tab.RefusesAsync($"^{key} already exists");
            await tab.CloseDialogAsync();

            await tab.GoAsync($"vars/var:cluster:{key}");
            await tab.ChooseAsync(replace);
            Assert.Equal(
                key == "color" ? "color-one" : "",
                await tab.ReadAsync("document.querySelector('dialog textarea').value")
            );
            await tab.FillAsync("dialog [name=value]", $"{key}-two");
            await tab.ConfirmAsync();
            Assert.Contains($"{key}-two", await RunAsync("var", "get", key, "--reveal"));
            await tab.ShowsAsync("#panel", "Version v2");

            // A search must not confirm a guess.
            await tab.FillAsync("#search", $"{key}-two");
            await tab.ShowsAsync("#view", key == "color" ? "^1 variable" : "Nothing matches");
            await tab.FillAsync("#search", "");

            await tab.ChooseAsync("Delete");
            await tab.ConfirmAsync();
            await tab.ShowsAsync("#panel", "This no longer exists");
            (await site.Leader.Cli("var", "get", key)).Exits(4);
        }

        await tab.GoAsync("events");
        await tab.ShowsAsync("#list", "var/cluster/api.key");
        Assert.DoesNotMatch("(?<!matches ')api.key-(one|two)", await tab.AllShownAsync());
    }

    [LabFact(BrowserFactAttribute.Browser, "restic", "rsync")]
    public async Task V1_the_page_of_a_project_moves_it_and_labels_the_copy_that_a_restore_has_replaced()
    {
        await ApplyAsync("diary", "command: [sh, -c, 'date >>\"$PRYVD_DATA/rows\"; exec sleep infinity']");
        await using var tab = await OpenAsync("components/diary");
        var target = (await ShowAsync("diary")).Instances[0].Node == "n1" ? "n2" : "n1";
        await tab.ChooseAsync("Move");
        await tab.FillAsync("dialog [name=to]", target);
        await tab.ConfirmAsync();
        await tab.ShowsAsync("#panel", "move diary/0.* State done");
        Assert.Equal(target, (await ShowAsync("diary")).Instances[0].Node);

        await RunAsync("backup", "setup", site.Leader.PathOf("backups"));
        await RunAsync("backup", "create", "diary");
        await Until.Holds(
            "all backups have ended",
            async () => (await site.Leader.Jobs.ListJobsAsync(new())).Jobs.All(job => job.State != "running"),
            DashboardSite.Timeout
        );
        await tab.GoAsync("components/diary");
        await tab.ClickAsync("#panel .copies summary");
        await tab.ClickAsync("#panel .copies button", "Restore");
        await tab.ConfirmAsync();
        await tab.ShowsAsync("#panel", "restore diary/0.* State done");

        await tab.GoAsync("components/diary");
        await tab.ClickAsync("#panel .copies summary");
        await tab.ShowsAsync("#panel .copies", @"retired on n\d, replaced by a restore");
        await tab.PictureAsync("copies");
    }

    [BrowserFact]
    public async Task V1_the_port_with_a_certificate_admits_only_tokens_and_offers_actions_by_their_role()
    {
        await using var reader = await DashboardTab.OpenAsync(site.Browser, site.OperatorAddress, DashboardSite.ReadToken);
        Assert.Equal("n1", (await reader.Page.ReloadAsync()).SecurityDetails.SubjectName);
        await reader.GoAsync("components/talker");
        await reader.ShowsAsync("#panel", "State healthy");
        Assert.Equal("0", await reader.ReadAsync("document.querySelectorAll('.actions, .new').length"));

        Assert.Equal(401, await StatusAsync("credentials: 'omit'"));
        Assert.Equal(401, await StatusAsync("credentials: 'omit', headers: { Authorization: 'Bearer 9876543210fedcba9876' }"));
        Assert.Equal(403, await StatusAsync("method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}'"));

        await using var operating = await OpenAsync("components/talker");
        await operating.ShowsAsync("#panel .actions", "Restart");

        Task<int> StatusAsync(string options) =>
            reader.Page.EvaluateExpressionAsync<int>($"fetch('/v1/Vars/ListVars', {{ {options} }}).then(reply => reply.status)");
    }

    private static string[] Apply => ["component", "apply", "-", "--yes", "--timeout", "2m"];

    private Task<DashboardTab> OpenAsync(string location) =>
        DashboardTab.OpenAsync(site.Browser, $"{site.OperatorAddress}#{location}", DashboardSite.Token);

    private async Task<string> RunAsync(params string[] arguments) =>
        (await site.Leader.Cli([.. arguments, "--timeout", "2m"])).Ok().Out;

    private Task ApplyAsync(string name, string keys) =>
        RunWithAsync($"component: {name}\nupdate: {{ healthy_for: 0s }}\n{keys}");

    private async Task RunWithAsync(string file) => (await site.Leader.CliWithInput(file, Apply)).Ok();

    private async Task<Pryv.V1.Component> ShowAsync(string name) =>
        (await site.Leader.Components.GetComponentAsync(new() { Name = name })).Component;
}
