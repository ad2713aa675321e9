using System.Diagnostics;
using EndToEnd.Faults.Lab;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

/// <summary>The built-in proxy runs on three nodes, in front of a site that always passes its checks.</summary>
[Trait("Category", "Net")]
public sealed class FailedRequestTests(ITestOutputHelper output) : ProxyClusterTest(output)
{
    [LabFact("ip", "nginx", "curl", "python3")]
    [Trait("Length", "Long")]
    public async Task Routes_stick_and_redirect_and_failed_requests_roll_back_an_update_or_raise_an_alert()
    {
        await StartAsync(SiteFile(200));
        Assert.Equal(
            $"308 https://{Site}/a?b",
            Curl("-o", "/dev/null", "-w", "%{http_code} %{redirect_url}", $"https://www.{Site}/a?b")
        );
        foreach (var url in new[] { $"https://{Site}/[1-30]", $"https://{Site}/api/[1-30]" })
        {
            await WaitAsync("both instances answer", () => Task.FromResult(Curl(url).Split('\n').Distinct().Count() == 2));
            Assert.Single(Curl("--cookie", "", url).Split('\n').Distinct());
        }

        // A rollback needs a previous version that has been healthy for 'healthy_for' and has answered ten counted requests.
        Assert.Equal(30, Curl("--rate", "10/s", $"https://{Site}/[1-30]").Split('\n').Count(line => int.TryParse(line, out _)));

        using var visitor = Process.Start(
            "nsenter",
            CurlArguments("--rate", "10/s", "-o", "/dev/null", $"https://{Site}/[1-9999]")
        );
        try
        {
            var update = await Nodes[0].CliWithInput(SiteFile(500), "component", "apply", "-", "--yes", "--timeout", "50s");
            Assert.Matches(@"rolled back automatically: 100 % .* against 0 %", update.Exits(1).Error);

            await ApplyAsync(SiteFile(500, isWatched: false));
            await AlertAsync("route_failing", $"host/{Site}");
            await RunAsync("component", "stop", "site", "--yes");
            await EndsAsync("route_failing");
        }
        finally
        {
            visitor.Kill();
        }
    }

    private static string SiteFile(int status, bool isWatched = true) =>
        $$"""
            component: site
            count: 2
            command:
              - python3
              - -c
              - |
                import http.server, os
                class Handler(http.server.BaseHTTPRequestHandler):
                    def do_GET(self):
                        self.send_response(200 if self.path == "/health" else {{status}})
                        self.end_headers()
                        self.wfile.write(b"%d\n" % os.getpid())
                http.server.socketserver.TCPServer.allow_reuse_address = True
                http.server.socketserver.ThreadingTCPServer(("", int(os.environ["PRYVD_PORT_HTTP"])), Handler).serve_forever()
            ports: { http: auto }
            home: anywhere
            exclusive: false
            checks: [{ http: /health, every: 500ms }]
            routes: { {{Site}}: { sticky: true }, {{Site}}/api: { sticky: true }, www.{{Site}}: { redirect: {{Site}} } }
            update: { healthy_for: 1s, watch_requests: {{(isWatched ? "true" : "false")}} }
            """;
}
