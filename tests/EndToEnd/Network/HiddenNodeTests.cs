using EndToEnd.Components;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Nodes whose firewall drops every new inbound connection, as a router with NAT does.</summary>
public sealed class HiddenNodeTests(ITestOutputHelper output) : NetworkTest(output, nodes: 3)
{
    private const string Diary = """
        component: diary
        command: [sh, -c, 'echo "hello from the diary"; [ -e "$PRYVD_DATA/page" ] || head -c 8000000 /dev/urandom >"$PRYVD_DATA/page"; exec sleep 1000']
        constraints: [{ tag: node, is: [n2, n3] }]
        home: move
        standby: 10s
        """;

    private const string Checksum = "md5sum <\"$PRYVD_DATA/page\"";

    [NetworkFact]
    public async Task A_hidden_observer_serves_logs_commands_and_copies()
    {
        await StartAsync(hidden: [1]);
        Assert.Contains("n1 cannot connect to this node", await JoinAsync(1, "observer"), StringComparison.Ordinal);
        await ApplyAsync(Diary);
        await WaitForLogAsync();

        // More commands than there are spares run at once, and one has a reader that stalls for longer than a link may.
        var sums = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => ExecAsync("diary/0", Checksum)));
        Assert.Matches("^[0-9a-f]{32} ", Assert.Single(sums.Distinct()));
        const string stalled = "\"$0\" exec --socket \"$1\" diary/0 -- head -c 60000000 /dev/zero | (sleep 5; wc -c)";
        Assert.Equal("60000000", Lab.Run(0, "sh", "-c", stalled, PryvdProgram.Binary, Nodes[0].Socket));

        Assert.DoesNotContain("connect", await JoinAsync(2, "observer"), StringComparison.Ordinal);
        foreach (var target in (string[])["n3", "n2"])
        {
            await Until.Holds(
                $"{target} has a standby",
                async () => (await InstancesAsync("diary"))[0].Standby?.Node == target,
                Timeout
            );
            (await Nodes[0].Cli("component", "move", "diary/0", "--to", target, "--timeout", "90s")).Ok();
            Assert.Equal(sums[0], await ExecAsync("diary/0", Checksum));
        }
    }

    [NetworkFact]
    public async Task A_hidden_witness_makes_a_majority_with_either_voter_and_has_a_tunnel()
    {
        await StartAsync(hidden: [2]);
        Assert.DoesNotContain("connect", await JoinAsync(1, "auto"), StringComparison.Ordinal);
        await JoinAsync(2, "witness");
        await Nodes.VotersAsync(3);
        await EnableAsync();
        await WaitForTunnelsAsync();
        Assert.Matches(@"\t10\n.*\t10$", Lab.Run(2, "wg", "show", "pryvd0", "persistent-keepalive"));

        foreach (var host in (int[])[0, 1])
        {
            // The witness restarts while it is needed, so no leader can help it.
            Nodes[host].Kill();
            Nodes[2].Kill();
            await Nodes[2].StartAsync();
            (await Nodes[1 - host].Cli("var", "set", $"round={host}", "--timeout", "60s")).Ok();
            await Nodes[host].StartAsync();
            await Nodes.VotersAsync(3);
        }

        await WaitForTunnelsAsync();
        await Nodes.SameDigestAsync();
        await RefuseCloneAsync(Nodes[2]);
    }

    [NetworkFact]
    public async Task Two_hidden_nodes_keep_standbys_for_each_other_only_once_they_are_connected()
    {
        await StartAsync(hidden: [1, 2]);
        await JoinAsync(1, "observer");
        Assert.Contains("no connection to n2 in either direction", await JoinAsync(2, "observer"), StringComparison.Ordinal);
        await ApplyAsync(Diary);
        await Until.Holds(
            "the missing standby is explained",
            async () =>
                (await Nodes[0].Cli("component", "explain", "diary/0")).Out.Contains(
                    "no connection to",
                    StringComparison.Ordinal
                ),
            Timeout,
            Poll
        );
        Assert.Empty((await InstancesAsync("diary"))[0].Standby?.Node ?? "");
        var other = (await InstancesAsync("diary"))[0].Node == "n2" ? "n3" : "n2";
        var move = await Nodes[0].Cli("component", "move", "diary/0", "--to", other, "--timeout", "30s");
        Assert.Contains($"{other} has no connection to", move.Out + move.Error, StringComparison.Ordinal);

        Lab.Run(1, "nft", $"insert rule inet lab input ip saddr {AddressOf(2)} accept");

        await Until.Holds(
            "the standby has a copy",
            async () =>
                (await Nodes[0].Components.GetComponentAsync(new() { Name = "diary" })).Component.Instances[0].Standby?.MomentMs
                > 0,
            Timeout,
            Poll
        );
    }

    [NetworkFact]
    [Trait("Length", "Long")]
    public async Task A_cluster_has_no_hidden_node_while_a_node_runs_the_previous_release()
    {
        await StartAsync(hidden: [2]);
        await Nodes[1].TerminateAsync();
        Nodes[1].Wipe(keepIdentity: false);
        Nodes[1].Program = UpgradeTests.Old();
        await Nodes[1].StartAsync();
        await JoinAsync(1, "auto");
        var token = await TestCluster.TokenAsync(Nodes[0], "--role", "observer");
        (await Nodes[2].JoinAsync(Nodes[0], token, "--timeout", "12s")).Refused(3, "cannot connect back", "on all nodes");

        await Nodes[1].TerminateAsync();
        Nodes[1].Program = null;
        await Nodes[1].StartAsync();
        await JoinAsync(2, "observer");

        var late = Nodes.Add("late", Lab.HabitatOf(Stranger));
        late.Program = UpgradeTests.Old();
        await late.StartAsync();
        (await late.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]))).Refused(5, "n3 accepts no connections");
    }

    private async Task StartAsync(int[] hidden)
    {
        foreach (var host in hidden)
        {
            Lab.Run(host, "nft", "add rule inet lab input iifname host0 ct state new drop");
        }

        var nodes = Enumerable.Range(0, 3).Select(host => Nodes.Add(habitat: Lab.HabitatOf(host))).ToList();
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        await Nodes.InitAsync();
    }

    private async Task<string> JoinAsync(int host, string role)
    {
        var token = await TestCluster.TokenAsync(Nodes[0], "--role", role);
        var result = (await Nodes[host].JoinAsync(Nodes[0], token, TestCluster.JoinTimeout)).Ok();
        Output.WriteLine($"{result}");
        return result.Out + result.Error;
    }

    private Task WaitForLogAsync() =>
        Until.Holds(
            "the log can be read at n1",
            async () => (await Nodes[0].Cli("logs", "diary/0")).Out.Contains("hello from the diary", StringComparison.Ordinal),
            Timeout,
            Poll
        );

    private Task WaitForTunnelsAsync() =>
        Until.Holds("all tunnels work", async () => (await Nodes[0].Cli("network", "status")).ExitCode == 0, Timeout, Poll);

    /// <summary>The clone cannot reach the original, so only the other nodes can tell it of that one.</summary>
    private async Task RefuseCloneAsync(Harness.Node original)
    {
        var clone = Nodes.Add("clone", Lab.HabitatOf(Stranger));
        await CopiedMachineTests.CopyAsync(original, clone);
        await clone.StartAsync();
        var status = await clone.StatusAsync();
        Assert.Equal("stopped", status.State);
        Assert.Contains($"as node n3, from {AddressOf(2)}", status.Problem, StringComparison.Ordinal);
    }
}
