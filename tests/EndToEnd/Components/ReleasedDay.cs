using System.Text.Json;
using EndToEnd.Harness;
using Pryvd.Tests.House;

namespace EndToEnd.Components;

/// <summary>
/// A typical day's work with the commands of the previous release. In a mixed-version cluster each command must behave as
/// before, whichever version runs the CLI and whichever version leads.
/// </summary>
internal sealed class ReleasedDay(TestCluster nodes, Action<string> log)
{
    private const string Release = "tests/Pryvd.Tests/Cli/released/fb48e45b.txt";

    /// <summary>
    /// Each command with its expected exit code. Names in braces are placeholders that are filled in at run time.
    /// </summary>
    private static readonly (int Code, string Line)[] Commands =
    [
        (0, "status"),
        (0, "version"),
        (0, "var set day=1 other=2"),
        (0, "var get day"),
        (0, "var list"),
        (0, "var history day"),
        (0, "var resolve --node {node}"),
        (0, "var export"),
        (0, "var import {vars}"),
        (0, "var generate password{turn}"),
        (0, "var set day=2"),
        (0, "var rollback day"),
        (0, "var delete day"),
        (0, "component apply {day} {pair} {nightly} --yes"),
        (0, "component plan {day}"),
        (0, "component list"),
        (0, "component show day"),
        (0, "component diff day"),
        (0, "component explain day/0"),
        (0, "component export day"),
        (0, "component history day"),
        (0, "component render day/0"),
        (0, "component scale day=3"),
        (0, "component scale day=2 --yes"),
        (0, "component pause day"),
        (0, "component resume day"),
        (0, "component restart day"),
        (0, "component restart day --all-at-once"),
        (0, "component restart day/0"),
        (0, "component move day/0"),
        (0, "component switchover pair/0"),
        (0, "component trigger nightly"),
        (0, "component stop day --yes"),
        (0, "component start day"),
        (0, "component rollback day --yes"),
        (5, "component promote day"),
        (0, "user add ana{turn} --to day/0"),
        (0, "user list"),
        (0, "user show ana{turn}"),
        (0, "user plan"),
        (0, "user replicate ana{turn} --to day/1"),
        (0, "user replicate ana{turn} --to day/1 --end"),
        (0, "user move ana{turn} --to day/1 --keep 1s"),
        (0, "user remove ana{turn} --yes"),
        (0, "user add bob{turn} --to day/0"),
        (0, "user export bob{turn} --to {export}"),
        (0, "user erase bob{turn} --yes"),
        (0, "exec day/0 true"),
        (0, "notify list"),
        (0, "notify silence"),
        (0, "notify silence --end"),
        (0, "backup setup {place}"),
        (0, "backup create day/0"),
        (0, "backup list"),
        (0, "backup verify day/0"),
        (0, "backup restore day/0 --yes"),
        (0, "backup forget day/0 --before 1s --yes"),
        (0, "node list"),
        (0, "node show {node}"),
        (0, "node plan"),
        (0, "node tag {node} place=a"),
        (0, "node commission later{turn}"),
        (0, "node cordon {other}"),
        (0, "node restore {other}"),
        (0, "node maintenance {other}"),
        (0, "node restore {other}"),
        (0, "node drain {other} --detach"),
        (0, "node restore {other}"),
        (0, "node roll --tag node={other} --run true --approve --yes --detach"),
        (0, "job list -o json"),
        (0, "job show {id}"),
        (0, "job approve {id}"),
        (0, "job watch {id}"),
        (5, "job cancel {id}"),
        (0, "token create -o json"),
        (0, "token list"),
        (0, "token revoke {id}"),
        (0, "event list"),
        (0, "route list"),
        (0, "traffic"),
        (0, "logs day/0"),
        (0, "top"),
        (0, "ps"),
        (0, "alert list"),
        (0, "audit"),
        (0, "access grant ci{turn} --role view"),
        (0, "access list"),
        (0, "access revoke ci{turn}"),
        (0, "data list"),
        (0, "namespace create space{turn}"),
        (0, "namespace show space{turn}"),
        (0, "namespace list"),
        (0, "namespace delete space{turn} --yes"),
        (0, "network status"),
        (0, "https export"),
        (0, "raft peers"),
        (0, "raft digest"),
        (0, "raft transfer"),
        (0, "snapshot save {snapshot}"),
        (0, "snapshot inspect {snapshot}"),
        (0, "component delete nightly --yes"),
    ];

    /// <summary>Commands that need no cluster, create or dissolve one, never exit, or need an earlier failure.</summary>
    private static readonly string[] SkippedCommands =
    [
        "check-config",
        "completion",
        "context add",
        "context list",
        "context remove",
        "context use",
        "dev",
        "guard",
        "run",
        "init",
        "join",
        "leave",
        "node decommission",
        "raft recover",
        "raft remove",
        "snapshot restore",
        "event watch",
        "node watch",
        "route watch",
        "var watch",
        "component adopt",
        "component forget-data",
        "component import",
        "component take-over",
        "component failover",
        "notify test",
        "ui",
    ];

