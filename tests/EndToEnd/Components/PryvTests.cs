using System.Diagnostics;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// The Pryv.io example with the real product on three machines. After each step, the tests check that every acknowledged event is
/// still there.
/// </summary>
[Trait("Category", "Pryv")]
[Trait("Length", "Long")]
public sealed class PryvTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Machines = 3;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    /// <summary>Maximum time for which a user cannot write during a move, regardless of the number of events.</summary>
    private static readonly TimeSpan MaxWriteGap = TimeSpan.FromSeconds(5);

    private PryvSite _site = null!;

    [PryvFact]
    public async Task Pryv_io_is_installed_by_one_apply_and_grows_while_its_users_write()
    {
        await FormAsync();
        var started = Stopwatch.GetTimestamp();
        await _site.InstallAsync(cores: 2);
        var home = _site.Register("annie");
        Measured($"from a bare cluster to the first registered user, on {home}", Stopwatch.GetElapsedTime(started));
        Output.WriteLine(_site.Register("benno"));

        await WhileWritingAsync("a core was added", () => _site.ApplyAsync(cores: 3));
        await WhileWritingAsync("a changed configuration reached all cores", async () =>
        {
            await _site.ApplyAsync(cores: 3, text => text.Replace("serial: \"1\"", "serial: \"2\"", StringComparison.Ordinal));
            await _site.WaitForServiceInfoAsync(cores: 3, "\"serial\":\"2\"");
        });
    }

    [PryvFact]
    public async Task A_user_with_ten_thousand_events_moves_while_writing_and_an_erased_user_stays_erased_when_a_lost_core_is_restored()
    {
        await FormAsync();
        await _site.InstallAsync(cores: 3);
        Output.WriteLine(string.Join(", ", new[] { "annie", "benno", "celia" }.Select(_site.Register)));
        _site.Fill("annie", 10_000);
        _site.Fill("celia", 10);
        await Until.Holds(
            "the cluster knows where all live",
            async () => (await HomeOfAsync("annie")).Length > 0 && (await HomeOfAsync("celia")).Length > 0,
            Timeout
        );

        // The first machine must survive, because it runs the stand-in for the platform database.
        var home = await HomeOfAsync("annie");
        var target = (await NodesOfCoresAsync()).First(core => core.Key != home && core.Value != Nodes[0].Name).Key;
        var gap = await WhileWritingAsync("annie had moved with 10,000 events", async () =>
        {
            await _site.RunAsync("user", "move", "annie", "--to", target);
            await Until.Holds("annie lives in the other core", async () => await HomeOfAsync("annie") == target, Timeout);
        });
        Assert.True(gap < MaxWriteGap, $"annie could not write for {gap}");

        await _site.RunAsync("user", "move", "celia", "--to", target);
        var token = _site.Token("celia");
        Assert.Contains("celia 10 events", _site.Read("celia", token, Machines), StringComparison.Ordinal);
        (await Nodes[0].Cli("backup", "setup", Directory.CreateDirectory(Nodes[0].PathOf("backups")).FullName)).Ok();
        await _site.RunAsync("backup", "create");
        await _site.DeleteAccountAsync("celia");
        await _site.RunAsync("user", "erase", "celia", "--yes");
        AssertReadsNothing("celia", token);
        await LoseAMachineAsync(target);
        AssertReadsNothing("celia", token);
        Output.WriteLine(_site.Check("annie"));
        Output.WriteLine(_site.Check("benno"));
    }

    [PryvFact]
    public async Task A_stream_is_replicated_as_a_part_and_a_complete_replica_takes_over()
    {
        await FormAsync();
        await _site.InstallAsync(cores: 2);
        _site.Register("annie");
        _site.Fill("annie", 10);
        _site.Client("streams", "annie");
        await Until.Holds("the cluster knows annie", async () => (await HomeOfAsync("annie")).Length > 0, Timeout);

        // The first machine must survive, because it runs the stand-in for the platform database.
        var cores = await NodesOfCoresAsync();
        var source = cores.First(core => core.Value != Nodes[0].Name).Key;
        var target = cores.Keys.Single(core => core != source);
        await _site.RunAsync("user", "move", "annie", "--to", source, "--keep", "0s");
        (await Nodes[0].Cli("user", "replicate", "annie", "--to", target, "--part", "nothing")).Refused(1, "diary");
        await _site.RunAsync("user", "replicate", "annie", "--to", target, "--part", "diary");
        await UntilReplicaHasAsync("diary,sleep|12|1|0");
        Assert.Contains($"{target.Replace('/', '-')} status 421", _site.Read("annie", _site.Token("annie"), cores.Count));

        // The events and the series of this stream do not change when it moves into the part.
        _site.Client("nest", "annie");
        await UntilReplicaHasAsync("diary,money,sleep|14|2|0");

        await _site.RunAsync("user", "replicate", "annie", "--to", target);
        await UntilReplicaHasAsync("diary,money,sleep|14|2|1");
        NodeProcesses.KillAll(Nodes.Nodes.Single(node => node.Name == cores[source]));
        await Until.Holds(
            "the replica takes over",
            async () => (await Nodes[0].Cli("user", "move", "--from", source, "--accept-loss", "--machine-off")).ExitCode == 0,
            Timeout
        );
        _site.Fill("annie", 10);
        Output.WriteLine(_site.Check("annie"));
        Assert.Equal("2", _site.Client("points", "annie").Trim());

        Task UntilReplicaHasAsync(string expected)
        {
            const string query = """
                select (select string_agg(id, ',' order by id) from streams), (select count(*) from events),
                    (select count(*) from series_data), (select count(*) from passwords)
                """;
            var home = Path.Combine(Nodes.Nodes.Single(node => node.Name == cores[target]).DataDir, "homes", target, "core");
            return Until.Holds(
                $"the replica has these streams, events, points and passwords: {expected}",
                () =>
                {
                    var found = Shell.TryRun("psql", "-XAt", "-h", home, "-U", "postgres", "-d", "pryv", "-c", query).Text.Trim();
                    Output.WriteLine(found);
                    return Task.FromResult(found == expected);
                },
                Timeout,
                TimeSpan.FromSeconds(2)
            );
        }
    }

    /// <summary>
    /// Permanently loses a machine that has users. Nothing was written since the backup, so the backup has all events.
    /// </summary>
    private async Task LoseAMachineAsync(string core)
    {
        var node = (await NodesOfCoresAsync())[core];
        var lost = Nodes.Nodes.Single(item => item.Name == node);
        var started = Stopwatch.GetTimestamp();
        NodeProcesses.KillAll(lost);
        (await Nodes[0].Cli("node", "decommission", lost.Name, "--yes")).Ok();
        await _site.RunAsync("backup", "restore", "--lost", "--yes");
        Measured(
            $"from the loss of a machine until {core} was back from its backup on another",
            Stopwatch.GetElapsedTime(started)
        );
    }

    private void AssertReadsNothing(string user, string token)
    {
        var answers = _site.Read(user, token, Machines);
        Output.WriteLine(answers);
        Assert.DoesNotContain("events", answers, StringComparison.Ordinal);
    }

    private async Task<Dictionary<string, string>> NodesOfCoresAsync() =>
        (await Nodes[0].CliJson("component", "show", "core"))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")
            .EnumerateArray()
            .ToDictionary(item => item.GetProperty("id").GetString()!, item => item.GetProperty("node").GetString()!);

    private async Task<string> HomeOfAsync(string user) =>
        (await Nodes.Running.First().CliJson("user", "show", user)) is { ExitCode: 0 } shown
            ? shown.Json.GetProperty("homes")[0].GetProperty("instance").GetString()!
            : "";

    private async Task FormAsync()
    {
        var network = Own(new LabNetwork(Machines + 1));
        _site = new PryvSite(Nodes, network, Machines);
        await PryvSite.FormAsync(Nodes, network, Machines);
    }

    /// <summary>Runs an action while two users write, and then checks their events.</summary>
    /// <returns>The longest time for which one of the users could not write.</returns>
    private async Task<TimeSpan> WhileWritingAsync(string what, Func<Task> act)
    {
        string[] users = ["annie", "benno"];
        var writers = users.Select(_site.Write).ToList();
        var (since, started) = (DateTimeOffset.UtcNow, Stopwatch.GetTimestamp());
        try
        {
            await act();
            Measured($"until {what}", Stopwatch.GetElapsedTime(started));
        }
        finally
        {
            writers.ForEach(writer => writer.Kill());
        }

        foreach (var user in users)
        {
            Measured($"the longest pause of {user} until {what}", _site.LongestGap(user, since));
            Output.WriteLine(_site.Check(user));
        }

        return users.Max(user => _site.LongestGap(user, since));
    }
}
