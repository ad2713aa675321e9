using System.Globalization;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S8: the machine of a continuously writing component is lost permanently.</summary>
public sealed class StandbyTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Instance = "numbers/0";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>The standby sync interval, and also how long a node must be unresponsive before a failover.</summary>
    private static readonly TimeSpan Each = TimeSpan.FromSeconds(2);

    private string Acknowledged => Nodes[0].PathOf("acknowledged");

    [LabFact("rsync")]
    [Trait("requirement", "S8")]
    public async Task S8_what_a_burnt_machine_had_goes_on_elsewhere_by_itself_without_the_last_seconds()
    {
        await BeginAsync("home: standby");
        var home = await HomeAsync();
        var burnt = Now;
        NodeProcesses.KillAll(home);
        await Until.Holds($"{Instance} writes elsewhere", () => Task.FromResult(Read().Any(line => line.Node != home.Name && line.AtMs > burnt)), Patience);
        RequireLittleLost(home, burnt);

        // When the machine returns, its old data is set aside and the instance does not start there.
        await home.StartAsync();
        await RequirePutAsideAsync(home);
    }

    [LabFact("rsync")]
    [Trait("requirement", "S8")]
    public async Task S8_what_waits_for_its_home_goes_on_with_its_standby_when_a_person_says_so()
    {
        await BeginAsync("home: wait");

        // The instance moves to its standby node, which already has most of its data, and gets a new standby.
        var keeper = (await InstanceAsync()).GetProperty("standby").GetProperty("node").GetString();
        (await Nodes[0].Cli("component", "move", Instance, "--timeout", "50s")).Ok();
        var home = await HomeAsync();
        Assert.Equal(keeper, home.Name);
        await Until.Holds("there is a standby again", async () => (await MomentAsync()).Length > 0, Patience);
        var other = Nodes.Nodes.First(node => node != home);

        // Failover is rejected while the home node still answers.
        var refused = await other.Cli("component", "failover", Instance, "--yes", "--timeout", "30s");
        Assert.True(refused.ExitCode != 0 && refused.Error.Contains("component move", StringComparison.Ordinal), $"{refused}");

        var burnt = Now;
        NodeProcesses.KillAll(home);
        await Until.Holds("the node is dead", async () => (await other.TryStatusAsync())?.Members.FirstOrDefault(member => member.Name == home.Name)?.State == "dead", Patience);

        // Without a lease, only an operator can know that the machine is off and not just partitioned.
        var doubted = await other.Cli("component", "failover", Instance, "--yes", "--timeout", "30s");
        Assert.True(doubted.ExitCode != 0 && doubted.Error.Contains("--machine-off", StringComparison.Ordinal), $"{doubted}");
        var said = (await other.Cli("component", "failover", Instance, "--yes", "--machine-off", "--timeout", "50s")).Ok();
        Assert.Contains("with its data of 20", said.Out, StringComparison.Ordinal);
        await Until.Holds($"{Instance} writes elsewhere", () => Task.FromResult(Read().Any(line => line.Node != home.Name && line.AtMs > burnt)), Patience);
        RequireLittleLost(home, burnt);
        await home.StartAsync();
        await RequirePutAsideAsync(home);
    }

    /// <summary>The new version corrupts the data and fails. The previous version could not read the corrupted data.</summary>
    [LabFact("rsync")]
    [Trait("Length", "Long")]
    [Trait("requirement", "S8")]
    public async Task S8_the_version_before_comes_back_with_the_data_from_before_the_update()
    {
        await BeginAsync("update: { rollback: data, healthy_for: 1s, deadline: 20s }");
        var (file, began) = (Nodes[0].PathOf("numbers.yaml"), Now);
        var (former, count) = (await File.ReadAllTextAsync(file), $"/usr/bin/python3, {Shell.Script("count.py")}, {Acknowledged}");
        await File.WriteAllTextAsync(file, former.Replace(count, "/bin/sh, -c, 'echo broken >$PRYVD_DATA/numbers; exit 1'", StringComparison.Ordinal));
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--detach")).Ok();
        await Until.Holds("the new version has broken the data", async () => (await InstanceAsync()).GetProperty("spec_version").GetInt64() > 1, Patience);
        var (before, broken) = (Read().Last(line => line.AtMs < began).Number, Now);
        await Until.Holds("the former version writes again", () => Task.FromResult(Read().Any(line => line.AtMs > broken + 1_000)), Patience);
        Assert.True(Read().First(line => line.AtMs > broken + 1_000).Number > before, "it went on without its data");

        // The next version is healthy, and only an operator can see that its numbers are wrong.
        const long wrong = 5_000_000;
        await File.WriteAllTextAsync(file, former.Replace(count, $"/bin/sh, -c, 'echo {wrong} >$PRYVD_DATA/numbers; exec {count.Replace(",", "", StringComparison.Ordinal)}'", StringComparison.Ordinal));
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        Assert.True(Read().Last().Number > wrong);
        (await Nodes[0].Cli("component", "rollback", "numbers", "--data", "--yes", "--timeout", "60s")).Ok();
        await Until.Holds("the former numbers are there again", () => Task.FromResult(Read().Last().Number < wrong), Patience);
        Output.WriteLine((await Nodes[0].Cli("job", "list")).Ok().Out);
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Returns once a complete standby copy exists and has been refreshed while the component was writing.</summary>
    private async Task BeginAsync(string policy)
    {
        await Nodes.FormThreeAsync();
        (await Nodes[0].Cli("var", "set", "pryvd.dead_timeout_ms=2000", $"pryvd.standby.after={Each.TotalSeconds}s")).Ok();
        var file = Nodes[0].PathOf("numbers.yaml");
        await File.WriteAllTextAsync(file, $$"""
            component: numbers
            command: [/usr/bin/python3, {{Shell.Script("count.py")}}, {{Acknowledged}}]
            standby: {{Each.TotalSeconds}}s
            {{policy}}

            """);
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok();
        var first = "";
        await Until.Holds("there is a standby", async () => (first = await MomentAsync()).Length > 0, Patience);
        await Until.Holds("a round makes a newer one", async () => await MomentAsync() is { Length: > 0 } next && next != first, Patience);
    }

    /// <summary>
    /// Asserts that everything acknowledged before the last round survived. Numbers after that point are issued a second time.
    /// </summary>
    private void RequireLittleLost(Node home, long burnt)
    {
        var lines = Read();
        var next = lines.First(line => line.Node != home.Name && line.AtMs > burnt);
        var lost = lines.Where(line => line.Node == home.Name && line.Number >= next.Number).ToList();
        var lostMs = lost.Count == 0 ? 0 : burnt - lost.Min(line => line.AtMs);
        Measured($"of {lines.Count(line => line.Node == home.Name)} numbers {lost.Count} were lost, from the last", TimeSpan.FromMilliseconds(lostMs));
        Measured("it served again after", TimeSpan.FromMilliseconds(next.AtMs - burnt));
        Assert.True(next.Number > 1, "it began without data");
        Assert.InRange(lostMs, 0, (2 * Each.TotalMilliseconds) + 3_000);
        Assert.InRange(next.AtMs - burnt, 0, Each.TotalMilliseconds + 30_000);
    }

    private async Task RequirePutAsideAsync(Node home)
    {
        var folder = Path.Combine(home.DataDir, "homes", "numbers");
        await Until.Holds("the former home is put aside", () => Task.FromResult(!Directory.Exists($"{folder}/0") && Directory.GetDirectories(folder, "0.moved-*").Length == 1), Patience);
        Assert.Empty(NodeProcesses.Components(home, Instance));
    }

    private List<(long AtMs, long Number, string Node)> Read() => !File.Exists(Acknowledged) ? [] : [.. File.ReadAllLines(Acknowledged).Select(line => line.Split(' ')).Where(words => words.Length == 3)
        .Select(words => (long.Parse(words[0], CultureInfo.InvariantCulture), long.Parse(words[1], CultureInfo.InvariantCulture), words[2]))];

    private async Task<JsonElement> InstanceAsync() => (await Nodes.Running.First().CliJson("component", "show", Instance)).Ok().Json.GetProperty("component").GetProperty("instances")[0];

    private async Task<Node> HomeAsync() => (await InstanceAsync()).GetProperty("node").GetString() is var name ? Nodes.Nodes.Single(node => node.Name == name) : throw new InvalidOperationException();

    private async Task<string> MomentAsync() =>
        (await InstanceAsync()).GetProperty("standby") is { ValueKind: JsonValueKind.Object } standby && standby.GetProperty("moment").GetString() is { } moment ? moment : "";
}
