using System.Net;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Faults;

/// <summary>M8: planned work never costs the quorum, on machines whose host names have both address families.</summary>
[Trait("Category", "Faults")]
public sealed class PlannedWorkTests(ITestOutputHelper output) : ClusterTest(output)
{
    private LabNetwork _network = null!;

    [LabFact("ip", "nft")]
    public async Task M8_every_machine_that_may_be_switched_off_can_be_switched_off()
    {
        await FormAsync(5);
        await Nodes.VotersAsync(3);
        var leader = await Nodes.LeaderAsync();
        var voters = await VotersAsync(leader);
        var away = Nodes.Nodes.Where(node => voters.Contains(node.Name)).OrderBy(node => node != leader).Take(2).ToList();
        var rest = Nodes.Nodes.Except(away).ToList();

        foreach (var result in await Task.WhenAll(away.Select(node => rest[0].Cli("node", "maintenance", node.Name))))
        {
            Assert.Contains("may be switched off", result.Ok().Out, StringComparison.Ordinal);
        }

        away.ForEach(node => node.Kill());
        await WriteAsync(rest[0]);
        Assert.Equal(rest.Select(node => node.Name), await VotersAsync(rest[0]));

        // No learner is left, so of two commands at once only one can succeed.
        await Until.Holds("the voters agree", async () =>
            (await Task.WhenAll(rest.Select(node => node.StatusAsync()))).All(status => status.Quorum)
        );
        var results = await Task.WhenAll(rest.Skip(1).Select(node => rest[0].Cli("node", "maintenance", node.Name)));
        var (spared, needed) = results[0].ExitCode == 0 ? (rest[1], rest[2]) : (rest[2], rest[1]);
        results
            .Single(result => result.ExitCode != 0)
            .Refused(5, "would lose its quorum", $"pryvd node restore {spared.Name}", "--force");
        (await rest[0].Cli("node", "tag", needed.Name, "duty.manager=no")).Refused(5, "no other manager");
        (await rest[0].Cli("node", "roll", "--tag", $"node={needed.Name}", "--run", "true", "--yes")).Exits(1);
        spared.Kill();
        await WriteAsync(rest[0]);

        var forced = (await rest[0].Cli("node", "maintenance", needed.Name, "--force")).Ok();
        Assert.Contains("would lose its quorum", forced.Out, StringComparison.Ordinal);
    }

    [LabFact("ip", "nft")]
    public async Task M8_the_voters_follow_their_setting_and_a_removed_leader_learns_of_its_removal()
    {
        await FormAsync(5);
        (await Nodes[0].Cli("var", "set", "pryvd.voters=5")).Ok();
        await Nodes.VotersAsync(5);

        // With three nodes in maintenance, no three voters would be safe.
        foreach (var name in (string[])["n3", "n4", "n5"])
        {
            (await Nodes[0].Cli("node", "maintenance", name, "--force")).Ok();
        }

        (await Nodes[0].Cli("var", "set", "pryvd.voters=3")).Ok();
        Assert.Contains((await Nodes[0].StatusAsync()).Needs, alert => alert.Code == "extra_voters");
        foreach (var name in (string[])["n3", "n4", "n5"])
        {
            (await Nodes[0].Cli("node", "restore", name)).Ok();
        }

        await Nodes.VotersAsync(3);

        var leader = await Nodes.LeaderAsync();
        var other = Nodes.Others(leader)[0];
        var removal = (await other.Cli("node", "decommission", leader.Name, "--yes")).Ok();

        Assert.Contains("rotate-keys", removal.Error, StringComparison.Ordinal);
        await Until.Holds("three others vote", async () =>
            await VotersAsync(other) is { Count: 3 } now && !now.Contains(leader.Name)
        );
        await StatusBeginsAsync(leader, "REFUSED");
    }

