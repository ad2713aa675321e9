using System.Globalization;
using System.Text;

namespace Pryvd.Tests.Outside.Proxy;

/// <summary>
/// T4: generated requests go to an application directly and through the proxy. TEST_SEED chooses other requests, and the PATH
/// another nginx.
/// </summary>
[Trait("Length", "Slow")]
public sealed class ProxyDifferentialTests
{
    private const int Rounds = 300;

    private static readonly string[] Methods = "GET GET HEAD POST POST PUT DELETE PATCH OPTIONS MOVE PROPFIND LOCK".Split(' ');

    private static readonly string[] Segments =
        "a Files x.y ~me %20 %2F %2f %25 %C3%A4 a;b=c a+b @ : , .. . %2e%2e away.html alive running .pryvd-home ".Split(' ');

    private static readonly string[] ForgedHeaders =
    [
        .. "X-Forwarded-For X_Forwarded_For X-Real-IP X_Real-IP X-Forwarded-Host X-Forwarded_Proto X-Forwarded-Port".Split(' '),
        .. "Forwarded X-Forwarded-Prefix X-Original-URL X_Rewrite_URL True-Client-IP CF-Connecting-IP Proxy".Split(' '),
        .. "Pryvd-Login Pryvd_Login Pryvd-Method Pryvd_Method Pryvd-Waits Pryvd_Waits Pryvd-Passed Pryvd_Passed".Split(' '),
        .. "Pryvd-Checked Pryvd_Checked X_Forwarded-Prefix".Split(' '),
    ];

    /// <summary>Each connection has its own.</summary>
    private static readonly string[] Framing =
    [
        "connection",
        "content-length",
        "transfer-encoding",
        "te",
        "date",
        Exchange.IdHeader,
    ];

    private readonly Random _random = new(
        int.Parse(Environment.GetEnvironmentVariable("TEST_SEED") ?? "1", CultureInfo.InvariantCulture)
    );

    [ProgramFact("nginx")]
    public async Task The_application_and_the_visitor_see_each_other_as_they_would_directly()
    {
        await using var site = await StartAsync();
        for (var round = 0; round < Rounds; round++)
        {
            var visit = NextVisit();
            var (direct, proxied) = (await site.SendDirectlyAsync(visit), await site.SendAsync(visit));

            Assert.True(direct.Status == visit.Status, $"{visit}: {direct.Content}");
            Assert.True(proxied.Status == visit.Status, $"{visit}: {proxied.Status} {proxied.Content} {site.Proxy.Output}");
            var (expected, actual) = (Assert.Single(direct.Arrivals), Assert.Single(proxied.Arrivals));
            Assert.Equal((expected.Method, expected.Target, expected.Content), (actual.Method, actual.Target, actual.Content));
            var headers = expected.Headers.Where(header => header.Value != "forged").ToDictionary();
            headers["x-forwarded-for"] = headers["x-real-ip"] = site.Visitor;
            headers["x-forwarded-host"] = visit.Host;
            headers["x-forwarded-proto"] = "https";
            if (visit.Host == "moved.example")
            {
                headers["pryvd-passed"] = "yes";
            }

            Assert.Equal(Lines(headers), Lines(actual.Headers));
            Assert.Equal(Lines(direct.Headers), Lines(proxied.Headers));
            Assert.Equal(direct.Content, proxied.Content);
        }
    }

    [ProgramFact("nginx")]
    public async Task A_request_that_kills_the_application_is_not_repeated_and_fails_no_other_request()
    {
        await using var site = await StartAsync();
        for (var round = 0; round < Rounds; round++)
        {
            var visit = NextVisit();
            var last = visit.Method == "HEAD" ? Death.BeforeResponse : Death.DuringResponse;
            visit = visit with { Death = Pick(Death.BeforeContent, Death.BeforeResponse, last) };

            // The proxy then has idle connections on which it could repeat the request.
            var others = await Task.WhenAll(Enumerable.Repeat(visit with { Death = Death.Never }, 3).Select(site.SendAsync));
            var deadly = await site.SendAsync(visit);

            Assert.All(others, other => Assert.Equal((visit.Status, 1), (other.Status, other.Arrivals.Count)));
            var allowed = visit.Method is "GET" or "HEAD" ? 2 : 1;
            Assert.True(deadly.Arrivals.Count <= allowed, $"{visit} arrived {deadly.Arrivals.Count} times");
            Assert.False(deadly.Arrivals.IsEmpty, $"{visit}: {deadly.Status} {deadly.Content}");
            Assert.True(deadly.Status is 0 or 503, $"{visit}: {deadly.Status}");
        }
    }

