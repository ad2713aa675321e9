using System.Text.Json;
using EndToEnd.Harness;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S2: a user of the example "core" moves while a client writes, and machines lose power during the move.</summary>
public sealed class UserMoveTests(ITestOutputHelper output) : ClusterTest(output), IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    /// <summary>The hook that runs in each step. The test blocks the move in that hook.</summary>
    private static readonly Dictionary<string, string> HookOf = new()
    {
        ["copy"] = HookNames.Import,
        ["switch"] = HookNames.Verify,
        ["thaw"] = HookNames.Thaw,
        ["delete"] = HookNames.Delete,
    };

    private string BlockFile => Nodes[0].PathOf("hold");

    [Fact]
    [Trait("requirement", "S2")]
    public async Task S2_a_user_who_writes_moves_and_misses_nothing_also_when_the_source_loses_its_power()
    {
        await FormAsync();
        await using var writer = await StartAsync("ada");
        writer.ResetLongestGap();
        (await Nodes[0].Cli("user", "move", "ada", "--to", "core/1", "--keep", "0s", "--timeout", "60s")).Ok();
        var moved = writer.Count;
        await Until.Holds("the user writes in the new home", () => Task.FromResult(writer.Count > moved + 20));
        Measured("a user could not write during a move for at most", writer.LongestGap);

        await MoveWithFaultAsync("ada", "switch", "source");
        await writer.RequireAllAsync();
        await RequireCopyAsync("ada", writer);
    }

    /// <summary>Covers every step of the job, with a power loss on each machine involved.</summary>
    [Fact]
    [Trait("requirement", "S2")]
    [Trait("Length", "Long")]
    public async Task S2_a_user_has_one_home_with_all_events_whichever_machine_loses_power_at_whichever_step()
    {
        await FormAsync();
        foreach (var step in UserMoveJob.Kind.Steps.Select(step => step.Name).Where(HookOf.ContainsKey))
        {
            foreach (var victim in new[] { "source", "target", "leader" })
            {
                var user = $"{step}-{victim}@example.com";
                await using var writer = await StartAsync(user);
                await MoveWithFaultAsync(user, step, victim);
                var written = writer.Count;
                await Until.Holds("the user writes again", () => Task.FromResult(writer.Count > written + 20), Timeout);
                Output.WriteLine($"{user} lives in {await writer.RequireAllAsync()}");
            }
        }
    }

    public new void Dispose()
    {
        Nodes.Nodes.ToList().ForEach(NodeProcesses.KillAll);
        base.Dispose();
    }

    /// <summary>Kills a machine at a step of the move, and waits until the job has succeeded or failed.</summary>
    private async Task MoveWithFaultAsync(string user, string step, string victim)
    {
        var (hook, from) = (HookOf[step], await HomeAsync(user));
        var to = from == "core/0" ? "core/1" : "core/0";
        await File.WriteAllTextAsync($"{BlockFile}-{hook}", "");
        await Until.Holds("both instances have recovered from the previous fault, and the move starts", async () =>
            (await Nodes.Running.First().Cli("user", "move", user, "--to", to, "--keep", "1ms", "--detach")).ExitCode == 0
        );
        await Until.Holds(
            $"the job is at {step}",
            async () => (await JobAsync()).GetProperty("step").GetString() == step && File.Exists($"{BlockFile}-{hook}-reached"),
            Timeout
        );
        var dead = victim == "leader" ? await Nodes.LeaderAsync() : await NodeOfAsync(victim == "target" ? to : from);
        NodeProcesses.KillAll(dead);
        File.Delete($"{BlockFile}-{hook}");
        File.Delete($"{BlockFile}-{hook}-reached");
        await dead.StartAsync();
        await Until.Holds(
            "the job has ended",
            async () => (await JobAsync()).GetProperty("state").GetString() is "done" or "failed",
            Timeout
        );
        Output.WriteLine($"{victim} at {step}: {(await JobAsync()).GetProperty("message").GetString()}");
    }

    /// <summary>S4: the other instance keeps a read-only copy, which is deleted when replication ends.</summary>
    private async Task RequireCopyAsync(string user, EventWriter writer)
    {
        var other = await HomeAsync(user) == "core/0" ? "core/1" : "core/0";
        (await Nodes[0].Cli("user", "replicate", user, "--to", other)).Ok();
        var copy = (await Nodes[0].CliJson("user", "show", user)).Ok().Json.GetProperty("homes")[0].GetProperty("replicas")[0];
        var events = new Uri(
            $"http://{copy.GetProperty("address").GetString()}:{copy.GetProperty("ports").GetProperty("http").GetInt32()}/users/{user}/events"
        );
        await Until.Holds(
            "the copy has all events",
            async () =>
                await writer.ReadAsync(events) is { } copied
                && copied.SequenceEqual((await writer.ReadAsync((await writer.FindAsync())!.Value.Events))!),
            Timeout
        );
        Assert.Equal(System.Net.HttpStatusCode.ServiceUnavailable, await writer.PostAsync(events, 0));

        // Rolling back a move to that instance keeps the copy, and replication starts again from scratch.
        await File.WriteAllTextAsync($"{BlockFile}-verify", "");
        (await Nodes[0].Cli("user", "move", user, "--to", other, "--detach")).Ok();
        await Until.Holds(
            "the move is at its last copy",
            () => Task.FromResult(File.Exists($"{BlockFile}-verify-reached")),
            Timeout
        );
        (await Nodes[0].Cli("job", "cancel", $"{(await JobAsync()).GetProperty("id")}", "--now")).Ok();
        File.Delete($"{BlockFile}-verify");
        File.Delete($"{BlockFile}-verify-reached");
        await Until.Holds(
            "the copy has all events again",
            async () =>
                await writer.ReadAsync(events) is { } copied
                && copied.SequenceEqual((await writer.ReadAsync((await writer.FindAsync())!.Value.Events))!),
            Timeout
        );
        (await Nodes[0].Cli("user", "replicate", user, "--to", other, "--end")).Ok();
        await Until.Holds("the copy is deleted", async () => await writer.ReadAsync(events) is null, Timeout);
    }

    private async Task<JsonElement> JobAsync() =>
        (await Nodes.Running.First().CliJson("job", "list")).Ok().Json.GetProperty("jobs").EnumerateArray().First();

    private async Task<Node> NodeOfAsync(string instance)
    {
        var all = (await Nodes.Running.First().CliJson("component", "show", "core"))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")
            .EnumerateArray();
        var name = all.Single(item => item.GetProperty("id").GetString() == instance).GetProperty("node").GetString();
        return Nodes.Nodes.Single(node => node.Name == name);
    }

    /// <summary>Applies the example with hooks that signal when they run and block while a file exists.</summary>
    private async Task FormAsync()
    {
        await Nodes.FormThreeAsync();
        var example = await File.ReadAllTextAsync(ExampleTests.Example("core"));
        foreach (var hook in HookOf.Values)
        {
            var blockingCommand =
                $"[/bin/sh, -c, 'while [ -e {BlockFile}-{hook} ]; do : > {BlockFile}-{hook}-reached; sleep 0.05; done; exec \"$PRYVD_ARTIFACT/core\" {hook}']";
            example = example.Replace($"[./core, {hook}]", blockingCommand, StringComparison.Ordinal);
        }

        var file = Path.Combine(Path.GetDirectoryName(ExampleTests.Example("core"))!, $"held-{Guid.NewGuid():N}.yaml");
        await File.WriteAllTextAsync(file, example);
        try
        {
            (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>Adds a user to the cluster and to the core, and starts writing.</summary>
    private async Task<EventWriter> StartAsync(string user)
    {
        (await Nodes.Running.First().Cli("user", "add", user, "--component", "core")).Ok();
        var writer = new EventWriter(Nodes, user);
        await writer.CreateAsync();
        await Until.Holds("the user writes", () => Task.FromResult(writer.Count > 20), Timeout);
        return writer;
    }

    private async Task<string> HomeAsync(string user) =>
        (await Nodes.Running.First().CliJson("user", "show", user))
            .Ok()
            .Json.GetProperty("homes")
            .EnumerateArray()
            .Single()
            .GetProperty("instance")
            .GetString()!;
}
