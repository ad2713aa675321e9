using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.RegularExpressions;
using EndToEnd.Harness;
using PuppeteerSharp;
using Xunit.Sdk;

namespace EndToEnd.Dashboard;

/// <summary>
/// The dashboard in a window of its own, wide enough for a list and a panel. Set PRYVD_SCREENSHOTS to a folder to get pictures.
/// </summary>
internal sealed partial class DashboardTab : IAsyncDisposable
{
    /// <summary>Keeps each text that the page has shown, because a false statement may last only for a moment.</summary>
    private const string Recorder = """
        window.shown = new Set();
        new MutationObserver(() => document.body?.innerText.split('\n').forEach(line => window.shown.add(line)))
          .observe(document, { subtree: true, childList: true, characterData: true });
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentQueue<string> _errors = new();

    private DashboardTab(IPage page) => Page = page;

    public IPage Page { get; }

    /// <param name="script">Runs before the page's own scripts.</param>
    public static async Task<DashboardTab> OpenAsync(IBrowser browser, string address, string? token = null, string script = "")
    {
        var tab = new DashboardTab(await (await browser.CreateBrowserContextAsync()).NewPageAsync());
        tab.Page.DefaultTimeout = (int)DashboardSite.Timeout.TotalMilliseconds;
        tab.Page.PageError += (_, failure) => tab._errors.Enqueue(failure.Message);
        await tab.Page.SetViewportAsync(new ViewPortOptions { Width = 1440, Height = 900 });
        await tab.Page.EvaluateExpressionOnNewDocumentAsync(Recorder + script);
        if (token is not null)
        {
            await tab.Page.AuthenticateAsync(new Credentials { Username = "anyone", Password = token });
        }

        await tab.Page.GoToAsync(address);
        return tab;
    }

    /// <summary>Waits until 'pryvd ui' has printed its address.</summary>
    public static Task<string> AddressOfAsync(CliLines ui) =>
        Until.Found(
            "the address of the dashboard",
            () => Task.FromResult(ui.Lines.Select(line => Address().Match(line).Value).FirstOrDefault(found => found != "")),
            DashboardSite.Timeout
        );

    public Task GoAsync(string location) => Page.EvaluateExpressionAsync($"location.hash = '{location}'");

    public Task<string> ReadAsync(string script) => Page.EvaluateExpressionAsync<string>($"String({script})");

    /// <summary>Returns the text of an element on one line.</summary>
    public Task<string> TextAsync(string selector) =>
        ReadAsync($@"(document.querySelector(`{selector}`)?.innerText ?? '').replace(/\s+/g, ' ')");

    public Task ShowsAsync(string selector, string pattern) =>
        HoldsAsync($"{selector} shows {pattern}", async () => Regex.IsMatch(await TextAsync(selector), pattern));

    public Task HoldsAsync(string script) => HoldsAsync(script, async () => await ReadAsync(script) == "true");

    public Task<string> AllShownAsync() => ReadAsync(@"[...window.shown].join('\n')");

    public Task ClickAsync(string selector, string label = "") => ExplainAsync(DashboardSite.ClickAsync(Page, selector, label));

    /// <summary>Opens the dialog of an action in the panel.</summary>
    public async Task ChooseAsync(string action)
    {
        await ClickAsync("#panel .actions button", action);
        await Page.WaitForSelectorAsync("dialog[open]");
    }

    public Task FillAsync(string selector, string value) =>
        Page.EvaluateFunctionAsync(
            "(selector, value) => Object.assign(document.querySelector(selector), { value }).dispatchEvent(new Event('input'))",
            selector,
            value
        );

    /// <summary>Confirms the open dialog, and closes the notes that may follow it.</summary>
    public async Task ConfirmAsync(string label = "")
    {
        await ClickAsync("dialog .go", label);
        await HoldsAsync("!document.querySelector('dialog .go')");
        await CloseDialogAsync();
    }

    public Task CloseDialogAsync() => Page.EvaluateExpressionAsync("document.querySelector('dialog')?.close()");

    public async Task RefusesAsync(string pattern)
    {
        await ClickAsync("dialog .go");
        await ShowsAsync("dialog .failure", pattern);
    }

    /// <summary>Waits until the first page and the page of a project say what 'status' and 'ps' say.</summary>
    /// <param name="state">The state that all of them must give the project.</param>
    /// <param name="flags">Further flags of 'ps'.</param>
    public async Task AgreesWithAsync(Node node, string project, string state, params string[] flags)
    {
        await GoAsync($"components/{project}");
        await ShowsAsync("[data-live=standing]", $"^State {state}");
        var missing = new List<string>();
        try
        {
            await HoldsAsync($"the pages agree with the command line that {project} is {state}", async () =>
            {
                var (status, ps) = (node.CliJson("status"), node.CliJson(["ps", .. flags]));
                missing = await FindMissingAsync((await status).Ok().Json, await ps, project, state);
                return missing.Count == 0;
            });
        }
        catch (XunitException failure)
        {
            throw new XunitException($"{string.Join('\n', missing)}\n{failure.Message}");
        }

        await PictureAsync($"{project}-{state}");
    }

    public async Task PictureAsync(string name)
    {
        if (Environment.GetEnvironmentVariable("PRYVD_SCREENSHOTS") is { } folder)
        {
            await Page.ScreenshotAsync(Path.Combine(folder, $"{name.Replace(' ', '-')}.png"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Page.BrowserContext.CloseAsync();
        Assert.Empty(_errors);
    }

    private async Task<List<string>> FindMissingAsync(JsonElement status, CommandResult ps, string project, string state)
    {
        if (ps.ExitCode != 0)
        {
            return [$"{ps}"];
        }

        List<(string Selector, string Text)> expected = [("[data-live=standing]", $"State {state}")];
        var projects = status.GetProperty("projects").EnumerateArray().ToList();
        Assert.Contains(projects, item => $"{item.GetProperty("name")}" == project);
        foreach (var item in projects.Concat(ps.Json.GetProperty("components").EnumerateArray()))
        {
            var (name, summary) = ($"{item.GetProperty("name")}", item.GetProperty("summary"));
            var row = $"[id='row-component:{name}'].{summary.GetProperty("level")}";
            expected.AddRange([(row, $"{name} {summary.GetProperty("state")}"), (row, $"{summary.GetProperty("text")}")]);
            if (name == project)
            {
                expected.Add(("[data-live=standing]", $"State {summary.GetProperty("state")} {summary.GetProperty("text")}"));
            }
        }

        expected.AddRange(
            from alert in status.GetProperty("alerts").EnumerateArray()
            where alert.GetProperty("outage").GetBoolean()
            select ("#list", $"{alert.GetProperty("text")}")
        );
        expected.AddRange(
            from service in ps.Json.GetProperty("services").EnumerateArray()
            let name = $"{service.GetProperty("name")}".Split('/')
            where name.Length == 2 && name[0] == project
            select ("[data-live=services]", $"{name[1]} {$"{service.GetProperty("state")}".Replace('_', ' ')}")
        );
        expected.Add(("#banner", $"{status.GetProperty("warning")}"));

        var missing = new List<string>();
        foreach (var (selector, text) in expected)
        {
            if (!WithoutAges(await TextAsync(selector)).Contains(WithoutAges(text).Trim(), StringComparison.Ordinal))
            {
                missing.Add($"{selector} lacks: {text}");
            }
        }

        return missing;
    }

    private Task HoldsAsync(string what, Func<Task<bool>> condition) =>
        ExplainAsync(Until.Holds(what, condition, DashboardSite.Timeout, PollInterval));

    private async Task ExplainAsync(Task waiting)
    {
        try
        {
            await waiting;
        }
        catch (XunitException failure)
        {
            throw new XunitException(
                $"{failure.Message}\n{string.Join('\n', _errors)}\nThe page shows: {await TextAsync("body")}"
            );
        }
    }

    private static string WithoutAges(string text) => Ages().Replace(text, "AGE");

    [GeneratedRegex(@"http://\S+")]
    private static partial Regex Address();

    [GeneratedRegex(@"\b[\d.]+ ?(ms|s|min)\b")]
    private static partial Regex Ages();
}