    /// <summary>Commands and groups of commands that this day does not try yet. Most need machines or a container engine, or are short forms.</summary>
    private static readonly string[] UntriedCommands =
    [
        "alert accept",
        "alert acknowledge",
        "backup prune",
        "clone",
        "cluster",
        "component clone",
        "component restore",
        "compose",
        "cp",
        "data copy",
        "data delete",
        "data lost",
        "data pull",
        "data push",
        "data restore",
        "delete",
        "dns",
        "explain",
        "failover",
        "history",
        "https enable",
        "https status",
        "maintenance",
        "move",
        "namespace update",
        "network disable",
        "network enable",
        "node add",
        "node rebalance",
        "node use-btrfs",
        "notify add",
        "port-forward",
        "restart",
        "restore",
        "rollback",
        "show",
        "take-over",
        "trigger",
        "up",
    ];

    private int _runs;

    /// <summary>Returns the commands of the release that are in no list.</summary>
    public static IEnumerable<string> Untried()
    {
        var paths = File.ReadLines(Path.Combine(Repository.Root, Release))
            .Where(line => line[0] != '-' && !line.Contains(" -", StringComparison.Ordinal))
            .ToList();
        return paths.Where(path =>
            !paths.Exists(other => other.StartsWith(path + " ", StringComparison.Ordinal))
            && !SkippedCommands.Contains(path)
            && !Array.Exists(UntriedCommands, group => $"{path} ".StartsWith(group + " ", StringComparison.Ordinal))
            && !Array.Exists(Commands, step => $"{step.Line} ".StartsWith(path + " ", StringComparison.Ordinal))
        );
    }

    /// <param name="apiNode">The node whose daemon receives the commands.</param>
    /// <param name="program">The CLI executable, or null for the one under test.</param>
    /// <returns>The commands that exited with an unexpected code.</returns>
    public async Task<IReadOnlyList<string>> RunAsync(Harness.Node apiNode, string? program)
    {
        var (run, failures, id) = (++_runs, new List<string>(), "");
        var placeholders = await FilesAsync(apiNode);
        placeholders["turn"] = $"{run}";
        (placeholders["node"], placeholders["other"]) = (apiNode.Name, nodes.Nodes.First(node => node != apiNode).Name);
        foreach (var (code, line) in Commands)
        {
            var arguments = line.Split(' ')
                .Select(word =>
                    placeholders
                        .Aggregate(word, (filled, item) =>
                            filled.Replace($"{{{item.Key}}}", item.Value, StringComparison.Ordinal)
                        )
                        .Replace("{id}", id, StringComparison.Ordinal)
                );

            if (line == "job approve {id}")
            {
                await Until.Holds("the roll waits for approval", async () =>
                    (await apiNode.CliJson("job", "show", id)).Ok().Json.GetProperty("state").GetString() == "waiting"
                );
            }

            // The option comes first, because 'exec' passes everything after the instance on to its command.
            var result = await PryvdProgram.RunAsync(["--socket", apiNode.Socket, .. arguments], program: program);
            id = line.EndsWith("-o json", StringComparison.Ordinal) && result.ExitCode == 0 ? IdIn(result.Out) : id;
            if (result.ExitCode != code)
            {
                failures.Add($"{result.Line}: {result.ExitCode} {result.Error.Trim()}");
                log($"  {failures[^1]}");
            }
        }

        return failures;
    }

    /// <summary>Returns the id in the JSON output. For a list of jobs, returns the id of the newest job.</summary>
    private static string IdIn(string json)
    {
        var root = JsonDocument.Parse(json).RootElement;
        return $"{(root.TryGetProperty("jobs", out var jobs) ? jobs[0] : root).GetProperty("id")}";
    }

    private static async Task<Dictionary<string, string>> FilesAsync(Harness.Node apiNode)
    {
        var files = new Dictionary<string, string>
        {
            ["place"] = Directory.CreateDirectory(apiNode.PathOf("place")).FullName,
            ["snapshot"] = apiNode.PathOf($"{Guid.NewGuid():N}.snapshot"),
        };
        files["export"] = apiNode.PathOf($"{Guid.NewGuid():N}.export");
        foreach (
            var (name, text) in new Dictionary<string, string>
            {
                ["vars"] = "cluster:\n  imported: 1\n",
                ["day"] = """
                    component: day
                    count: 2
                    home: move
                    command: [/bin/sh, -c, exec sleep 1000000]
                    update: { healthy_for: 1s }
                    hooks:
                      freeze: [/bin/true]
                      thaw: [/bin/true]
                      export: [/bin/sh, -c, 'cat "$PRYVD_DATA/$PRYVD_USER" || true']
                      import: [/bin/sh, -c, 'cat > "$PRYVD_DATA/$PRYVD_USER"']
                      verify: [/bin/sh, -c, 'cat "$PRYVD_DATA/$PRYVD_USER" || true']
                      delete: [/bin/sh, -c, 'rm -f "$PRYVD_DATA/$PRYVD_USER"']
                    """,
                ["pair"] =
                    "component: pair\nreplicas: 2\ncommand: [/bin/sh, -c, exec sleep 1000000]\nupdate: { healthy_for: 1s }\nhooks: { follow: [/bin/true], promote: [/bin/true], position: [/bin/echo, '7'] }\n",
                ["nightly"] = "component: nightly\nschedule: \"0 3 1 1 *\"\ncommand: [/bin/true]\n",
            }
        )
        {
            files[name] = apiNode.PathOf($"{name}.yaml");
            await File.WriteAllTextAsync(files[name], text);
        }

        return files;
    }
}
