using System.Text.Json;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// M13: runs command lines with each form of target on the previous release, upgrades the node, and runs them again. Scripts
/// must get the same exit codes and find the same JSON fields.
/// </summary>
[Trait("Length", "Long")]
public sealed class CommandUpgradeTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Specs = """
        component: plain
        command: [/bin/sleep, "1000000"]
        ---
        component: x
        parts:
          a: { command: [/bin/sleep, "1000000"], environment: { WHO: a } }
          b: { command: [/bin/sleep, "1000000"], environment: { WHO: b }, count: 2 }
        """;

    private static readonly string[] Targets = ["plain", "plain/0", "plain/7", "x", "x/0", "x/a", "x/0/a", "x/b-2", "missing"];

    /// <summary>On a single node, none of these commands changes anything.</summary>
    private static readonly string[] CommandsWithTarget =
    [
        "component show {} -o json",
        "component explain {} -o json",
        "component render {} -o json",
        "component history {} -o json",
        "component export {}",
        "component diff {}",
        "component switchover {}",
        "component failover {} --yes",
        "component trigger {}",
        "data list {} -o json",
        "data lost {} -o json",
        "ps {} -o json",
        "logs {}",
        "exec {} true",
    ];

    private static readonly string[] Listings =
    [
        "status",
        "version",
        "ps",
        "access list",
        "alert list",
        "component list",
        "data list",
        "job list",
        "namespace list",
        "network status",
        "node list",
        "raft peers",
        "route list",
        "token list",
        "user list",
        "var list",
    ];

    private static IEnumerable<string> Lines =>
        CommandsWithTarget
            .SelectMany(command => Targets.Select(target => command.Replace("{}", target, StringComparison.Ordinal)))
            .Concat(Listings.Select(command => $"{command} -o json"));

    [Fact]
    [Trait("requirement", "M13")]
    public async Task M13_released_command_lines_keep_their_exit_codes_and_json_fields()
    {
        var node = Nodes.Add();
        node.Program = UpgradeTests.Old();
        await node.StartAsync();
        (await RunAsync(node, "init")).Ok();
        await File.WriteAllTextAsync(node.PathOf("all.yaml"), Specs);
        (await RunAsync(node, $"component apply {node.PathOf("all.yaml")} --yes --timeout 90s")).Ok();
        var before = await ReplayAsync(node);

        Assert.Equal(0, await node.TerminateAsync());
        node.Program = null;
        await node.StartAsync();
        await Until.Holds("the node has found its instances", async () => (await RunAsync(node, "exec x/a true")).ExitCode == 0);
        var after = await ReplayAsync(node);

        var changes = Lines.SelectMany(line => Compare(before[line], after[line]).Select(change => $"{line}: {change}")).ToList();
        Assert.True(changes.Count == 0, string.Join('\n', changes));

        // Release 0.7 refused these forms, which earlier releases accept.
        foreach (var (target, part) in ((string, string)[])[("x/a", "a"), ("x/0/a", "a"), ("x/b-2", "b")])
        {
            var rendered = after[$"component render {target} -o json"].Ok().Json;
            Assert.Equal(part, rendered.GetProperty("environment").GetProperty("WHO").GetString());
        }
    }

    private static Task<CommandResult> RunAsync(Node node, string line) =>
        PryvdProgram.RunAsync(["--socket", node.Socket, .. line.Split(' ')], program: node.Program);

    private async Task<Dictionary<string, CommandResult>> ReplayAsync(Node node)
    {
        var results = new Dictionary<string, CommandResult>(StringComparer.Ordinal);
        foreach (var line in Lines)
        {
            results[line] = await RunAsync(node, line);
            Output.WriteLine($"{results[line].ExitCode} {line}");
        }

        return results;
    }

    /// <summary>A command line that was refused may work now.</summary>
    private static IEnumerable<string> Compare(CommandResult before, CommandResult after)
    {
        if (after.ExitCode != 0 && after.ExitCode != before.ExitCode)
        {
            return [$"exits with {after.ExitCode} instead of {before.ExitCode}: {after.Error}"];
        }

        var hasJson = before.ExitCode == 0 && before.Line.EndsWith("-o json", StringComparison.Ordinal);
        return hasJson ? CompareFields(before.Json, after.Json, "") : [];
    }

    /// <summary>Returns the fields that are gone or have another type. Values change with time, and may become null.</summary>
    private static IEnumerable<string> CompareFields(JsonElement before, JsonElement after, string path) =>
        (before.ValueKind, after.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) => before
                .EnumerateObject()
                .SelectMany(field =>
                    after.TryGetProperty(field.Name, out var value)
                        ? CompareFields(field.Value, value, $"{path}.{field.Name}")
                        : [$"{path}.{field.Name} is gone"]
                ),
            (JsonValueKind.Array, JsonValueKind.Array) => before
                .EnumerateArray()
                .Zip(after.EnumerateArray())
                .SelectMany(pair => CompareFields(pair.First, pair.Second, $"{path}[]")),
            (JsonValueKind.Null, _) or (_, JsonValueKind.Null) => [],
            (JsonValueKind.True or JsonValueKind.False, JsonValueKind.True or JsonValueKind.False) => [],
            var (was, now) => was == now ? [] : [$"{path} is {now} instead of {was}"],
        };
}
