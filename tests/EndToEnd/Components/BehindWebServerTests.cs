using System.Text.RegularExpressions;
using EndToEnd.Harness;
using EndToEnd.Network;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>'https enable' on a machine whose ports 80 and 443 have an owner.</summary>
[Trait("Length", "Long")]
public sealed class BehindWebServerTests(ITestOutputHelper output) : NetworkTest(output, nodes: 1)
{
    private const string WebServer = """
        cd "$0"
        openssl req -x509 -newkey rsa:2048 -nodes -keyout site.key -out site.pem -subj /CN=site 2>log
        echo 'daemon off; master_process off; pid nginx.pid; events {} http { access_log off; server {
          listen 80; listen 443 ssl; ssl_certificate site.pem; ssl_certificate_key site.key;
          location / { proxy_pass http://127.0.0.1:8080; proxy_set_header Host $host;
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; proxy_set_header X-Forwarded-Proto $scheme; } } }' >nginx.conf
        exec nginx -p "$0" -e stderr -c nginx.conf
        """;

    private const string Shop = """
        component: shop
        command: [sh, -c, 'exec nginx -p $PRYVD_DATA -e stderr -c $PRYVD_FILES/nginx.conf']
        user: root
        files:
          - path: nginx.conf
            text: 'daemon off; master_process off; pid pid; events {} http { access_log off; server { listen 8000; return 200 "$http_x_forwarded_for $http_x_forwarded_proto $host"; } }'
        ports: { http: 8000 }
        routes: { shop.example: http }
        """;

    private static readonly string[] Enable = ["https", "enable", "ops@example.com", "--server", "https://127.0.0.1:1/dir"];

    [NetworkFact("nginx", "lego", "ss")]
    public async Task The_proxy_refuses_the_ports_of_a_web_server_and_then_stands_behind_it()
    {
        Lab.InstallPryvd(0);
        await Nodes.FormAsync(Lab.HabitatOf(0));
        using var server = Lab.Start(0, "sh", "-ec", WebServer, Directory.CreateDirectory(Nodes[0].PathOf("web")).FullName);
        try
        {
            await ApplyAsync(Shop);
            await Until.Holds("the web server answers", () => Task.FromResult(Visit("https").ExitCode == 0), Timeout);

            await RunSuggestionAsync("On n1, port 80 is taken by the program nginx.");

            await WaitForOutputAsync($"{AddressOf(Stranger)} https shop.example", () => Task.FromResult(Visit("https").Text));
            Assert.DoesNotContain("shop.example", Visit("http").Text, StringComparison.Ordinal);

            // Neither a second run nor the leader moves the proxy back to the usual ports.
            Assert.Contains("127.0.0.1:8080", (await Nodes[0].Cli([.. Enable, "--yes"])).Ok().Out, StringComparison.Ordinal);
            Assert.Contains("8443", (await Nodes[0].Cli("component", "export", "proxy")).Ok().Out, StringComparison.Ordinal);
        }
        finally
        {
            server.Kill();
        }
    }

    [NetworkFact("nginx", "lego")]
    public async Task The_proxy_refuses_the_port_of_a_project_and_names_ports_that_are_free()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0));
        await ApplyAsync("component: frontdoor\ncommand: [sleep, '1000']\nports: { http: 80, admin: 8080 }");

        await RunSuggestionAsync("On n1, port 80 is taken by the project frontdoor.");

        Assert.Equal(0, Lab.TryRun(0, "curl", "-fsm5", "--noproxy", "*", "http://127.0.0.1:8081/running").ExitCode);
    }

    private async Task RunSuggestionAsync(string reason)
    {
        var refusal = (await Nodes[0].Cli([.. Enable, "--yes"])).Refused(5, reason);
        Assert.Equal(4, (await Nodes[0].Cli("component", "show", "proxy")).ExitCode);

        var suggestion = Regex.Match(refusal.Error, "'pryvd (https enable [^']*)'").Groups[1].Value;
        (await Nodes[0].Cli([.. suggestion.Split(' '), "--yes", "--timeout", "90s"])).Ok();
    }

    private (int ExitCode, string Text) Visit(string scheme) =>
        Lab.TryRun(
            Stranger,
            [
                "curl",
                "-skm5",
                "--noproxy",
                "*",
                "--connect-to",
                $"::{AddressOf(0)}:",
                "-HX-Forwarded-For: 192.0.2.1",
                $"{scheme}://shop.example/",
            ]
        );
}
