using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>The built-in proxy in front of more instances than nginx could try one after the other.</summary>
public sealed class UserRouteTests(ITestOutputHelper output) : NetworkTest(output, nodes: 1)
{
    private const int Instances = 15;

    /// <summary>Each instance has the user with its own number, and notes every request that reaches it.</summary>
    private const string Server = """
        import http.server, os, sys
        number = os.environ["PRYVD_ORDINAL"]
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                with open(sys.argv[1], "a") as log:
                    log.write(f"{number} {body.decode()}\n")
                self.send_response(200 if self.headers["Host"].startswith(f"user{number}.") else 421)
                self.end_headers()
                self.wfile.write(number.encode())
        http.server.HTTPServer((os.environ["PRYVD_BIND"], int(os.environ["PRYVD_PORT_HTTP"])), Handler).serve_forever()
        """;

    [NetworkFact("nginx", "openssl", "curl")]
    public async Task A_request_for_a_user_reaches_only_the_instance_of_that_user()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0));
        var (node, log) = (Nodes[0], Nodes[0].PathOf("requests"));
        File.SetUnixFileMode(Path.GetFullPath(node.PathOf("..")), (UnixFileMode)0b111_101_101);
        const string certificate =
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=site -keyout /dev/stdout 2>/dev/null | cat";
        await File.WriteAllTextAsync(node.PathOf("https.pem"), Shell.Run("sh", "-c", certificate));
        await File.WriteAllTextAsync(node.PathOf("server.py"), Server);
        (await node.Cli("var", "set", "https.email=ops@example.com")).Ok();
        (await node.Cli("var", "set", "--secret", $"https.pem=@{node.PathOf("https.pem")}")).Ok();
        await ApplyAsync(
            $$"""
            component: core
            count: {{Instances}}
            command: [/usr/bin/python3, {{node.PathOf("server.py")}}, {{log}}]
            ports: { http: auto }
            checks: [{ tcp: http, every: 2s, startup: 1m }]
            routes: { "{user}.example.com": http }
            """
        );
        await ApplyAsync(BuiltIn.Https());
        (await node.Cli("user", "add", "user14", "--to", "core/14")).Ok();
        await WaitForOutputAsync("14", () => Task.FromResult(Post("user14", "first")));
        File.Delete(log);

        await EnableAsync();
        await WaitForOutputAsync("14", () => Task.FromResult(Post("user14", "second")));
        Assert.Equal([80, 443, PeerPort], Scan(0));
        Assert.All(await File.ReadAllLinesAsync(log), line => Assert.StartsWith("14 ", line, StringComparison.Ordinal));

        // A user whom the cluster does not know yet, and any user while the daemon is down, is looked for on this node.
        Assert.Equal("2", Post("user2", "unknown"));
        await node.TerminateAsync();
        Assert.Equal("3", Post("user3", "no daemon"));
    }

    private string Post(string user, string body)
    {
        string[] curl = ["curl", "-sk", "--noproxy", "*", "--resolve", $"{user}.example.com:443:{AddressOf(0)}"];
        return Lab.TryRun(Stranger, [.. curl, "-d", body, $"https://{user}.example.com/"]).Text;
    }
}
