using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.House;
using Pryvd.Tests.Snapshots;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// S8, invariant 13: a database writes continuously, and each participant in a sync round is killed at each step of the round.
/// The standby copy must always open and contain every write acknowledged before its snapshot time, nothing may stay paused, and
/// later rounds must complete.
/// </summary>
public sealed class StandbyFaultTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Python = "/usr/bin/python3";
    private const int FaultsInCi = 3;
    private const int MaxDelayMs = 80;
    private const int UnpausedSnapshots = 15;

    private static readonly string Script = Path.Combine(Repository.Root, "tests/EndToEnd/Components/writing_programs.py");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>A short run uses only two nodes and one database, so that it does not wait for elections.</summary>
    private static readonly bool IsShort = Number("STANDBY_SEEDS", defaultValue: FaultsInCi) == FaultsInCi;

    /// <summary>"loose" outlives its guard. "leased" has a lease and is killed together with its guard.</summary>
    private static readonly string[] Databases = IsShort ? ["loose"] : ["loose", "leased"];

    private enum Victim
    {
        HomeDaemon,
        StandbyDaemon,
        HomeGuard,
        Leader,
        StandbyGuard,
        HomeMachine,
        StandbyMachine,
    }

    private enum Step
    {
        Paused,
        Started,
        Copied,
        Resumed,
    }

    [LabFact("rsync")]
    [Trait("requirement", "S8")]
    public Task S8_whichever_process_dies_in_a_round_the_standby_opens_and_has_all_writes_before_its_snapshot() =>
        InjectFaultsAsync(Habitat.Plain, Habitat.Plain);

    [LabTheory("mkfs.btrfs", "mkfs.xfs")]
    [InlineData("btrfs", "btrfs")]
    [InlineData("xfs", "xfs")]
    [InlineData("xfs", "btrfs")]
    [InlineData("btrfs", "ext4")]
    [Trait("Length", "Long")]
    [Trait("requirement", "S8")]
    public Task S8_the_same_holds_on_other_file_systems(string first, string others) =>
        InjectFaultsAsync(OnDisk(first), OnDisk(others), IsShort ? null : OnDisk(others));

    /// <summary>With the smallest pause limit, most pauses end before the snapshot is complete.</summary>
    [LabFact("mkfs.btrfs")]
    [Trait("Length", "Long")]
    [Trait("requirement", "S8")]
    public async Task S8_a_btrfs_snapshot_that_outlasts_its_pause_has_all_committed_writes()
    {
        await SetUpAsync(OnDisk("btrfs"), OnDisk("btrfs"), Habitat.Plain);
        (await Nodes[0].Cli("var", "set", "pryvd.hold_ms=10")).Ok();
        var (pair, unpaused) = (await PairAsync(Databases[0]), 0);
        await Until.Holds(
            $"{UnpausedSnapshots} snapshots have outlasted their pause",
            async () =>
            {
                await RequireNewerAsync(pair, Now);
                unpaused += (await RequireConsistentAsync(pair)).WasPaused ? 0 : 1;
                return unpaused == UnpausedSnapshots;
            },
            Timeout * 3
        );
    }

    private Habitat OnDisk(string fileSystem)
    {
        var disk = Own(new PrivateDisk(fileSystem, megabytes: 4_000));
        return new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter };
    }

    private async Task InjectFaultsAsync(Habitat one, Habitat two, Habitat? three = null)
    {
        var (first, count) = (Number("STANDBY_SEED", defaultValue: 0), Number("STANDBY_SEEDS", defaultValue: FaultsInCi));
        await SetUpAsync(one, two, three ?? Habitat.Plain);
        for (var seed = first; seed < first + count; seed++)
        {
            // Seven and four are coprime, so 28 consecutive seeds cover every victim at every step. The databases take
            // turns, four seeds at a time.
            var (victim, step, database) = ((Victim)(seed % 7), (Step)(seed % 4), Databases[seed / 4 % Databases.Length]);
            var delay = new Random(seed).Next(MaxDelayMs);
            Output.WriteLine($"SEED={seed}: {victim} dies {delay} ms after {step}, in a round of {database}");
            var began = Stopwatch.GetTimestamp();
            await InjectFaultAsync(victim, step, database, delay);
            Measured("recovery took", Stopwatch.GetElapsedTime(began));
        }
    }

    private static int Number(string variable, int defaultValue) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var number)
            ? number
            : defaultValue;

    private async Task SetUpAsync(Habitat one, Habitat two, Habitat three)
    {
        if (IsShort)
        {
            await Task.WhenAll(Nodes.Add(habitat: one).StartAsync(), Nodes.Add(habitat: two).StartAsync());
            (await Nodes[1].JoinAsync(Nodes[0], await Nodes.InitAsync())).Ok();
        }
        else
        {
            await Nodes.FormAsync(one, two, three);
        }

        (await Nodes[0].Cli("var", "set", "pryvd.hold_ms=3000")).Ok();
        foreach (var database in Databases)
        {
            var file = Nodes[0].PathOf($"{database}.yaml");
            await File.WriteAllTextAsync(
                file,
                $"""
                component: {database}
                command: [{Python}, {Script}, write, sqlite-wal, ., {AcknowledgementFile(database)}]
                home: {(database == "leased" ? "standby" : "wait")}
                standby: 1s
                stop: {"{ grace: 100ms }"}
                """
            );
            (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        }

        foreach (var database in Databases)
        {
            await RequireNewerAsync(await PairAsync(database), after: 0);
        }
    }

    private async Task InjectFaultAsync(Victim victim, Step step, string database, int delayMs)
    {
        var pair = await PairAsync(database);
        await ReachAsync(pair, step);
        await Task.Delay(delayMs);
        var (node, killed) = (await VictimAsync(victim, pair), Now);
        switch (victim)
        {
            case Victim.HomeGuard or Victim.StandbyGuard:
                Signals.Send(NodeProcesses.Guard(node)!.Value, Signals.Kill);
                break;
            case Victim.HomeMachine or Victim.StandbyMachine:
                NodeProcesses.KillAll(node);
                break;
            default:
                node.Kill();
                break;
        }

        if (!node.IsRunning)
        {
            await RequireConsistentAsync(pair);
            await node.StartAsync();
        }

        foreach (var each in Databases)
        {
            var all = await PairAsync(each);
            await Until.Holds(
                $"{each} writes again",
                () => Task.FromResult(AcknowledgedWrites(each).LastOrDefault().AtMs > killed + 100),
                Timeout
            );
            await RequireNewerAsync(all, killed);
            await RequireConsistentAsync(all);
        }
    }

    private async Task<Node> VictimAsync(Victim victim, Pair pair) =>
        victim switch
        {
            Victim.Leader => await Nodes.LeaderAsync(),
            Victim.HomeDaemon or Victim.HomeGuard or Victim.HomeMachine => pair.Home,
            _ => pair.Standby,
        };

    /// <summary>
    /// Waits until a new round reaches the step. A round with nothing to copy has no steps, but these databases write
    /// continuously.
    /// </summary>
    private static async Task ReachAsync(Pair pair, Step step)
    {
        var (pauseFolder, began) = (Path.Combine(pair.Home.DataDir, "guard/held"), DateTime.UtcNow);
        bool IsPaused() =>
            Directory
                .EnumerateFiles(pauseFolder)
                .Any(file => Path.GetFileName(file).StartsWith(pair.Database, StringComparison.Ordinal));
        bool IsNew(string pattern) =>
            new DirectoryInfo(pair.Folder).EnumerateFiles(pattern).Any(file => file.LastWriteTimeUtc > began);
        await ReachAsync(step, () => step switch
            {
                Step.Started => IsNew("work/lock"),
                Step.Copied => IsNew("work/*.ahead"),
                _ => IsPaused(),
            });
        if (step == Step.Resumed)
        {
            await ReachAsync(step, () => !IsPaused());
        }
    }

    /// <summary>Polls as fast as possible, because the steps are short.</summary>
    private static Task ReachAsync(Step step, Func<bool> isReached) =>
        Until.Holds(
            $"a round has come to the step {step}",
            () => Task.FromResult(isReached()),
            Timeout,
            TimeSpan.FromMilliseconds(1)
        );

    private static async Task RequireNewerAsync(Pair pair, long after) =>
        await Until.Holds(
            $"a round of {pair.Database} is complete",
            () => Task.FromResult(ReadCompleteCopy(pair.Folder)?.MomentMs > after),
            Timeout
        );

    private async Task<CompleteCopy> RequireConsistentAsync(Pair pair)
    {
        // A round only modifies the other tree. If this tree is still the complete one after it was copied, it did not change
        // during the copy.
        var copy = Nodes[0].PathOf($"copy-{pair.Database}");
        CompleteCopy complete;
        do
        {
            Directory.CreateDirectory(copy);
            Directory.Delete(copy, recursive: true);
            complete = ReadCompleteCopy(pair.Folder) ?? throw new InvalidOperationException("there is no complete copy");
            using var copying = Process.Start("cp", ["-a", $"{pair.Folder}/{complete.Tree}", copy]);
            await copying.WaitForExitAsync();
        } while (ReadCompleteCopy(pair.Folder) != complete);

        var verb = complete.WasPaused ? "check" : "check-flushed";
        using var check = Process.Start(
            new ProcessStartInfo(Python, [Script, verb, "sqlite-wal", copy]) { RedirectStandardOutput = true }
        )!;
        var output = (await check.StandardOutput.ReadToEndAsync()).Trim();
        await check.WaitForExitAsync();
        Assert.True(check.ExitCode == 0, $"the standby of {pair.Database} is broken: {output}");
        var before = AcknowledgedWrites(pair.Database)
            .Where(line => line.AtMs < complete.MomentMs)
            .Select(line => line.Number)
            .LastOrDefault();
        Assert.True(
            long.Parse(output, CultureInfo.InvariantCulture) >= before,
            $"the standby of {pair.Database} has {output} numbers, and {before} were acknowledged before its moment"
        );
        return complete;
    }

    private static CompleteCopy? ReadCompleteCopy(string folder)
    {
        var file = Path.Combine(folder, "whole");
        if (!File.Exists(file))
        {
            return null;
        }

        using var marker = JsonDocument.Parse(File.ReadAllBytes(file));
        var root = marker.RootElement;
        return new CompleteCopy(
            root.GetProperty("Tree").GetString()!,
            root.GetProperty("MomentMs").GetInt64(),
            WasPaused: root.GetProperty("HeldMs").GetInt32() > 0
        );
    }

    private async Task<Pair> PairAsync(string database)
    {
        Pair? pair = null;
        await Until.Holds(
            $"{database} has a standby",
            async () =>
            {
                var shown = await Nodes.Running.First().CliJson("component", "show", $"{database}/0");
                if (shown.ExitCode != 0)
                {
                    return false;
                }

                var instance = shown.Json.GetProperty("component").GetProperty("instances")[0];
                if (instance.GetProperty("standby") is not { ValueKind: JsonValueKind.Object } standby)
                {
                    return false;
                }

                pair = new Pair(database, Named(instance.GetProperty("node")), Named(standby.GetProperty("node")));
                return Directory.Exists(pair.Folder);
            },
            Timeout
        );
        return pair!;
    }

    private Node Named(JsonElement name) => Nodes.Nodes.Single(node => node.Name == name.GetString());

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private string AcknowledgementFile(string database) => Nodes[0].PathOf($"{database}.told");

    /// <summary>Returns the acknowledged writes with their times.</summary>
    private List<(long AtMs, long Number)> AcknowledgedWrites(string database) =>
        !File.Exists(AcknowledgementFile(database))
            ? []
            :
            [
                .. File.ReadAllLines(AcknowledgementFile(database))
                    .Select(line => line.Split(' '))
                    .Where(fields => fields.Length == 2)
                    .Select(fields =>
                        (long.Parse(fields[0], CultureInfo.InvariantCulture), long.Parse(fields[1], CultureInfo.InvariantCulture))
                    ),
            ];

    /// <param name="WasPaused">
    /// Whether the database was paused for the whole snapshot. If not, the copy may lack writes that were not flushed to disk.
    /// </param>
    private sealed record CompleteCopy(string Tree, long MomentMs, bool WasPaused);

    /// <param name="Home">The node that has the data.</param>
    /// <param name="Standby">The node that has the standby.</param>
    private sealed record Pair(string Database, Node Home, Node Standby)
    {
        public string Folder => Path.Combine(Standby.DataDir, "homes", Database, "0.standby");
    }
}
