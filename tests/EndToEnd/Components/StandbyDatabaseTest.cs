using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using EndToEnd.Harness;
using Pryvd.Tests.House;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>Base class for tests that run a database under continuous writes and open its standby copy.</summary>
public abstract class StandbyDatabaseTest(ITestOutputHelper output) : ClusterTest(output)
{
    protected static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private const string Python = "/usr/bin/python3";

    private static readonly string Script = Path.Combine(Repository.Root, "tests/EndToEnd/Components/writing_programs.py");

    protected async Task ApplyAsync(string database, string home)
    {
        var file = Nodes[0].PathOf($"{database}.yaml");
        await File.WriteAllTextAsync(
            file,
            $"""
            component: {database}
            command: [{Python}, {Script}, write, sqlite-wal, ., {AcknowledgementFile(database)}]
            home: {home}
            standby: 1s
            stop: {"{ grace: 100ms }"}
            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
    }

    protected static async Task RequireNewerAsync(Pair pair, long after) =>
        await Until.Holds(
            $"a round of {pair.Database} is complete",
            () => Task.FromResult(ReadCompleteCopy(pair.Folder)?.MomentMs > after),
            Timeout
        );

    protected async Task<CompleteCopy> RequireConsistentAsync(Pair pair)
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

    protected async Task<Pair> PairAsync(string database)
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

    protected static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private string AcknowledgementFile(string database) => Nodes[0].PathOf($"{database}.told");

    /// <summary>Returns the acknowledged writes with their times.</summary>
    protected List<(long AtMs, long Number)> AcknowledgedWrites(string database) =>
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
    protected sealed record CompleteCopy(string Tree, long MomentMs, bool WasPaused);

    /// <param name="Home">The node that has the data.</param>
    /// <param name="Standby">The node that has the standby.</param>
    protected sealed record Pair(string Database, Node Home, Node Standby)
    {
        public string Folder => Path.Combine(Standby.DataDir, "homes", Database, "0.standby");
    }
}
