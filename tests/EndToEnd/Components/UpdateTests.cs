using System.Text.Json;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R5, R10: updates with a policy on three real nodes.</summary>
public sealed class UpdateTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Good = "exec sleep 1000";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("requirement", "R5")]
    [Trait("requirement", "R10")]
    public async Task R5_R10_a_version_that_crashes_or_fails_verification_is_rolled_back_and_the_other_instances_keep_running()
    {
        await Nodes.FormThreeAsync();
        (await ApplyAsync(Good, "true")).Ok();
        var before = Pids();
        Assert.Equal(3, before.Count);

        var crashed = await ApplyAsync("exit 3", "true");
        Assert.Equal(1, crashed.ExitCode);
        Assert.Contains(
            "Version 2 of core failed and was rolled back automatically: core/0 is in a crash loop",
            crashed.Error,
            StringComparison.Ordinal
        );
        await WaitForRollbackAsync();
        Assert.Equal(2, before.Count(item => Pids()[item.Key].SequenceEqual(item.Value)));

        // Update again, this time with a version that starts but fails its verification.
        var wrong = await ApplyAsync(Good + "; true", "false");
        Assert.Equal(1, wrong.ExitCode);
        Assert.Contains(
            "the project's version was not verified: the command exited with code 1",
            wrong.Error,
            StringComparison.Ordinal
        );
        await WaitForRollbackAsync();
        Assert.Equal(2, before.Count(item => Pids()[item.Key].SequenceEqual(item.Value)));

        Assert.Contains("crash loop", (await Nodes[1].Cli("component", "history", "core")).Ok().Out, StringComparison.Ordinal);
        Assert.Contains(
            "version 2 failed: core/0 is in a crash loop",
            (await Nodes[2].Cli("event", "list", "--subject", "component/core")).Ok().Out,
            StringComparison.Ordinal
        );
        Assert.Contains("rolled back", (await Nodes[0].Cli("status")).Ok().Out, StringComparison.Ordinal);
        Assert.Contains("with the same settings, and failed", (await PlanAsync("exit 3", "true")).Out, StringComparison.Ordinal);
    }

    /// <summary>The default behaviour: files without an update policy, and commands without options.</summary>
    [Fact]
    [Trait("requirement", "R14")]
    public async Task R14_a_failed_update_is_rolled_back_and_does_not_restart_the_database_part()
    {
        await Nodes.FormOneAsync();
        (await Nodes[0].Cli("var", "set", "word=one")).Ok();
        (await ApplyShopAsync("exec sleep 1001")).Ok();
        var (web, db) = (PidOf("1001"), PidOf("1002"));

        (await Nodes[0].Cli("var", "set", "word=two")).Ok();
        await Until.Holds(
            "the program that reads the variable has started again",
            () => Task.FromResult(NodeProcesses.Components(Nodes[0]).Any(pid => pid != web && IsSleepOf(pid, "1001"))),
            Timeout
        );
        Assert.Equal(db, PidOf("1002"));

        var failed = await ApplyShopAsync("sleep 1; exit 1");
        Assert.Equal(1, failed.ExitCode);
        Assert.Contains("Version 2 of shop failed and was rolled back automatically", failed.Error, StringComparison.Ordinal);
        await Until.Holds(
            "the previous version runs",
            () => Task.FromResult(NodeProcesses.Components(Nodes[0]).Any(pid => IsSleepOf(pid, "1001"))),
            Timeout
        );
        Assert.Equal(db, PidOf("1002"));
    }

    [Fact]
    [Trait("requirement", "R14")]
    public async Task R14_an_auto_port_that_is_in_use_is_replaced_and_apply_does_not_wait_for_an_unplaceable_instance()
    {
        await Nodes.FormOneAsync();
        const string Api = "component: api\ncommand: [sleep, \"1000\"]\nports: { http: auto }\n";
        (await ApplyTextAsync(Api)).Ok();
        var port = await PortAsync();
        (await Nodes[0].Cli("component", "stop", "api", "--yes")).Ok();
        using (var other = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Any, port))
        {
            other.Start();
            (await Nodes[0].Cli("component", "start", "api", "--yes")).Ok();
            await Until.Holds(
                "it runs at another port",
                async () => await PortAsync() != port && NodeProcesses.Components(Nodes[0], "api/0").Count > 0,
                Timeout
            );
        }

        var refused = await ApplyTextAsync("component: gpu\ncommand: [sleep, \"1000\"]\nconstraints: [{ tag: gpu }]\n");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains(
            "gpu/0 has no node yet: the count of gpu is 1; no node can take it (1: the node's tags do not meet 'gpu')",
            refused.Error,
            StringComparison.Ordinal
        );
        Assert.Contains("gpu/0 has no node", (await Nodes[0].Cli("status")).Ok().Out, StringComparison.Ordinal);
    }

    private async Task<int> PortAsync() =>
        (await Nodes[0].CliJson("component", "show", "api"))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")[0]
            .GetProperty("ports")
            .GetProperty("http")
            .GetInt32();

    private int PidOf(string seconds) => NodeProcesses.Components(Nodes[0]).Single(pid => IsSleepOf(pid, seconds));

    private static bool IsSleepOf(int pid, string seconds) =>
        ProcFiles.Read(pid, "cmdline").Contains($"sleep\0{seconds}", StringComparison.Ordinal);

    private Task<CommandResult> ApplyShopAsync(string script) =>
        ApplyTextAsync(
            $$"""
            component: shop
            parts:
              web:
                command: [sh, -c, "{{script}}"]
                environment: { WORD: "${var.word}" }
                restart: { first_delay: 20ms, loop_crashes: 3 }
              db:
                command: [sleep, "1002"]

            """
        );

    private async Task<CommandResult> ApplyTextAsync(string text)
    {
        var file = Nodes[0].PathOf("file.yaml");
        await File.WriteAllTextAsync(file, text);
        return await Nodes[0].Cli("component", "apply", file, "--yes");
    }

    private Dictionary<string, IReadOnlyCollection<int>> Pids() =>
        Nodes.Nodes.ToDictionary(node => node.Name, node => (IReadOnlyCollection<int>)[.. NodeProcesses.Components(node)]);

    private Task WaitForRollbackAsync() =>
        Until.Holds(
            "all instances run the previous version",
            async () =>
            {
                var component = (await Nodes[0].CliJson("component", "show", "core")).Ok().Json.GetProperty("component");
                return component.GetProperty("update") is { ValueKind: JsonValueKind.Object } update
                    && update.GetProperty("state").GetString() == "rolled_back"
                    && component
                        .GetProperty("instances")
                        .EnumerateArray()
                        .All(instance => instance.GetProperty("state").GetString() == "healthy");
            },
            Timeout
        );

    private async Task<CommandResult> ApplyAsync(string script, string verify) =>
        await Nodes[0].Cli("component", "apply", await FileAsync(script, verify), "--yes", "--timeout", "50s");

    private async Task<CommandResult> PlanAsync(string script, string verify) =>
        await Nodes[0].Cli("component", "plan", await FileAsync(script, verify));

    private async Task<string> FileAsync(string script, string verify)
    {
        var file = Nodes[0].PathOf("core.yaml");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: core
            count: 3
            command: [sh, -c, "{{script}}"]
            restart: { first_delay: 20ms, loop_crashes: 3 }
            stop: { grace: 1s }
            update:
              healthy_for: 500ms
              verify: { command: [{{verify}}] }

            """
        );
        return file;
    }
}