    [LabFact("ip", "nft")]
    public async Task M9_a_port_that_closes_is_named_and_a_restart_does_without_it()
    {
        await FormAsync(2);
        using var watch = new CliWatch(Nodes[1], since: "1h");
        await Until.Holds("the watch has begun", () => Task.FromResult(watch.Positions.Count > 0));
        _network.ClosePeerPort(1);
        await StatusBeginsAsync(Nodes[1], "CUT OFF");
        await Until.Holds("the watch warns", () =>
            Task.FromResult($"{watch}".Contains("may be stale", StringComparison.Ordinal))
        );
        var file = Nodes[1].PathOf("state.snapshot");
        (await Nodes[1].Cli("snapshot", "save", file, "--stale")).Ok();
        (await Nodes[1].Cli("snapshot", "inspect", file)).Ok();

        Nodes[0].Pause();
        (await Nodes[1].Cli("var", "set", "a=1", "--timeout", "2s")).Refused(3, "may have been stored");
        await Until.Holds("the lost majority is named", async () =>
            (await Nodes[1].Cli("status")).Out.Contains("raft recover", StringComparison.Ordinal)
        );

        Nodes[0].Resume();
        await Nodes[1].TerminateAsync();
        await Nodes[1].StartAsync("--advertise", "host2");
        (await Nodes[1].Cli("var", "set", "a=2", "--timeout", "60s")).Ok();
    }

    [LabFact("ip", "nft")]
    public async Task M9_the_alert_about_a_flapping_node_outlasts_its_return()
    {
        await FormAsync(2);
        foreach (var _ in Enumerable.Range(0, 3))
        {
            Nodes[1].Pause();
            await StateAsync("unreachable", "dead");
            Nodes[1].Resume();
            await StateAsync("ready");
        }

        Assert.Contains((await Nodes[0].StatusAsync()).Needs, alert => alert.Code == "node_flapping");

        Task StateAsync(params string[] states) =>
            Until.Holds($"n2 is {states[0]}", async () =>
                (await Nodes[0].StatusAsync()).Members[1].State is var state && states.Contains(state)
            );
    }

    private static async Task WriteAsync(Node node) => (await node.Cli("var", "set", "probe=1", "--timeout", "30s")).Ok();

    private static async Task<List<string>> VotersAsync(Node node) =>
        [.. (await node.StatusAsync()).Members.Where(member => member.Role == "voter").Select(member => member.Name)];

    private static Task StatusBeginsAsync(Node node, string verdict) =>
        Until.Holds($"the status of {node.Name} begins with {verdict}", async () =>
            (await node.Cli("status")).Out is var page
            && page.StartsWith("NOT SAFE", StringComparison.Ordinal)
            && page.Split('\n')[1].StartsWith(verdict, StringComparison.Ordinal)
            && !page.Contains("raft recover", StringComparison.Ordinal)
        );

    private static Task<CommandResult> JoinAsync(Node node, string token, string timeout) =>
        node.CliWithInput(token, "join", "host1", "--token-file", "-", "--timeout", timeout);

    /// <summary>The daemons listen only on IPv4, as by default. Every second machine drops IPv6 instead of refusing it.</summary>
    private async Task FormAsync(int count)
    {
        _network = Own(new LabNetwork(count));
        var hosts = string.Concat(Enumerable.Range(1, count).Select(n => $"fd77::{n} host{n}\n10.77.0.{n} host{n}\n"));
        foreach (var (host, habitat) in _network.Habitats.Index())
        {
            _network.Ip(host, "address", "add", $"fd77::{host + 1}/64", "dev", "host0", "nodad");
            if (host % 2 == 0)
            {
                _network.DropIpv6(host);
            }

            string[] withHosts = ["unshare", "--mount", "sh", "-ec", "mount --bind \"$HOSTS\" /etc/hosts; exec \"$@\"", "sh"];
            var environment = new Dictionary<string, string>();
            var node = Nodes.Add(
                habitat: habitat with
                {
                    CommandPrefix = [.. habitat.CommandPrefix, .. withHosts],
                    Environment = environment,
                    Bound = new IPEndPoint(IPAddress.Any, 7411),
                }
            );
            environment["HOSTS"] = node.PathOf("hosts");
            await File.WriteAllTextAsync(environment["HOSTS"], hosts);
        }

        await Task.WhenAll(Nodes.Nodes.Select((node, index) => node.StartAsync("--advertise", $"host{index + 1}")));
        await Nodes.InitAsync();
        foreach (var node in Nodes.Nodes.Skip(1))
        {
            (await JoinAsync(node, await TestCluster.TokenAsync(Nodes[0]), "90s")).Ok();
        }
    }
}
