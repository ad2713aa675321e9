using System.Globalization;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Snapshots;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S8: 'standby: continuous' on machines that have one ext4 disk, with default settings.</summary>
[Trait("requirement", "S8")]
public sealed class ContinuousStandbyTests(ITestOutputHelper output) : StandbyDatabaseTest(output)
{
    private const string Name = "notes";
    private const string Line = "standby: continuous";

    private string Acknowledged => Nodes[0].PathOf("acknowledged");

    private Node Any => Nodes.Running.First();

    [LabFact]
    public async Task S8_the_line_is_added_survives_the_loss_of_a_machine_and_is_removed()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        await ApplyCounterAsync("");
        await ApplyCounterAsync(Line);
        var pair = await PairAsync(Name);
        await WaitUntilInSyncAsync();
        Assert.Equal(2, (await File.ReadAllLinesAsync($"{HomeOn(pair.Home)}/starts")).Length);
        Assert.Equal(
            Enumerable.Range(1, Read().Count).Take(50).Select(number => (long)number),
            Read().Take(50).Select(line => line.Number)
        );
        Assert.Distinct(Read().Select(line => line.Number));

        // The mirror needs no daemon.
        await WaitUntilInSyncAsync();
        pair.Home.Kill();
        await File.WriteAllTextAsync($"{HomeOn(pair.Home)}/upload", "sent");
        NodeProcesses.KillAll(pair.Home);
        var last = Read()[^1];
        await Until.Holds("the standby's node writes", () => Task.FromResult(Read()[^1].Node == pair.Standby.Name), Timeout);
        var first = Read().First(line => line.Node == pair.Standby.Name);
        Measured("outage", TimeSpan.FromMilliseconds(first.AtMs - last.AtMs));
        Assert.InRange(first.AtMs - last.AtMs, 0, 45_000);
        Assert.Equal("sent", await File.ReadAllTextAsync($"{HomeOn(pair.Standby)}/upload"));

        await pair.Home.StartAsync();
        await WaitUntilInSyncAsync();
        await ApplyCounterAsync("");
        Assert.Distinct(Read().Select(line => line.Number));

