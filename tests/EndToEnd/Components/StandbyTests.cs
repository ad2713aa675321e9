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
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>The standby sync interval, and also how long a node must be unresponsive before a failover.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private string Acknowledged => Nodes[0].PathOf("acknowledged");

    [LabFact]
    [Trait("requirement", "S8")]
    public async Task S8_an_instance_of_a_lost_machine_fails_over_automatically_and_loses_only_the_last_seconds()
    {
        await SetUpAsync("home: standby");
        var home = await HomeAsync();
        var killedAt = Now;
        NodeProcesses.KillAll(home);
        await Until.Holds(
            $"{Instance} writes elsewhere",
            () => Task.FromResult(Read().Any(line => line.Node != home.Name && line.AtMs > killedAt)),
            Timeout
        );
        RequireLittleLost(home, killedAt);

        // When the machine returns, its old data is set aside and the instance does not start there.
        await home.StartAsync();
        await RequireOldHomeRetiredAsync(home);
    }

    [LabFact]
    [Trait("requirement", "S8")]
    public async Task S8_an_instance_that_waits_for_its_home_fails_over_when_an_operator_requests_it()
    {
        await SetUpAsync("home: wait");

        // The instance moves to its standby node, which already has most of its data, and gets a new standby.
        var standbyNode = (await InstanceAsync()).GetProperty("standby").GetProperty("node").GetString();
        (await Nodes[0].Cli("component", "move", Instance, "--timeout", "50s")).Ok();
        var home = await HomeAsync();
        Assert.Equal(standbyNode, home.Name);
        await Until.Holds("there is a standby again", async () => (await SnapshotTimeAsync()).Length > 0, Timeout);
        var other = Nodes.Nodes.First(node => node != home);

        // Failover is rejected while the home node still answers.
        var refused = await other.Cli("component", "failover", Instance, "--yes", "--timeout", "30s");
        Assert.True(refused.ExitCode != 0 && refused.Error.Contains("pryvd move", StringComparison.Ordinal), $"{refused}");

        var killedAt = Now;
        NodeProcesses.KillAll(home);
        await Until.Holds(
            "the node is dead",
            async () =>
                (await other.TryStatusAsync())?.Members.FirstOrDefault(member => member.Name == home.Name)?.State == "dead",
            Timeout
        );

        // Without a lease, only an operator can know that the machine is off and not just partitioned.
        var unconfirmed = await other.Cli("component", "failover", Instance, "--yes", "--timeout", "30s");
        Assert.True(
            unconfirmed.ExitCode != 0 && unconfirmed.Error.Contains("--machine-off", StringComparison.Ordinal),
            $"{unconfirmed}"
        );
        var output = (await other.Cli("component", "failover", Instance, "--yes", "--machine-off", "--timeout", "50s")).Ok();
        Assert.Contains("with its data of 20", output.Out, StringComparison.Ordinal);
        await Until.Holds(
            $"{Instance} writes elsewhere",
            () => Task.FromResult(Read().Any(line => line.Node != home.Name && line.AtMs > killedAt)),
            Timeout
        );
        RequireLittleLost(home, killedAt);
        await home.StartAsync();
        await RequireOldHomeRetiredAsync(home);
    }

    /// <summary>The new version corrupts the data and fails. The previous version could not read the corrupted data.</summary>
    [LabFact]
    [Trait("Length", "Long")]
    [Trait("requirement", "S8")]
    public async Task S8_a_rollback_restores_the_data_from_before_the_update()
    {
        await SetUpAsync("update: { rollback: data, healthy_for: 1s, deadline: 20s }");
        var (file, began) = (Nodes[0].PathOf("numbers.yaml"), Now);
        var (previous, count) = (
            await File.ReadAllTextAsync(file),
            $"/usr/bin/python3, {Shell.Script("count.py")}, {Acknowledged}"
        );
        await File.WriteAllTextAsync(
            file,
            previous.Replace(count, "/bin/sh, -c, 'echo broken >$PRYVD_DATA/numbers; exit 1'", StringComparison.Ordinal)
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--detach")).Ok();
        await Until.Holds(
            "the new version has broken the data",
            async () => (await InstanceAsync()).GetProperty("spec_version").GetInt64() > 1,
            Timeout
        );
        var (before, broken) = (Read().Last(line => line.AtMs < began).Number, Now);
        await Until.Holds(
            "the former version writes again",
            () => Task.FromResult(Read().Any(line => line.AtMs > broken + 1_000)),
            Timeout
        );
        Assert.True(Read().First(line => line.AtMs > broken + 1_000).Number > before, "it went on without its data");

        // The next version is healthy, and only an operator can see that its numbers are wrong.
        const long wrong = 5_000_000;
        await File.WriteAllTextAsync(
            file,
            previous.Replace(
                count,
                $"/bin/sh, -c, 'echo {wrong} >$PRYVD_DATA/numbers; exec {count.Replace(",", "", StringComparison.Ordinal)}'",
                StringComparison.Ordinal
            )
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        Assert.True(Read().Last().Number > wrong);
        (await Nodes[0].Cli("component", "rollback", "numbers", "--data", "--yes", "--timeout", "60s")).Ok();
        await Until.Holds("the former numbers are there again", () => Task.FromResult(Read().Last().Number < wrong), Timeout);
        Output.WriteLine((await Nodes[0].Cli("job", "list")).Ok().Out);
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Returns once a complete standby copy exists and has been refreshed while the component was writing.</summary>
    private async Task SetUpAsync(string policy)
    {
        await Nodes.FormThreeAsync();
        (await Nodes[0].Cli("var", "set", "pryvd.dead_timeout_ms=2000", $"pryvd.standby.after={Interval.TotalSeconds}s")).Ok();
        var file = Nodes[0].PathOf("numbers.yaml");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: numbers
            command: [/usr/bin/python3, {{Shell.Script("count.py")}}, {{Acknowledged}}]
            standby: {{Interval.TotalSeconds}}s
            {{policy}}

            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok();
        var first = "";
        await Until.Holds("there is a standby", async () => (first = await SnapshotTimeAsync()).Length > 0, Timeout);
        await Until.Holds(
            "a round makes a newer one",
            async () => await SnapshotTimeAsync() is { Length: > 0 } next && next != first,
            Timeout
        );
    }

    /// <summary>
    /// Asserts that everything acknowledged before the last round survived. Numbers after that point are issued a second time.
    /// </summary>
    private void RequireLittleLost(Node home, long killedAt)
    {
        var lines = Read();
        var next = lines.First(line => line.Node != home.Name && line.AtMs > killedAt);
        var lost = lines.Where(line => line.Node == home.Name && line.Number >= next.Number).ToList();
        var lostMs = lost.Count == 0 ? 0 : killedAt - lost.Min(line => line.AtMs);
        Measured(
            $"of {lines.Count(line => line.Node == home.Name)} numbers {lost.Count} were lost, from the last",
            TimeSpan.FromMilliseconds(lostMs)
        );
        Measured("it served again after", TimeSpan.FromMilliseconds(next.AtMs - killedAt));
        Assert.True(next.Number > 1, "it began without data");
        Assert.InRange(lostMs, 0, (2 * Interval.TotalMilliseconds) + 3_000);
        Assert.InRange(next.AtMs - killedAt, 0, Interval.TotalMilliseconds + 30_000);
    }

    private async Task RequireOldHomeRetiredAsync(Node home)
    {
        var folder = Path.Combine(home.DataDir, "homes", "numbers");
        await Until.Holds(
            "the former home is put aside",
            () => Task.FromResult(!Directory.Exists($"{folder}/0") && Directory.GetDirectories(folder, "0.moved-*").Length == 1),
            Timeout
        );
        Assert.Empty(NodeProcesses.Components(home, Instance));
    }

    private List<(long AtMs, long Number, string Node)> Read() =>
        !File.Exists(Acknowledged)
            ? []
            :
            [
                .. File.ReadAllLines(Acknowledged)
                    .Select(line => line.Split(' '))
                    .Where(fields => fields.Length == 3)
                    .Select(fields =>
                        (
                            long.Parse(fields[0], CultureInfo.InvariantCulture),
                            long.Parse(fields[1], CultureInfo.InvariantCulture),
                            fields[2]
                        )
                    ),
            ];

    private async Task<JsonElement> InstanceAsync() =>
        (await Nodes.Running.First().CliJson("component", "show", Instance))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")[0];

    private async Task<Node> HomeAsync() =>
        (await InstanceAsync()).GetProperty("node").GetString() is var name
            ? Nodes.Nodes.Single(node => node.Name == name)
            : throw new InvalidOperationException();

    private async Task<string> SnapshotTimeAsync() =>
        (await InstanceAsync()).GetProperty("standby") is { ValueKind: JsonValueKind.Object } standby
        && standby.GetProperty("moment").GetString() is { } snapshotTime
            ? snapshotTime
            : "";
}
