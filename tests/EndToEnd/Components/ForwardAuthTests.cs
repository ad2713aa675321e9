using EndToEnd.Dashboard;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using PuppeteerSharp;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>oauth2-proxy protects a route, and a browser logs in at its form.</summary>
[Trait("Length", "Long")]
public sealed class ForwardAuthTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int HttpsPort = 18543;

    /// <summary>The password is 'secret'. The form needs no identity provider, but oauth2-proxy wants the settings of one.</summary>
    private const string Components = """
        component: sso
        command:
          - sh
          - -c
          - >-
            exec oauth2-proxy --http-address=0.0.0.0:$PRYVD_PORT_HTTP --htpasswd-file=$PRYVD_FILES/users --upstream=static://202
            --reverse-proxy --set-xauthrequest --provider=github --client-id=none --client-secret=none --email-domain=example.com
            --cookie-secret=0123456789abcdef0123456789abcdef
        files:
          - { path: users, text: 'ana:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=' }
        ports: { http: auto }
        checks: [{ http: /ping, port: http }]
        routes: { wiki.example/oauth2: http }
        ---
        component: wiki
        command: [sh, -c, 'exec nginx -p $PRYVD_DATA -e stderr -c $PRYVD_FILES/nginx.conf']
        user: root
        files:
          - path: nginx.conf
            template: |
              daemon off; master_process off; pid pid; events {}
              http { access_log off; server { listen {{ instance.ports.http }}; return 200 "$request_uri for $http_x_auth_request_user"; } }
        ports: { http: auto }
        routes:
          wiki.example/favicon.ico: http    # a late request for the form's icon would end the session
          wiki.example: { port: http, forward_auth: { route: wiki.example/oauth2, headers: [X-Auth-Request-User] } }
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    [LabFact("nginx", "oauth2-proxy", BrowserFactAttribute.Browser)]
    public async Task A_visitor_gets_the_page_only_after_a_login_and_not_while_the_service_is_down()
    {
        await StartAsync();
        await using var browser = await DashboardSite.LaunchAsync($"127.0.0.1:{HttpsPort}");
        var page = await browser.NewPageAsync();
        page.DefaultTimeout = (int)Timeout.TotalMilliseconds;
        await page.SetExtraHttpHeadersAsync(new() { ["X-Auth-Request-User"] = "eve" });
        async Task<int> OpenAsync() => (int)(await page.GoToAsync("https://wiki.example/notes?id=1")).Status;

        await Until.Holds("the form appears", async () => await OpenAsync() == 403, Timeout);
        Assert.DoesNotContain("/notes?id=1 for", await LogInAsync(page, "wrong"), StringComparison.Ordinal);
        await OpenAsync();
        Assert.Equal("/notes?id=1 for ana", await LogInAsync(page, "secret"));

        (await Nodes[0].Cli("component", "stop", "sso", "--yes", "--timeout", "90s")).Ok();
        await Until.Holds("the route refuses", async () => await OpenAsync() == 503, Timeout);
    }

    private static async Task<string> LogInAsync(IPage page, string password)
    {
        await page.TypeAsync("#username", "ana");
        await page.TypeAsync("#password", password);
        await Task.WhenAll(page.WaitForNavigationAsync(), page.Keyboard.PressAsync("Enter"));
        return await page.EvaluateExpressionAsync<string>("document.body.innerText");
    }

    private async Task StartAsync()
    {
        await Nodes.FormOneAsync();
        Shell.Run("chmod", "711", Nodes[0].PathOf(".."), Nodes[0].PathOf(".")); // the workers of nginx read files below
        var (pem, file) = (Nodes[0].PathOf("https.pem"), Nodes[0].PathOf("site.yaml"));
        Shell.Run("sh", "-c", "openssl req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=wiki.example >$0", pem);
        (await Nodes[0].Cli("var", "set", "--secret", $"https.pem=@{pem}")).Ok();
        var builtIn = (await Nodes[0].Cli("https", "export", "--proxy-ports", $"18580,{HttpsPort}")).Ok().Out;
        await File.WriteAllTextAsync(file, $"{builtIn.Split("\n---\n")[0]}\n---\n{Components}");
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "90s")).Ok();
    }
}