        (await Any.Cli("component", "delete", Name, "--purge", "--yes")).Ok();
        await Until.Holds(
            "the data is removed",
            () => Task.FromResult(Nodes.Nodes.All(node => !Directory.Exists(Path.GetDirectoryName(HomeOn(node))))),
            Timeout * 2
        );
    }

    [LabFact]
    [Trait("Length", "Long")]
    public async Task S8_a_drained_machine_continues_as_the_standby_until_it_is_cordoned()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        await ApplyCounterAsync(Line);
        var pair = await PairAsync(Name);
        var third = Nodes.Nodes.Single(node => node != pair.Home && node != pair.Standby);
        await WaitUntilInSyncAsync();

        var drain = (await Any.Cli("node", "drain", pair.Home.Name, "--yes")).Ok();
        await WaitUntilInSyncAsync();
        var swapped = await PairAsync(Name);
        Assert.Equal((pair.Standby, pair.Home), (swapped.Home, swapped.Standby));
        Assert.Contains($"keeps the standby of {Name}/0", drain.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists($"{HomeOn(third)}.standby"));

        (await Any.Cli("node", "cordon", pair.Home.Name)).Ok();
        (await Any.Cli("node", "drain", pair.Home.Name, "--yes")).Ok();
        Assert.Equal(third, (await PairAsync(Name)).Standby);
    }

    [LabFact]
    [Trait("Length", "Long")]
    public async Task S8_a_machine_is_removed_only_when_another_has_a_complete_standby()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        await ApplyCounterAsync(Line);
        var pair = await PairAsync(Name);
        var third = Nodes.Nodes.Single(node => node != pair.Home && node != pair.Standby);
        Shell.Run(Timeout, "sh", "-c", $"head -c 50M /dev/urandom >{HomeOn(pair.Home)}/large");
        await WaitUntilInSyncAsync();

        (await pair.Home.Cli("node", "decommission", pair.Standby.Name, "--yes")).Ok();

        var standby = (await pair.Home.CliJson("component", "show", Name))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")[0]
            .GetProperty("standby");
        Assert.Equal((third.Name, true), (standby.GetProperty("node").GetString(), standby.GetProperty("in_sync").GetBoolean()));
    }

    [LabFact]
    [Trait("Length", "Long")]
    public async Task S8_no_copy_starts_until_it_fits()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(700), OnExt4(700));
        await PlaceAsync(Name, "");
        Shell.Run(Timeout, "fallocate", "-l", "800M", $"{HomeOn(Nodes[0])}/large");
        await ApplyKeysAsync($"command: [sleep, infinity]\n{Line}");

        await WaitForOutputAsync($"{Name}/0 has no standby, because its data does not fit on n2", "status");
        await WaitForOutputAsync("and needs 800 MiB", "component", "explain", $"{Name}/0");
        var move = await Any.Cli("component", "move", $"{Name}/0", "--to", Nodes[1].Name);
        Assert.Contains("its data does not fit", move.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Nodes.Nodes, node => Directory.Exists($"{HomeOn(node)}.standby"));

        File.Delete($"{HomeOn(Nodes[0])}/large");
        await WaitUntilInSyncAsync();
    }

    [LabFact]
    [Trait("Length", "Long")]
    public async Task S8_the_project_that_fills_a_disk_gives_up_its_standby_before_a_neighbour_loses_its_history()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(1_000), OnExt4(1_000));
        (await Any.Cli("node", "cordon", Nodes[2].Name)).Ok();
        await PlaceAsync(Name, Line, restored: Nodes[1]);
        await PlaceAsync("log", Line, restored: Nodes[1]);
        await WaitUntilInSyncAsync();
        await WaitUntilInSyncAsync("log");
        (await Any.Cli("node", "restore", Nodes[2].Name)).Ok();
        var oldest = await WaitForHistoryAsync(Nodes[1]);

        // The delay sets the rate of a program that logs in a loop.
        var log = $"{Nodes[0].DataDir}/homes/log/0/log";
        Shell.Run(Timeout * 2, "sh", "-c", $"for n in $(seq 120); do head -c 10M /dev/urandom >>{log}; sleep 0.15; done");
        await WaitForOutputAsync("has a full disk; no other node has the space", "component", "explain", "log/0");

        await File.WriteAllTextAsync($"{HomeOn(Nodes[0])}/later", "");
        await RequireNewerAsync(new Pair(Name, Nodes[0], Nodes[1]), Now);
        Assert.True(Directory.Exists(oldest));
        Assert.False(Directory.Exists($"{Nodes[2].DataDir}/homes/log"));
    }

    [LabFact]
    [Trait("Length", "Long")]
    public async Task S8_a_former_home_with_lost_writes_keeps_them_beside_its_new_standby()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        (await Any.Cli("node", "cordon", Nodes[2].Name)).Ok();
        await ApplyCounterAsync(Line);
        var pair = await PairAsync(Name);
        await WaitUntilInSyncAsync();
        NodeProcesses.KillAll(pair.Standby);
        Shell.Run(Timeout, "sh", "-c", $"printf 'only here' | dd of={HomeOn(pair.Home)}/upload conv=fsync status=none");
        NodeProcesses.KillAll(pair.Home);

        await pair.Standby.StartAsync();
        await Until.Holds(
            "the standby takes over",
            async () => (await Any.Cli("component", "failover", $"{Name}/0", "--machine-off", "--yes")).ExitCode == 0,
            Timeout
        );
        await pair.Home.StartAsync();
        await WaitUntilInSyncAsync();

        Assert.Equal(pair.Home, (await PairAsync(Name)).Standby);
        await RecoverUploadAsync(pair.Standby);
    }

    [LabFact]
    [Trait("Length", "Long")]
    public async Task S8_a_crash_after_a_failover_keeps_the_earlier_history()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        await ApplyCounterAsync(Line);
        var pair = await PairAsync(Name);
        await WaitUntilInSyncAsync();
        var point = await WaitForHistoryAsync(pair.Standby);
        NodeProcesses.KillAll(pair.Home);
        await Until.Holds("the standby's node writes", () => Task.FromResult(Read()[^1].Node == pair.Standby.Name), Timeout);
        await pair.Home.StartAsync();
        await WaitUntilInSyncAsync();
        Assert.True(Directory.Exists(point));

        NodeProcesses.KillAll(pair.Standby);
        await pair.Standby.StartAsync();

        await WaitUntilInSyncAsync();
        Assert.True(Directory.Exists(point));
        Assert.DoesNotContain("damaged", (await Any.Cli("status")).Out, StringComparison.Ordinal);
    }

    [LabFact("restic")]
    [Trait("Length", "Long")]
    public async Task S8_an_idle_instance_is_not_paused_and_is_backed_up_cloned_and_moved()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        var repository = Nodes[0].PathOf("repository");
        await ApplyKeysAsync($"command: [sleep, infinity]\n{Line}");
        var pair = await PairAsync(Name);
        var home = HomeOn(pair.Home);
        await File.WriteAllTextAsync($"{home}/first", "1");
        await RequireNewerAsync(pair, Now + 1_000);

        var pauses = Pauses(pair.Home);
        await RequireNewerAsync(pair, Now + 6_000);
        Assert.Equal(pauses, Pauses(pair.Home));

        (await Any.Cli("backup", "setup", repository, "--schedule", "none")).Ok();
        await Until.Holds(
            "the standby's node has made a backup",
            async () => (await Any.Cli("backup", "list", Name)).Out.Contains(pair.Standby.Name, StringComparison.Ordinal),
            Timeout
        );
        File.Delete($"{home}/first");
        (await Any.Cli("backup", "restore", $"{Name}/0", "--yes", "--timeout", "90s")).Ok();
        Assert.Equal("1", await File.ReadAllTextAsync($"{home}/first"));

        (await Any.Cli("component", "clone", Name, "copy", "--yes", "--timeout", "90s")).Ok();
        Assert.Contains(Nodes.Nodes, node => File.Exists($"{node.DataDir}/homes/copy/0/first"));

        const long mebibytes = 500;
        Shell.Run(Timeout * 2, "sh", "-c", $"tr '\\0' x </dev/zero | head -c {mebibytes}M >{home}/large");
        await RequireNewerAsync(pair, Now);
        (await Any.Cli("component", "move", $"{Name}/0", "--to", pair.Standby.Name, "--timeout", "120s")).Ok();
        Assert.Equal(mebibytes << 20, new FileInfo($"{HomeOn(pair.Standby)}/large").Length);
    }

    [LabFact]
    [Trait("Length", "Long")]
    public async Task S8_the_files_that_a_standby_with_an_interval_lacks_are_recovered_from_the_old_machine()
    {
        await Nodes.FormAsync(OnExt4(), OnExt4(), OnExt4());
        await ApplyCounterAsync("standby: 2s\nhome: standby\nstandby_after: 5s");
        var pair = await PairAsync(Name);
        await RequireNewerAsync(pair, Now);
        pair.Home.Kill();
        await File.WriteAllTextAsync($"{HomeOn(pair.Home)}/upload", "only here");
        NodeProcesses.KillAll(pair.Home);
        await Until.Holds("the standby's node writes", () => Task.FromResult(Read()[^1].Node == pair.Standby.Name), Timeout);

        await pair.Home.StartAsync();
        await Until.Holds(
            "the old data is retired",
            () => Task.FromResult(Directory.GetDirectories($"{pair.Home.DataDir}/homes/{Name}", "0.moved-*").Length == 1),
            Timeout
        );
        await RecoverUploadAsync(pair.Standby);
    }

    /// <summary>STORAGE_SEEDS sets the number of faults.</summary>
    [LabFact("mkfs.btrfs")]
    [Trait("Length", "Long")]
    public void S8_kills_power_cuts_and_a_full_disk_do_not_damage_the_storage()
    {
        var script = Path.Combine(Pryvd.Tests.House.Repository.Root, "tests/EndToEnd/Components/storage_faults.py");
        Output.WriteLine(Shell.Run(TimeSpan.FromMinutes(30), "/usr/bin/python3", script, PryvdProgram.Binary));
    }

    private static string HomeOn(Node node) => $"{node.DataDir}/homes/{Name}/0";

    private static int Pauses(Node node) =>
        File.ReadLines($"{node.DataDir}/guard/guard.log")
            .Count(line => line.Contains("were paused for", StringComparison.Ordinal));

    private Habitat OnExt4(int megabytes = 8_000)
    {
        var disk = Own(new PrivateDisk("ext4", megabytes));
        return new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter };
    }

    private Task WaitUntilInSyncAsync(string name = Name) =>
        Until.Holds(
            "the standby is in sync",
            async () =>
                (await Any.CliJson("component", "show", name))
                    .Ok()
                    .Json.GetProperty("component")
                    .GetProperty("instances")[0]
                    .GetProperty("standby")
                    is { ValueKind: JsonValueKind.Object } standby
                && standby.GetProperty("in_sync").GetBoolean(),
            Timeout
        );

    private static async Task<string> WaitForHistoryAsync(Node node)
    {
        string? Oldest() => Directory.GetDirectories($"{node.DataDir}/homes/{Name}", "0.history-*").Order().FirstOrDefault();
        await Until.Holds("the history has a point", () => Task.FromResult(Oldest() is not null), Timeout);
        return Oldest()!;
    }

    private Task WaitForOutputAsync(string text, params string[] command) =>
        Until.Holds(
            $"'{string.Join(' ', command)}' says '{text}'",
            async () => (await Any.Cli(command)).Out.Contains(text, StringComparison.Ordinal),
            Timeout * 2
        );

    /// <summary>Starts an idle component on the first node.</summary>
    /// <param name="restored">The only other node that accepts standbys afterwards, or null for both.</param>
    private async Task PlaceAsync(string name, string line, Node? restored = null)
    {
        List<Node> others = restored is null ? [Nodes[1], Nodes[2]] : [restored];
        foreach (var node in others)
        {
            (await Any.Cli("node", "cordon", node.Name)).Ok();
        }

        await ApplyKeysAsync($"command: [sleep, infinity]\n{line}", name);
        foreach (var node in others)
        {
            (await Any.Cli("node", "restore", node.Name)).Ok();
        }
    }

    private async Task RecoverUploadAsync(Node home)
    {
        var files = (await Any.CliJson("data", "lost", Name)).Ok().Json.GetProperty("files").EnumerateArray().ToList();
        Assert.Equal(["upload"], files.Where(file => file.GetProperty("missing").GetBoolean()).Select(PathOf));

        var refusal = await Any.Cli("data", "lost", Name, "--recover", "starts");
        Assert.True(refusal.ExitCode == 4, $"{refusal}");
        (await Any.Cli("data", "lost", Name, "--recover", "upload")).Ok();
        Assert.Equal("only here", await File.ReadAllTextAsync($"{HomeOn(home)}/upload"));

        static string? PathOf(JsonElement file) => file.GetProperty("path").GetString();
    }

    private Task ApplyCounterAsync(string line) =>
        ApplyKeysAsync(
            $"""
            command: [sh, -c, 'echo >>"$PRYVD_DATA/starts"; exec /usr/bin/python3 {Shell.Script("count.py")} {Acknowledged}']
            {line}
            """
        );

    private async Task ApplyKeysAsync(string keys, string name = Name)
    {
        var file = Nodes[0].PathOf($"{name}.yaml");
        await File.WriteAllTextAsync(file, $"component: {name}\n{keys}\n");
        (await Any.Cli("component", "apply", file, "--yes", "--timeout", "90s")).Ok();
    }

    private List<(long AtMs, long Number, string Node)> Read() =>
        [
            .. File.ReadAllLines(Acknowledged)
                .Select(line => line.Split(' '))
                .Where(fields => fields is [_, _, { Length: > 1 }])
                .Select(fields =>
                    (
                        long.Parse(fields[0], CultureInfo.InvariantCulture),
                        long.Parse(fields[1], CultureInfo.InvariantCulture),
                        fields[2]
                    )
                ),
        ];
}
