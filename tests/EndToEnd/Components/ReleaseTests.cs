using EndToEnd.Harness;
using Pryvd.Tests.Backup;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>The 'release' hook meets other components, a second apply and a restore.</summary>
public sealed class ReleaseTests(ITestOutputHelper output) : ClusterTest(output)
{
    private string Steps => File.ReadAllText(Nodes[0].PathOf("steps")).ReplaceLineEndings(" ").Trim();

    [Fact]
    public async Task A_release_is_neither_overtaken_by_the_worker_nor_interrupted_by_the_next_apply()
    {
        await Nodes.FormOneAsync();
        (await ApplyAsync(1, "true")).Ok();
        await File.WriteAllTextAsync(Nodes[0].PathOf("steps"), "");

        var failed = await ApplyAsync(2, "echo no such table; false");
        failed.Refused(1, "Version 2 of web failed and was rolled back", "Also rolled back: worker.");
        Assert.Contains("no such table", failed.Out, StringComparison.Ordinal);
        Assert.Equal("begun2", Steps);

        var finish = Nodes[0].PathOf("finish");
        (await ApplyAsync(3, $"until test -e {finish}; do sleep 0.1; done", "--detach")).Ok();
        await Until.Holds("the migration has begun", () => Task.FromResult(Steps == "begun2 begun3"));
        await Until.Holds("the leader knows that the migration runs", () => ExplanationContainsAsync("release hook is running"));
        (await ApplyAsync(4, "true", "--detach")).Ok();
        await Until.Holds("the second update waits", () => ExplanationContainsAsync("is not interrupted"));
        await File.WriteAllTextAsync(finish, "");
        (await ApplyAsync(4, "true")).Ok();
        Assert.StartsWith("begun2 begun3 ended3 ", Steps, StringComparison.Ordinal);
        Assert.EndsWith(" web4 worker4", Steps, StringComparison.Ordinal);
        Assert.DoesNotContain("worker3", Steps, StringComparison.Ordinal);
    }

    [ResticFact]
    public async Task The_hook_runs_on_restored_data_only_if_the_data_is_older_than_the_version()
    {
        await Nodes.FormOneAsync();
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        (await ApplyAsync(1, "true")).Ok();
        (await Nodes[0].Cli("backup", "create", "web/0", "--timeout", "60s")).Ok();
        (await ApplyAsync(2, "true")).Ok();
        Assert.Equal("begun2 ended2 web2", await RestoreAsync());

        (await Nodes[0].Cli("backup", "create", "web/0", "--timeout", "60s")).Ok();
        Assert.Equal("web2", await RestoreAsync());
    }

    private async Task<bool> ExplanationContainsAsync(string text) =>
        (await Nodes[0].Cli("component", "explain", "web/0")).Out.Contains(text, StringComparison.Ordinal);

    private async Task<string> RestoreAsync()
    {
        await File.WriteAllTextAsync(Nodes[0].PathOf("steps"), "");
        (await Nodes[0].Cli("backup", "restore", "web/0", "--yes", "--timeout", "60s")).Ok();
        return Steps;
    }

    private async Task<CommandResult> ApplyAsync(int version, string migration, params string[] more)
    {
        var (file, steps) = (Nodes[0].PathOf("shop.yaml"), Nodes[0].PathOf("steps"));
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: web
            command: [sh, -c, 'echo web{{version}} >> {{steps}}; exec sleep 1000']
            hooks: { release: [sh, -ec, 'echo begun{{version}} >> {{steps}}; {{migration}}; echo ended{{version}} >> {{steps}}'] }
            update: { healthy_for: 1s }
            ---
            component: worker
            command: [sh, -c, 'echo worker{{version}} >> {{steps}}; exec sleep 1000']
            update: { healthy_for: 1s }
            """
        );
        return await Nodes[0].Cli(["component", "apply", file, "--yes", "--timeout", "60s", .. more]);
    }
}
