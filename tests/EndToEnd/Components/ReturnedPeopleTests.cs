using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// S9: however data is brought back, current users keep their data and users removed in the meantime do not reappear. A user's
/// file contains 1 for the first owner of the name and 2 for the second.
/// </summary>
public sealed class ReturnedPeopleTests(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>A component that fails to start if its data contains the file <c>bad</c>.</summary>
    private const string StatefulYaml = """
        component: keeper
        command: [sh, -c, 'test ! -e "$PRYVD_DATA/bad" && exec sleep 100000']
        hooks:
          delete: [sh, -c, 'rm -f "$PRYVD_DATA/user-$PRYVD_USER"']

        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private int _last;

    [Fact]
    [Trait("requirement", "S9")]
    public async Task S9_an_adopted_folder_keeps_current_users_and_drops_users_removed_in_the_meantime()
    {
        await Nodes.FormOneAsync();
        await ApplyAsync(StatefulYaml);
        await AddUsersAsync();
        await MoveHomeAwayAsync();
        await EraseAndReplaceUsersAsync();
        (await AdoptAsync()).Ok();
        await AssertUsersAsync("ana 1", "cleo 2");

        // Without the marker, only the operator knows the age of the data.
        await MoveHomeAwayAsync();
        File.Delete(Nodes[0].PathOf("away/.pryvd-home"));
        (await AdoptAsync()).Refused(5, "its data of cleo, dora may belong to a previous owner of the name", "--as-of");
        (await AdoptAsync("--as-of", "1s")).Ok();
        await AssertUsersAsync("ana 1", "cleo 2");

        await MoveHomeAwayAsync();
        (await AdoptAsync("--as-of", "1d")).Ok();
        await AssertUsersAsync("ana 1");
    }

    [LabFact("restic")]
    [Trait("requirement", "S9")]
    public async Task S9_data_from_a_move_backup_or_standby_keeps_current_users_and_drops_users_removed_in_the_meantime()
    {
        await Nodes.FormThreeAsync();
        (await Nodes[0].Cli("var", "set", "pryvd.dead_timeout_ms=2000", "pryvd.standby.after=2s")).Ok();
        (await Nodes[0].Cli("backup", "setup", Directory.CreateDirectory(Nodes[0].PathOf("backups")).FullName)).Ok();
        await ApplyAsync($"{StatefulYaml}home: standby\nstandby: 2s\n");
        await AddUsersAsync();
        var previous = Path.GetDirectoryName(Assert.Single(await HomesAsync()))!;
        (await Nodes[0].Cli("component", "move", "keeper/0", "--timeout", "40s")).Ok();
        await AssertUsersAsync("ana 1", "ben 1", "cleo 2", "dora 1");

        (await Nodes[0].Cli("backup", "create", "keeper/0")).Ok();
        var good = DateTimeOffset.UtcNow;
        await WriteAsync("bad", "");
        (await Nodes[0].Cli("backup", "create", "keeper/0")).Ok();
        var bad = DateTimeOffset.UtcNow;
        File.Delete(Path.Combine(Assert.Single(await HomesAsync()), "bad"));
        await EraseAndReplaceUsersAsync();

        // The old home from the move is still there. Restored data can be older than that home.
        Assert.Single(Directory.GetDirectories(previous, "0.moved-*"));

        // The instance fails to start with the second backup, so the restore is rolled back.
        (await Nodes[0].Cli("backup", "restore", "keeper/0", "--at", $"{bad:O}", "--yes", "--timeout", "40s")).Refused(
            1,
            "has its previous data again"
        );
        await AssertUsersAsync("ana 1", "cleo 2", "dora 2");
        (await Nodes[0].Cli("backup", "restore", "keeper/0", "--at", $"{good:O}", "--yes", "--timeout", "40s")).Ok();
        await AssertUsersAsync("ana 1", "cleo 2");

        await WriteAsync("user-dora", "2");
        var written = DateTimeOffset.UtcNow;
        await Until.Holds(
            "its standby has all that",
            async () =>
                (await InstanceAsync()).GetProperty("standby") is { ValueKind: JsonValueKind.Object } standby
                && standby.GetProperty("moment").GetString() is { } snapshotTime
                && DateTimeOffset.Parse(snapshotTime, System.Globalization.CultureInfo.InvariantCulture) > written,
            Timeout
        );
        var home = await NodeAsync();
        NodeProcesses.KillAll(home);
        await Until.Holds("it runs elsewhere", async () => await NodeAsync() != home, Timeout);
        await AssertUsersAsync("ana 1", "cleo 2", "dora 2");
    }

    /// <summary>The test writes to all copies itself, in place of a database's replication.</summary>
    [Fact]
    [Trait("requirement", "S9")]
    public async Task S9_a_follower_that_becomes_the_primary_keeps_current_users()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync($"{StatefulYaml}  position: [echo, '1']\nreplicas: 2\n");
        await AddUsersAsync();

        // The data cannot be deleted while the instance is stopped, so it is deleted at the next start.
        (await Nodes[0].Cli("component", "stop", "keeper")).Ok();
        await WaitForStateAsync("stopped");
        (await Nodes[0].Cli("user", "remove", "dora")).Ok();
        (await Nodes[0].Cli("component", "start", "keeper")).Ok();
        await WaitForStateAsync("healthy");
        (await Nodes[0].Cli("user", "add", "dora", "--to", "keeper/0")).Ok();
        await WriteAsync("user-dora", "2");
        await WaitForMarkerUpdateAsync();

        var primary = (await InstanceAsync()).GetProperty("id").GetString();
        (await Nodes[0].Cli("component", "switchover", "keeper/0", "--timeout", "40s")).Ok();
        await WaitForStateAsync("healthy");
        Assert.NotEqual(primary, (await InstanceAsync()).GetProperty("id").GetString());

        // Wait for another check, which would delete any user who is mistaken for a previous owner of the name.
        await WaitForMarkerUpdateAsync();
        await AssertUsersAsync("ana 1", "ben 1", "cleo 2", "dora 2");
    }

    /// <summary>Adds four users with data. The name cleo already belongs to its second owner.</summary>
    private async Task AddUsersAsync()
    {
        (await Nodes[0].Cli("user", "add", "ana", "ben", "cleo", "dora", "--to", "keeper/0")).Ok();
        (await Nodes[0].Cli("user", "remove", "cleo")).Ok();
        (await Nodes[0].Cli("user", "add", "cleo", "--to", "keeper/0")).Ok();
        foreach (var (name, person) in new[] { ("ana", "1"), ("ben", "1"), ("cleo", "2"), ("dora", "1") })
        {
            await WriteAsync($"user-{name}", person);
        }

        await WaitForMarkerUpdateAsync();
    }

    /// <summary>Erases one user, and gives another user's name to a new owner.</summary>
    private async Task EraseAndReplaceUsersAsync()
    {
        (await Nodes[0].Cli("user", "erase", "ben", "--yes", "--timeout", "40s")).Ok();
        (await Nodes[0].Cli("user", "remove", "dora")).Ok();
        (await Nodes[0].Cli("user", "add", "dora", "--to", "keeper/0")).Ok();
        if ((await HomesAsync()).Any(Directory.Exists))
        {
            await WriteAsync("user-dora", "2");
            await WaitForMarkerUpdateAsync();
        }
    }

    /// <summary>Waits until each home's marker records that the data under the current users' names belongs to them.</summary>
    private async Task WaitForMarkerUpdateAsync()
    {
        var homes = await HomesAsync();
        var before = homes.ToDictionary(home => home, UserPositionIn);
        (await Nodes[0].Cli("user", "add", $"other{++_last}", "--to", "keeper/0")).Ok();
        await Until.Holds(
            "the data says who has come",
            () => Task.FromResult(homes.All(home => string.CompareOrdinal(UserPositionIn(home), before[home]) > 0)),
            Timeout
        );
    }

    private static string UserPositionIn(string home) =>
        JsonDocument.Parse(File.ReadAllText(Path.Combine(home, ".pryvd-home"))).RootElement.GetProperty("Given").GetString()!;

    private async Task WriteAsync(string name, string text)
    {
        foreach (var home in await HomesAsync())
        {
            await File.WriteAllTextAsync(Path.Combine(home, name), text);
        }
    }

    /// <summary>Waits until the instance is healthy, and asserts which users' data it has.</summary>
    private async Task AssertUsersAsync(params string[] users)
    {
        await WaitForStateAsync("healthy");
        Assert.All(await HomesAsync(), home =>
            Assert.Equal(
                users,
                Directory
                    .GetFiles(home, "user-*")
                    .Select(path => $"{Path.GetFileName(path)["user-".Length..]} {File.ReadAllText(path)}")
                    .Order(StringComparer.Ordinal)
            )
        );
    }

    private async Task ApplyAsync(string text)
    {
        var file = Nodes[0].PathOf("keeper.yaml");
        await File.WriteAllTextAsync(file, text);
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok();
    }

    private async Task MoveHomeAwayAsync()
    {
        (await Nodes[0].Cli("component", "stop", "keeper")).Ok();
        await WaitForStateAsync("stopped");
        Directory.Move(Assert.Single(await HomesAsync()), Nodes[0].PathOf("away"));
        (await Nodes[0].Cli("component", "start", "keeper")).Ok();
        await WaitForStateAsync("data_lost");
    }

    private Task<CommandResult> AdoptAsync(params string[] more) =>
        Nodes[0].Cli(["component", "adopt", "keeper/0", "--from", Nodes[0].PathOf("away"), .. more]);

    private async Task<Node> NodeAsync()
    {
        var name = (await InstanceAsync()).GetProperty("node").GetString();
        return Nodes.Nodes.Single(node => node.Name == name);
    }

    private async Task<IReadOnlyList<string>> HomesAsync() =>
        [
            .. (await InstancesAsync()).Select(instance =>
                Path.Combine(
                    Nodes.Nodes.Single(node => node.Name == instance.GetProperty("node").GetString()).DataDir,
                    "homes",
                    instance.GetProperty("id").GetString()!
                )
            ),
        ];

    /// <summary>Returns the copy that accepts writes.</summary>
    private async Task<JsonElement> InstanceAsync() =>
        (await InstancesAsync()).First(instance => instance.GetProperty("role").GetString() != "follower");

    private async Task<IReadOnlyList<JsonElement>> InstancesAsync() =>
        [
            .. (await Nodes.Running.First().CliJson("component", "show", "keeper"))
                .Ok()
                .Json.GetProperty("component")
                .GetProperty("instances")
                .EnumerateArray(),
        ];

    private Task WaitForStateAsync(string state) =>
        Until.Holds(
            $"it is {state}",
            async () => (await InstancesAsync()).All(instance => instance.GetProperty("state").GetString() == state),
            Timeout
        );
}
