using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Each host of the lab has its own /run, so its daemon can have the default socket.</summary>
public sealed class NewClusterNetworkTests(ITestOutputHelper output) : NetworkTest(output, nodes: 3)
{
    [NetworkFact]
    public async Task Init_enables_the_network_for_the_daemon_of_the_machine_unless_it_is_told_not_to()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0));
        Assert.False((await Nodes[0].CliJson("network", "status")).Ok().Json.GetProperty("enabled").GetBoolean());

        Assert.Contains("the private network is on", await InitAsync(1), StringComparison.Ordinal);
        await Until.Holds(
            "the tunnel exists",
            () => Task.FromResult(Lab.TryRun(1, "wg", "show", "pryvd0").ExitCode == 0),
            Timeout
        );

        await InitAsync(2, "--no-network");
        var status = Lab.Run(2, PryvdProgram.Binary, "network", "status", "-o", "json");
        Assert.False(System.Text.Json.Nodes.JsonNode.Parse(status)!["enabled"]!.GetValue<bool>());
    }

    [NetworkFact]
    public async Task An_alert_stands_while_the_proxy_passes_requests_unencrypted()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0), Lab.HabitatOf(1), Lab.HabitatOf(2));
        await ApplyAsync(
            """
            component: proxy
            command: [redis-server, --port, "${PRYVD_PORT_HTTP}", --save, ""]
            ports: { http: auto }
            routes: { shop.example: http }
            """
        );
        await Until.Holds("the alert begins", HasAlertAsync, Timeout, Poll);

        await EnableAsync();

        await Until.Holds("the alert ends", async () => !await HasAlertAsync(), Timeout, Poll);

        async Task<bool> HasAlertAsync() => (await Nodes[0].StatusAsync()).Needs.Any(need => need.Code == "network_off");
    }

    /// <summary>The daemon ends with its host.</summary>
    private async Task<string> InitAsync(int host, params string[] options)
    {
        var folder = Nodes[0].PathOf($"own{host}");
        Lab.Run(
            host,
            "sh",
            "-c",
            "setsid -f \"$0\" run --data-dir \"$1\" --name own >\"$1.log\" 2>&1",
            PryvdProgram.Binary,
            folder
        );
        await Until.Holds(
            "the daemon answers",
            () =>
                Task.FromResult(
                    Lab.TryRun(host, PryvdProgram.Binary, "status", "-o", "json")
                        .Text.Contains("\"new\"", StringComparison.Ordinal)
                ),
            Timeout,
            Poll
        );
        return Lab.Run(host, ["sh", "-c", "\"$@\" 2>&1", "sh", PryvdProgram.Binary, "init", .. options]);
    }
}