    [ProgramFact("nginx")]
    public async Task A_path_and_a_login_protect_what_they_name_in_any_spelling()
    {
        await using var site = await StartAsync();
        string[] parts = ["webhook", "webhook", "%77ebhook", "admin", "..", "%2e%2E", ".%2e", "..;", ".", "", "a..b"];
        var password = ("Authorization", $"Basic {Convert.ToBase64String(Encoding.ASCII.GetBytes("ana:secret"))}");
        var served = 0;
        for (var round = 0; round < 2 * Rounds; round++)
        {
            var path = $"/{Pick(parts)}{Repeat(3, () => Pick("/", "/", "/", "%2F", "%5c", "\\") + Pick(parts))}";
            var hook = await site.SendAsync(NextHttpVisit() with { Host = "hooks.example", Target = path, ContentBytes = null });

            var segments = Uri.UnescapeDataString(path).Split('/', '\\', ';');
            var isBelow = $"{path}/".StartsWith("/webhook/", StringComparison.Ordinal) && !segments.Intersect([".", ".."]).Any();
            Assert.True(isBelow ? hook.Arrivals.Count == 1 : hook.Arrivals.IsEmpty && hook.Status is 400 or 404, path);
            served += hook.Arrivals.Count;
        }

        Assert.InRange(served, 10, Rounds);
        for (var round = 0; round < Rounds / 3; round++)
        {
            var host = Pick(
                "admin.wild.example",
                "ADMIN.Wild.example",
                "admin.wild.example.:443",
                "a.b.wild.example",
                "staff.example"
            );
            var visit = NextHttpVisit() with { Host = host, ContentBytes = null };
            var accept = visit.Headers[^1];
            var stranger = await site.SendAsync(
                visit with
                {
                    Headers = [accept, ("Pryvd-Login", "yes"), ("Pryvd-Passed", "yes")],
                }
            );
            var member = await site.SendAsync(visit with { Headers = [accept, password] });
            var neighbour = await site.SendAsync(visit with { Host = "www.wild.example", Headers = [accept, password] });

            Assert.Equal((401, 0), (stranger.Status, stranger.Arrivals.Count));
            Assert.DoesNotContain("authorization", Assert.Single(member.Arrivals).Headers);
            Assert.Contains("authorization", Assert.Single(neighbour.Arrivals).Headers);
        }
    }

    private static async Task<ProxySite> StartAsync()
    {
        var site = new ProxySite();
        const string routes = "shop.example: http, hooks.example/webhook: http, '*.wild.example': http";
        site.Run("shop", ProxySite.ApplicationPort, routes, "n2", "n3");
        site.Run("grpc", ProxySite.GrpcPort, "grpc.example: http", "n2", "n3");
        site.Run("moved", ProxySite.MovedPort, "moved.example: http, staff.example: http", "n2");
        foreach (var host in (string[])["admin.wild.example", "A.b.wild.example.", "staff.example"])
        {
            site.Set("cluster", $"https.login.{host}", "bob:other ana:secret");
        }

        try
        {
            await site.StartAsync();
            return site;
        }
        catch
        {
            await site.DisposeAsync();
            throw;
        }
    }

    private static string Lines(IEnumerable<KeyValuePair<string, string>> headers) =>
        string.Join(
            '\n',
            headers.ExceptBy(Framing, header => header.Key).Select(header => $"{header}").Order(StringComparer.Ordinal)
        );

    private Visit NextVisit() =>
        _random.Next(5) > 0
            ? NextHttpVisit()
            : NextHttpVisit() with
            {
                Host = "grpc.example",
                Protocol = Protocol.Grpc,

                // The proxy leaves this spelling to servers of gRPC, which do not take it for another.
                Headers =
                [
                    ("Token", new string('v', Pick(1, 30_000))),
                    (Pick(Array.FindAll(ForgedHeaders, name => name != "X_Rewrite_URL")), "forged"),
                ],
                Method = "POST",
                Hints = 0,
                ContentBytes = Pick(5, 70_000, 1_000_000),
                AnnouncesLength = false,
                Status = 200,
                ResponseBytes = Pick(10, 300_000),
                TrailerBytes = Pick(1, 12_000),
            };

    private Visit NextHttpVisit()
    {
        var method = Pick(Methods);
        var target = $"/{Repeat(4, () => $"{Pick(Segments)}/")}{Pick(Segments)}{Pick("", "?", "?a=%20&a=/../b+c")}";

        // A path that leads above the root is invalid.
        target = Uri.UnescapeDataString(target).Contains("..", StringComparison.Ordinal) ? $"/a/b/c/d/e{target}" : target;
        var contentBytes = method is "GET" or "HEAD" or "OPTIONS"
            ? null
            : Pick<int?>(null, 0, 10, 10, 99_999, 100_000, 1_000_000);
        var isPage = _random.Next(3) == 0;
        return new Visit(Pick("shop.example", "shop.example:8443", "Shop.Example", "moved.example"), method, target)
        {
            Protocol = Pick(Protocol.Http1, Protocol.Http2),
            Headers =
            [
                (Pick("Cookie", "X_Token", "Authorization", "Waits"), new string('v', Pick(1, 100, 30_000))),
                (Pick(ForgedHeaders), "forged"),
                ("Accept", isPage ? "text/html,*/*;q=0.8" : Pick("*/*", "image/png")),
            ],
            Hints = isPage && method != "HEAD" ? _random.Next(3) : 0,
            ContentBytes = contentBytes,
            AnnouncesLength = _random.Next(2) == 0,
            Pauses = contentBytes != 0 && _random.Next(3) == 0,
            Status = Pick(200, 200, 200, 302, 404, 418, 500, 502, 503),
            ResponseHeaders = [(Pick("Set-Cookie", "X_Answer", "Link"), new string('w', Pick(1, 100, 12_000)))],
            ResponseBytes = Pick(10, 10, 300_000),
        };
    }

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private string Repeat(int max, Func<string> next) =>
        string.Concat(Enumerable.Range(0, _random.Next(max + 1)).Select(_ => next()));
}
