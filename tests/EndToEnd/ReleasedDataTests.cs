using System.Diagnostics;
using System.Net;
using System.Text.Json;
using EndToEnd.Harness;
using Pryvd.Commands;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>
/// M13: data that a released version wrote opens intact. Each archive in released/ contains three nodes (one of them was killed),
/// the CLI's listing of their variables and events, and a snapshot with its key.
/// </summary>
public sealed class ReleasedDataTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int ReleasedPort = 7411;

    public static TheoryData<string> Releases =>
        [.. Directory.GetFiles(Released, "*.tar.gz").Select(file => Path.GetFileName(file)!)];

    private static string Released => Path.Combine(AppContext.BaseDirectory, "released");

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task M13_the_data_of_a_released_version_opens_intact(string release)
    {
        var folder = Own(new Unpacked(Path.Combine(Released, release)));
        foreach (var number in (int[])[1, 2, 3])
        {
            var node = Nodes.Add(
                habitat: new Habitat { Listen = new IPEndPoint(IPAddress.Parse($"127.0.30.{number}"), ReleasedPort) }
            );
            Directory.Move(folder.In(node.Name), node.DataDir);
        }

        // The raise of the cluster's version takes several log entries. All daemons are killed after each progress towards it.
        var before = -1L;
        for (var status = new Pryv.V1.StatusReply(); status.ClusterVersion < CommandVersions.Floor; before = status.AppliedIndex)
        {
            await StartAllAsync();
            await Until.Holds("another entry is applied", async () =>
                (status = await Nodes[0].StatusAsync()).AppliedIndex > before
            );
            Nodes.Nodes.ToList().ForEach(node => node.Kill());
        }

        await StartAllAsync();
        await Nodes.VotersAsync(3);
        foreach (var node in Nodes.Nodes)
        {
            Assert.Equal(Variables(folder.Json("var.json")), Variables((await node.CliJson("var", "list")).Ok().Json));
        }

        Assert.Equal(
            "correct-horse",
            (await Nodes[2].Cli("var", "get", "db.password", "--scope", "component/keeper", "--reveal")).Ok().Out.Trim()
        );
        Assert.Equal(3, (await Nodes[1].CliJson("var", "history", "workers")).Ok().Json.GetProperty("versions").GetArrayLength());
        var events = (await Nodes[0].CliJson("event", "list", "--limit", "1000"))
            .Ok()
            .Json.GetProperty("events")
            .EnumerateArray()
            .Select(item => item.GetProperty("position").GetString());
        Assert.Subset(
            events.ToHashSet(),
            folder
                .Json("event.json")
                .GetProperty("events")
                .EnumerateArray()
                .Select(item => item.GetProperty("position").GetString())
                .ToHashSet()
        );
        await Until.Holds("the components run again where their data is", async () =>
            (await Nodes[0].CliJson("component", "list"))
                .Ok()
                .Json.GetProperty("components")
                .EnumerateArray()
                .SelectMany(item => item.GetProperty("instances").EnumerateArray())
                .All(IsHealthy)
            && Starts().All(lines => lines > 1)
            && Starts().Count() == 2
        );
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task M13_the_snapshot_of_a_released_version_can_be_restored(string release)
    {
        var folder = Own(new Unpacked(Path.Combine(Released, release)));
        var node = Nodes.Add("n1");
        (
            await PryvdProgram.RunAsync([
                "snapshot",
                "restore",
                folder.In("released.snapshot"),
                "--data-dir",
                node.DataDir,
                "--recovery-key",
                folder.In("recovery.key"),
                "--name",
                "n1",
                "--advertise",
                node.Listen.ToString(),
                "--yes",
            ])
        ).Ok();

        await node.StartAsync();

        await Until.Holds("it leads", async () => (await node.StatusAsync()).Quorum);
        await Until.Holds("the dead nodes do not hold the version down", async () =>
            (await node.StatusAsync()).ClusterVersion >= CommandVersions.Floor
        );
        Assert.Equal(Variables(folder.Json("var.json")), Variables((await node.CliJson("var", "list")).Ok().Json));
    }

    private Task StartAllAsync() =>
        Task.WhenAll(
            Nodes.Nodes.Select(
                (node, i) => node.StartAsync("--datacenter", $"dc{(i + 2) / 2}", "--group", "eu", "--tag", "disk=ssd")
            )
        );

    private static bool IsHealthy(JsonElement instance) => instance.GetProperty("state").GetString() == "healthy";

    /// <summary>
    /// Returns the start count of each instance of the component "keeper", which appends a line to a file in its home at every
    /// start.
    /// </summary>
    private IEnumerable<int> Starts() =>
        Nodes
            .Nodes.Select(node => Path.Combine(node.DataDir, "homes", "keeper"))
            .Where(Directory.Exists)
            .SelectMany(home => Directory.GetFiles(home, "starts", SearchOption.AllDirectories))
            .Select(file => File.ReadLines(file).Count());

    private static IEnumerable<string> Variables(JsonElement list) =>
        list.GetProperty("vars")
            .EnumerateArray()
            .Select(item =>
                $"{item.GetProperty("scope")} {item.GetProperty("key")} = {item.GetProperty("value")}, version {item.GetProperty("version")}"
            )
            .Order(StringComparer.Ordinal);

    private sealed class Unpacked : IDisposable
    {
        private readonly string _path = Directory.CreateTempSubdirectory("pryvd-released-").FullName;

        public Unpacked(string archive)
        {
            using var tar = Process.Start("tar", ["-C", _path, "-xzf", archive]);
            tar.WaitForExit();
            Assert.Equal(0, tar.ExitCode);
        }

        public string In(string name) => Path.Combine(_path, name);

        public JsonElement Json(string name) => JsonDocument.Parse(File.ReadAllText(In(name))).RootElement;

        public void Dispose() => Directory.Delete(_path, recursive: true);
    }
}
