using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>Returning to an earlier time on real daemons, from the history on the standby node and from backups.</summary>
public sealed class HistoryTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Db = """
        component: db
        command: [sleep, "100000"]
        standby: 1s
        update: { healthy_for: 0s }
        hooks:
          delete: [sh, -c, 'rm -f "$PRYVD_DATA/user-$PRYVD_USER"']

        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [LabFact("mkfs.btrfs")]
    public Task A_mistake_is_undone_from_history_on_Btrfs() => UndoMistakeAsync("btrfs");

    [LabFact("mkfs.xfs")]
    [Trait("Length", "Long")]
    public Task A_mistake_is_undone_from_history_on_XFS() => UndoMistakeAsync("xfs");

    /// <summary>Also checks that an erased user does not come back, and that history gives way on a full disk.</summary>
    private async Task UndoMistakeAsync(string fileSystem)
    {
        var disk = Own(new LabDisk(2_048, fileSystem: fileSystem));
        await Nodes.FormAsync([
            .. "abc".Select(name => new Habitat { Disk = Directory.CreateDirectory($"{disk.Mount}/{name}").FullName }),
        ]);
        (await Nodes[0].CliWithInput(Db, "component", "apply", "-", "--yes")).Ok();
        (await Nodes[0].Cli("user", "add", "ana")).Ok();
        var home = await HomeAsync("db");
        await File.WriteAllTextAsync($"{home}/user-ana", "personal");
        await File.WriteAllTextAsync($"{home}/table", "rows");
        await HistoryAsync("has the table", folder =>
            File.Exists($"{folder}/table") && File.ReadAllText($"{folder}/table") == "rows" && IsDatedInThePast(folder)
        );

        // A standby sync is probably under way, and may include the write that follows.
        var before = Now();
        await File.WriteAllTextAsync($"{home}/table", "dropped");
        await HistoryAsync("has the mistake", folder =>
            File.Exists($"{folder}/table") && File.ReadAllText($"{folder}/table") == "dropped"
        );
        Assert.Contains(
            "the history of db/0",
            (await Nodes[0].Cli("user", "erase", "ana", "--yes")).Ok().Out,
            StringComparison.Ordinal
        );
        Output.WriteLine((await Nodes[0].Cli("data", "list")).Ok().Out);

        (await Nodes[0].Cli("component", "clone", "db", "earlier", "--at", before)).Ok();
        await AssertRestoredAsync("earlier");
        (await Nodes[0].Cli("component", "restore", "db", "--at", "2 days ago", "--yes")).Refused(4, "The oldest copy is from");
        (await Nodes[0].Cli("component", "restore", "db", "--at", before)).Refused(2, "--yes");
        var restore = (await Nodes[0].Cli("component", "restore", "db", "--at", before, "--yes")).Ok();
        Output.WriteLine($"{restore}");
        await AssertRestoredAsync("db");

        var undo = Regex.Match(restore.Error, "pryvd restore --from ([0-9a-f]+)").Groups[1].Value;
        (await Nodes[0].Cli("data", "restore", undo, "--yes")).Ok();
        Assert.Equal("dropped", await File.ReadAllTextAsync($"{home}/table"));

        disk.LeaveMegabytes(400);
        await Until.Holds("history has given way", async () => (await ListAsync("db", "history")).Count == 0, Timeout);
        Assert.True(Assert.Single(await ListAsync("db", "standby")).GetProperty("complete").GetBoolean());
    }

    [LabFact("restic")]
    public async Task Without_history_a_backup_is_restored_and_cloned()
    {
        await Nodes.FormOneAsync();

        // A busy machine must not make the backup exceed the pause limit.
        (await Nodes[0].Cli("var", "set", "pryvd.hold_ms=20000")).Ok();
        (await Nodes[0].Cli("backup", "setup", Directory.CreateDirectory(Nodes[0].PathOf("backups")).FullName)).Ok();
        (
            await Nodes[0].CliWithInput(Db.Replace("1s", "none", StringComparison.Ordinal), "component", "apply", "-", "--yes")
        ).Ok();
        var home = await HomeAsync("db");
        await File.WriteAllTextAsync($"{home}/table", "rows");
        (await Nodes[0].Cli("backup", "create", "db/0")).Ok();
        var before = Now();
        await File.WriteAllTextAsync($"{home}/table", "dropped");

        (await Nodes[0].Cli("component", "clone", "db", "earlier", "--at", before)).Ok();
        var restore = (await Nodes[0].Cli("component", "restore", "db/0", "--at", before, "--yes")).Ok();

        Assert.Contains("the backup of db/0", restore.Error, StringComparison.Ordinal);
        await AssertRestoredAsync("earlier");
        await AssertRestoredAsync("db");
    }

    private static string Now() => DateTime.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>The name of a snapshot ends with the latest time at which its data can have been read.</summary>
    private static bool IsDatedInThePast(string folder) =>
        long.Parse(folder.Split('-')[^1], CultureInfo.InvariantCulture) < DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private async Task AssertRestoredAsync(string component)
    {
        var home = await HomeAsync(component);
        Assert.Equal("rows", await File.ReadAllTextAsync($"{home}/table"));
        Assert.False(File.Exists($"{home}/user-ana"));
    }

    private Task<TimeSpan> HistoryAsync(string what, Func<string, bool> holds) =>
        Until.Holds($"the history {what}", async () => (await ListAsync("db", "history")).Select(FolderOf).Any(holds), Timeout);

    private async Task<string> HomeAsync(string component) => FolderOf(Assert.Single(await ListAsync(component, "home")));

    private string FolderOf(JsonElement copy) =>
        $"{Nodes.Nodes.Single(node => node.Name == copy.GetProperty("node").GetString()).DataDir}/{copy.GetProperty("folder")}";

    private async Task<List<JsonElement>> ListAsync(string component, string role) =>
        [
            .. (await Nodes[0].CliJson("data", "list", component))
                .Ok()
                .Json.GetProperty("copies")
                .EnumerateArray()
                .Where(copy => copy.GetProperty("role").GetString() == role),
        ];
}
