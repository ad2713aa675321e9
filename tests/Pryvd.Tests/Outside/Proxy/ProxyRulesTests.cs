using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Pryvd.Tests.Outside.Proxy;

/// <summary>The rules of routes with real nginx, on each way that a request can take through the proxies.</summary>
[Trait("Length", "Slow")]
public sealed class ProxyRulesTests : IAsyncLifetime
{
    private const int AuthPort = 9105;
    private const string Auth =
        "forward_auth: { route: auth.example, path: '/verify?a=b', headers: [Remote-User, X-Auth-Groups] }";

    /// <summary>The password of both is 'secret'.</summary>
    private const string Login =
        "login: ['ana:$apr1$YCsytGUl$/0./xZCKngj54INtM4MLv.', 'bob:$2y$05$r1cJqktYtNqmToH0hhRZMulkcVI8W4KqdIc6F1x2Xvrr/RXH.MHLS']";

    private static readonly (string, string) Session = ("Cookie", "status=200");

    /// <summary>The proxy of n1 reaches moved.example only through that of n2.</summary>
    private static readonly string[] Hosts = ["shop.example", "moved.example"];

    private readonly ProxySite _site = new();
    private WebApplication? _auth;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _site.DisposeAsync();
        if (_auth is not null)
        {
            await _auth.DisposeAsync();
        }
    }

    [ProgramFact("nginx")]
    public async Task A_login_admits_only_its_users_and_hides_their_password()
    {
        await StartAsync("", Login);

        foreach (var visit in Ways("/"))
        {
            await AssertRefusedAsync(401, visit);
            await AssertRefusedAsync(401, With(visit, Basic("ana:wrong"), ("Pryvd-Login", "yes")));
            foreach (var user in (string[])["ana", "bob"])
            {
                var arrival = await ArrivalAsync(With(visit, Basic($"{user}:secret")));
                Assert.DoesNotContain("authorization", arrival.Headers);
                await AssertRefusedAsync(401, With(visit, ("Pryvd-Checked", arrival.Headers["pryvd-checked"])));
                await AssertRefusedAsync(401, With(visit, ("Pryvd_Checked", arrival.Headers["pryvd-checked"])));
            }
        }
    }

    [ProgramFact("nginx")]
    public async Task An_allowed_list_admits_only_its_visitors_also_behind_a_balancer()
    {
        _site.Set("cluster", "https.behind", _site.Visitor);
        await StartAsync("", "allow: [192.0.2.0/25, '2001:db8::/32']");

        foreach (var visit in Ways("/"))
        {
            await ArrivalAsync(With(visit, ("X-Forwarded-For", "192.0.2.7")));
            await ArrivalAsync(With(visit, ("X-Forwarded-For", "2001:db8::7")));
            await AssertRefusedAsync(403, With(visit, ("X-Forwarded-For", "192.0.2.7, 192.0.2.200")));
            await AssertRefusedAsync(403, With(visit, ("X-Real-IP", "192.0.2.7")));
        }

        foreach (var (address, status) in new[] { ("192.0.2.7", 200), ("192.0.2.200", 403) })
        {
            var plain = With(new Visit(Hosts[0]), ("X-Forwarded-For", address), ("X-Forwarded-Proto", "https"));
            Assert.Equal(status, (await _site.SendAsync(plain, "http", 1, ProxySite.HttpPort)).Status);
        }
    }

    [ProgramFact("nginx")]
    public async Task A_stripped_prefix_leaves_the_rest_of_the_path_as_it_was_sent()
    {
        await StartAsync("/api", "strip_prefix: true");
        (string Sent, string Expected)[] targets = [("/api", "/"), ("/api?a=%20", "/?a=%20"), ("/api/api/a%2Fb/", "/api/a%2Fb/")];

        foreach (var (sent, expected) in targets)
        {
            foreach (var visit in Ways(sent).Where(visit => visit.Protocol != Protocol.Grpc))
            {
                var arrival = await ArrivalAsync(With(visit, ("X-Forwarded-Prefix", "/forged")));
                Assert.Equal((expected, "/api"), (arrival.Target, arrival.Headers["x-forwarded-prefix"]));
            }
        }

        var call = Ways("/api/shop.Orders/List").Single(visit => visit.Protocol == Protocol.Grpc);
        Assert.Equal("/shop.Orders/List", (await ArrivalAsync(call)).Target);
    }

    [ProgramFact("nginx")]
    public async Task The_authentication_service_decides_and_only_it_sets_its_headers()
    {
        await StartAsync("/admin", Auth);
        (string, string)[] forged = [("Remote-User", "eve"), ("Remote_User", "eve"), ("X_Auth-Groups", "eve")];

        foreach (var visit in Ways("/admin/a?b=c"))
        {
            var headers = (await ArrivalAsync(With(visit, [Session, .. forged]))).Headers;
            Assert.Equal($"ana {visit.Method} https://{visit.Host}/admin/a?b=c {_site.Visitor}", headers["remote-user"]);
            Assert.DoesNotContain("eve", headers.Values);
            Assert.DoesNotContain("eve", (await ArrivalAsync(With(visit with { Target = "/open" }, forged))).Headers.Values);

            var small = visit with { ContentBytes = visit.ContentBytes is null ? null : 10 };
            var redirect = await AssertRefusedAsync(302, With(small, forged));
            Assert.Equal(
                ("https://auth.example/login", "state=1"),
                (redirect.Headers["location"], redirect.Headers["set-cookie"])
            );
            await AssertRefusedAsync(401, With(small, ("Cookie", "status=401")));
            await AssertRefusedAsync(403, With(small, ("Cookie", "status=403")));
            await AssertRefusedAsync(503, With(small, ("Cookie", "status=500")));
        }
    }

    [ProgramFact("nginx")]
    public async Task A_route_refuses_while_its_authentication_service_is_down()
    {
        await StartAsync("", Auth);
        var visits = Ways("/")
            .Select(visit => With(visit with { ContentBytes = visit.ContentBytes is null ? null : 10 }, Session));

        await _auth!.StopAsync();
        foreach (var visit in visits)
        {
            await AssertRefusedAsync(503, visit);
        }

        _site.World.Report("auth", 0, "unhealthy");
        await _site.ReloadAsync();
        foreach (var visit in visits)
        {
            await AssertRefusedAsync(503, visit);
        }
    }

    [ProgramFact("nginx")]
    public async Task A_visitor_must_pass_every_check_before_the_request_waits()
    {
        _site.Run("late", 9103, $"late.example: {{ port: http, allow: {_site.Visitor}, {Login}, {Auth} }}", "n2");
        _site.World.Report("late", 0, "unhealthy");
        await StartAsync("", Auth);
        await _site.Application.ListenAsync(_site.Address(2), 9103);
        var visit = new Visit("late.example", "POST") { ContentBytes = 10 };

        var waiting = _site.SendAsync(With(visit, Session, Basic("ana:secret")));
        await AssertRefusedAsync(401, With(visit, Session));
        await AssertRefusedAsync(302, With(visit, Basic("ana:secret")));
        _site.World.Report("late", 0, "healthy");
        await _site.ReloadAsync();

        Assert.StartsWith("ana POST", Assert.Single((await waiting).Arrivals).Headers["remote-user"], StringComparison.Ordinal);
    }

    [ProgramFact("nginx")]
    public async Task No_spelling_of_a_protected_path_reaches_the_open_route()
    {
        await StartAsync("/a/admin", Login);
        const string spellings =
            @"/a/admin /a/admin/b /A/Admin /a/admin.php /a/admin;b /a//admin //a/admin /a/%61dmin /a%2Fadmin /a\admin /a;b/admin /;/a/admin /b/../a/admin";

        foreach (var target in spellings.Split(' '))
        {
            var exchange = await _site.SendAsync(new Visit(Hosts[0], Target: target));
            Assert.True(exchange is { Status: 400 or 401, Arrivals.IsEmpty: true }, $"{target}: {exchange.Status}");
        }

        await ArrivalAsync(new Visit(Hosts[0], Target: "/a/adm"));
    }

    private static (string, string) Basic(string login) =>
        ("Authorization", $"Basic {Convert.ToBase64String(Encoding.ASCII.GetBytes(login))}");

    private static Visit With(Visit visit, params (string, string)[] headers) =>
        visit with
        {
            Headers = [.. visit.Headers, .. headers],
        };

    /// <summary>Returns a request for each lane of the proxy.</summary>
    private static IEnumerable<Visit> Ways(string target) =>
        Hosts
            .Select(host => new Visit(host, Target: target))
            .SelectMany(get =>
                (Visit[])
                    [
                        get,
                        get with
                        {
                            Method = "HEAD",
                        },
                        get with
                        {
                            Protocol = Protocol.Http2,
                            Headers = [("Accept", "text/html")],
                        },
                        get with
                        {
                            Method = "POST",
                            ContentBytes = 10,
                            Protocol = Protocol.Http2,
                        },
                        get with
                        {
                            Method = "PUT",
                            ContentBytes = 10,
                        },
                        get with
                        {
                            Method = "PUT",
                            ContentBytes = 10,
                            AnnouncesLength = false,
                        },
                    ]
            )
            .Append(new Visit("grpc.example", "POST", target) { Protocol = Protocol.Grpc, ContentBytes = 5 });

    private static Task AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request.Headers, context.Response);
        var isAsked = context.Request is { Method: "GET", Path.Value: "/verify", QueryString.Value: "?a=b" };
        response.StatusCode = int.TryParse(context.Request.Cookies["status"], out var status) && isAsked ? status : 302;
        response.Headers.Location = "https://auth.example/login";
        response.Headers.SetCookie = "state=1";
        var url = $"{request["X-Forwarded-Proto"]}://{request["X-Forwarded-Host"]}{request["X-Forwarded-Uri"]}";
        response.Headers["Remote-User"] = $"ana {request["X-Forwarded-Method"]} {url} {request["X-Forwarded-For"]}";
        return Task.CompletedTask;
    }

    private async Task<Arrival> ArrivalAsync(Visit visit)
    {
        var exchange = await _site.SendAsync(visit);
        Assert.True(exchange.Status == 200, $"{visit}: {exchange.Status} {exchange.Content} {_site.Proxy.Output}");
        return Assert.Single(exchange.Arrivals);
    }

    private async Task<Exchange> AssertRefusedAsync(int status, Visit visit)
    {
        var exchange = await _site.SendAsync(visit);
        Assert.True(exchange.Status == status, $"{visit}: {exchange.Status} {exchange.Content} {_site.Proxy.Output}");
        Assert.Empty(exchange.Arrivals);
        return exchange;
    }

    /// <summary>Gives a path of three sites the rules. The rest of each site is open.</summary>
    private async Task StartAsync(string path, string rules)
    {
        string Routes(string host) => $"{host}{path}: {{ port: http, {rules} }}{(path == "" ? "" : $", {host}: http")}";
        _site.Run("shop", ProxySite.ApplicationPort, Routes(Hosts[0]), "n2");
        _site.Run("moved", ProxySite.MovedPort, Routes(Hosts[1]), "n2");
        _site.Run("grpc", ProxySite.GrpcPort, Routes("grpc.example"), "n2");
        _site.Run("auth", AuthPort, "auth.example: http", "n2");

        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Parse(_site.Address(2)), AuthPort));
        _auth = builder.Build();
        _auth.Run(AnswerAsync);
        await _auth.StartAsync();
        await _site.StartAsync();
    }
}
