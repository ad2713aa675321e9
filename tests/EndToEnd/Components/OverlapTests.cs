using EndToEnd.Faults.Lab;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R14: operations that overlap keep a service up, and one that cannot proceed raises an alert.</summary>
[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class OverlapTests(ITestOutputHelper output) : ProxyClusterTest(output)
{
    [LabFact("ip", "nginx", "curl", "python3")]
    public async Task No_request_fails_while_a_deploy_a_drain_and_a_changed_secret_overlap()
    {
        await StartAsync(SiteFile("one"), "password=first");
        await RunAsync("var", "set", "--secret", "password=old");
        await WaitAsync("all instances have the secret", () => Task.FromResult(Visit().All(answer => answer == "one old 200")));
        await WaitAsync("the restart has ended", () => IsSettledAsync(drained: null));

        using var stop = new CancellationTokenSource();
        var visitor = Task.Run(() =>
        {
            var all = new List<string>();
            while (!stop.IsCancellationRequested)
            {
                all.AddRange(Visit());
            }

            return all;
        });
        try
        {
            await ApplyAsync(SiteFile("two"), "--detach");
            var drain = Nodes[0].Cli("node", "drain", "n3", "--timeout", "100s");
            await RunAsync("var", "set", "password=new");
            (await drain).Ok();
            await WaitAsync("all three have ended", async () =>
                await IsSettledAsync("n3") && Visit().All(answer => answer == "two new 200")
            );
        }
        finally
        {
            await stop.CancelAsync();
        }

        var answers = await visitor;
        Output.WriteLine(string.Join('\n', answers.CountBy(answer => answer)));
        Assert.All(answers, answer => Assert.Matches("^(one|two) (old|new) 200$", answer));
        Assert.Contains("one old 200", answers);
        Assert.True(answers.Count > 200, $"only {answers.Count} requests were made");
    }

    [LabFact("ip")]
    public async Task A_stuck_drain_and_a_lost_spread_raise_alerts_and_a_restart_keeps_the_budget()
    {
        await Nodes.FormThreeAsync();
        await RunAsync(["var", "set", QuickAlerts, .. PatientSettings]);
        await RunAsync("node", "cordon", "n3");
        var fault = Nodes[0].PathOf("fault");
        await StartComponentsAsync(
            Component("pinned", $"{Idle}\nhome: anywhere\n{On("n2")}"),
            Component(
                "pair",
                $"command: [sh, -c, '[ $PRYVD_INSTANCE = pair/1 ] && [ -e {fault} ] || exec sleep infinity']\ncount: 2\nspread: [rack]"
            )
        );
        await RunAsync("node", "restore", "n3");
        await FollowAsync(
            new("operation_blocked", "update", "component/pinned")
            {
                Cause = () => RunAsync("node", "drain", "n2", "--detach"),
                Fix = () => RunAsync("node", "restore", "n2"),
            },
            new("spread_violated", "instance", "component/pair")
            {
                Cause = () => RunAsync("node", "tag", "n3", "rack=b"),
                Fix = () => RunAsync("node", "cordon", "n3"),
            }
        );

        await File.WriteAllTextAsync(fault, "");
        await RunAsync("component", "restart", "pair/1", "--detach");
        await AlertAsync("instance_down", "instance/pair/1");
        Assert.Contains(
            "pair/1 does not serve",
            (await Nodes[0].Cli("component", "restart", "pair/0")).Exits(5).Error,
            StringComparison.Ordinal
        );
        Assert.Contains("--force", (await Nodes[0].Cli("component", "move", "pair/0")).Exits(1).Error, StringComparison.Ordinal);
        await RunAsync("component", "restart", "pair/0", "--force");
        await RunAsync("component", "move", "pair/0", "--force");
    }

    private static string SiteFile(string version) =>
        $$"""
            component: site
            count: 3
            command:
              - python3
              - -c
              - |
                import http.server, os, time
                class Handler(http.server.BaseHTTPRequestHandler):
                    def do_GET(self):
                        body = b"{{version}} " + os.environ["PASSWORD"].encode()
                        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
                time.sleep(2)
                http.server.socketserver.TCPServer.allow_reuse_address = True
                http.server.socketserver.ThreadingTCPServer(("", int(os.environ["PRYVD_PORT_HTTP"])), Handler).serve_forever()
            environment: { PASSWORD: "${var.password}" }
            ports: { http: auto }
            home: anywhere
            checks: [{ http: /, every: 500ms }]
            routes: { {{Site}}: http }
            """;

    /// <summary>With HTTP/2, curl 7 does not repeat a request that crosses the GOAWAY of an nginx that reloads.</summary>
    private string[] Visit() =>
        Curl("--http1.1", "--rate", "40/s", "-w", " %{http_code}%{errormsg}\n", $"https://{Site}/[1-20]").Split('\n');

    private async Task<bool> IsSettledAsync(string? drained)
    {
        var site = (await Nodes[0].Components.GetComponentAsync(new Pryv.V1.GetComponentRequest { Name = "site" })).Component;
        return site.Update is null
            && site.Instances.All(instance => instance is { State: "healthy", Missing: "" } && instance.Node != drained);
    }
}
