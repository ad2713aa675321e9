using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pryvd.Specs;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Outside.Proxy;

/// <summary>T4: what the proxy adds to a request, with real nginx.</summary>
[Trait("Length", "Slow")]
public sealed class ProxyBehaviourTests
{
    private static readonly Visit Shop = new("shop.example");

    [ProgramFact("nginx")]
    public async Task Requests_share_their_connections_to_the_application()
    {
        await using var site = new ProxySite();
        await StartAsync(site);

        var connections = new HashSet<string>();
        foreach (var method in Enumerable.Repeat<string[]>(["GET", "POST", "DELETE"], 40).SelectMany(methods => methods))
        {
            connections.Add(Assert.Single((await site.SendAsync(Shop with { Method = method })).Arrivals).Connection);
        }

        Assert.InRange(connections.Count, 1, 30);
    }

    [ProgramFact("nginx")]
    public async Task The_usual_requests_pass_the_proxy_once()
    {
        await using var site = new ProxySite();
        await StartAsync(site);
        (string Method, int? Bytes)[] kinds = [("GET", null), ("DELETE", null), ("PATCH", 10), ("PUT", 10), ("PUT", 100_000)];

        foreach (var (method, bytes) in kinds)
        {
            await site.SendAsync(Shop with { Method = method, ContentBytes = bytes });
            await site.SendAsync(Shop with { Method = method, ContentBytes = bytes, Protocol = Protocol.Http2 });
        }

        await Within.UntilAsync(() => site.Proxy.AccessLog.Count('\n') == 2 * kinds.Length);
        Assert.Equal(2 * kinds.Length, CountDirectRequests(site));
    }

    [ProgramFact("nginx")]
    public async Task The_first_pages_with_Early_Hints_load_on_a_busy_site()
    {
        await using var site = new ProxySite();
        site.Set("cluster", "https.login.staff.example", "ana:secret");
        await StartAsync(site);
        var stranger = new Visit("staff.example") { Protocol = Protocol.Http2, Headers = [("Accept", "text/html")] };
        var page = stranger with { Headers = [.. stranger.Headers, ("Authorization", "Basic YW5hOnNlY3JldA==")] };
        var form = page with { Method = "POST", ContentBytes = 10 };

        foreach (var hints in Enumerable.Repeat(0, 10).Append(1))
        {
            var visits = Enumerable.Range(0, 60).Select(number => (number % 2 == 0 ? page : form) with { Hints = hints });
            var exchanges = await Task.WhenAll(visits.Append(stranger).Select(site.SendAsync));

            Assert.Equal(401, exchanges[^1].Status);
            Assert.All(exchanges[..^1], exchange => Assert.Equal((200, 1), (exchange.Status, exchange.Arrivals.Count)));
        }
    }

    /// <summary>Before version 1.29, nginx would leave the response to a HEAD with Early Hints to the connection's next request.</summary>
    [ProgramFact("nginx")]
    public async Task No_request_follows_a_HEAD_on_its_connection()
    {
        await using var site = new ProxySite();
        await StartAsync(site);

        var connections = new HashSet<string>();
        for (var round = 0; round < 10; round++)
        {
            var head = await site.SendAsync(Shop with { Method = "HEAD" });
            Assert.True(connections.Add(Assert.Single(head.Arrivals).Connection));
            Assert.Equal("close", Assert.Single(head.Arrivals).Headers["connection"]);
        }
    }

    [ProgramFact("nginx")]
    public async Task A_page_with_Early_Hints_loads_and_keeps_its_cookie_its_redirect_and_its_target()
    {
        await using var site = new ProxySite();
        site.Run("blog", 9103, "blog.example: { port: http, sticky: true }", "n2");
        site.Set("cluster", "https.behind", site.Visitor);
        await StartAsync(site);
        await site.Application.ListenAsync(site.Address(2), 9103);
        var page = new Visit("blog.example")
        {
            Headers = [("Accept", "text/html"), ("X-Forwarded-Proto", "https")],
            Hints = 2,
            Status = 302,
            ResponseHeaders = [("Location", "http://blog.example:9103/a")],
        };

        var ofBrowser = await site.SendAsync(page with { Protocol = Protocol.Http2 });
        var ofCurl = await site.SendAsync(page with { Protocol = Protocol.Http2, Headers = [("Accept", "*/*")] });
        var ofBalancer = await site.SendAsync(page, "http", 1, ProxySite.HttpPort);

        Assert.All([ofBrowser, ofCurl, ofBalancer], exchange =>
        {
            Assert.True(exchange.Status == 302, $"{exchange.Status} {exchange.Content} {site.Proxy.Output}");
            Assert.Single(exchange.Arrivals);
            Assert.Equal("https://blog.example/a", exchange.Headers["location"]);
            Assert.Matches("^pryvd_sticky=[^,]*$", exchange.Headers["set-cookie"]);
        });
        await Within.UntilAsync(() => Regex.Count(site.Proxy.AccessLog, ":9103\",\"status\":302") == 3);
    }

    [ProgramFact("nginx")]
    public async Task Requests_without_content_wait_for_an_instance_that_starts()
    {
        await using var site = new ProxySite();
        site.Run("late", 9103, "late.example: http", "n2");
        await StartAsync(site);
        string[] methods = ["GET", "HEAD", "DELETE", "POST"];

        var waiting = methods.Select(method => site.SendAsync(new Visit("late.example", method))).ToList();
        var upload = await site.SendAsync(new Visit("late.example", "PUT") { ContentBytes = 100_000 });
        await site.Application.ListenAsync(site.Address(2), 9103);

        Assert.Equal(503, upload.Status);
        Assert.Equal(methods, (await Task.WhenAll(waiting)).Select(exchange => Assert.Single(exchange.Arrivals).Method));
    }

    [ProgramFact("nginx")]
    public async Task Any_request_waits_until_its_route_has_a_target_and_arrives_once()
    {
        await using var site = new ProxySite();
        site.Run("late", ProxySite.MovedPort + 1, "late.example: http", "n2");
        site.Run("stream", ProxySite.GrpcPort, "grpc.example: http", "n2");
        Array.ForEach(["late", "stream"], name => site.World.Report(name, 0, "unhealthy"));
        await StartAsync(site);
        await site.Application.ListenAsync(site.Address(2), ProxySite.MovedPort + 1);
        var get = new Visit("late.example");
        Visit[] visits =
        [
            get,
            get with
            {
                Protocol = Protocol.Http2,
                Headers = [("Accept", "text/html")],
                Hints = 1,
            },
            get with
            {
                Method = "DELETE",
            },
            get with
            {
                Method = "PUT",
                ContentBytes = 10,
            },
            get with
            {
                Method = "PUT",
                ContentBytes = 300_000,
                AnnouncesLength = false,
                Pauses = true,
            },
            get with
            {
                Method = "POST",
                ContentBytes = 1_000_000,
                Protocol = Protocol.Http2,
            },
            new("grpc.example", "POST")
            {
                Protocol = Protocol.Grpc,
                ContentBytes = 70_000,
                AnnouncesLength = false,
            },
        ];

        var waiting = visits.Select(site.SendAsync).ToList();
        await site.ReloadAsync();
        Assert.DoesNotContain(waiting, exchange => exchange.IsCompleted);
        Array.ForEach(["late", "stream"], name => site.World.Report(name, 0, "healthy"));
        await site.Proxy.ReloadAsync();

        Assert.All(await Task.WhenAll(waiting), exchange =>
        {
            Assert.True(exchange.Status == 200, $"{exchange.Visit}: {exchange.Status} {site.Proxy.Output}");
            var arrival = Assert.Single(exchange.Arrivals);
            var content = SHA256.HashData(Visit.Bytes(exchange.Visit.ContentBytes ?? 0));
            Assert.Equal((exchange.Visit.Method, Convert.ToHexString(content)), (arrival.Method, arrival.Content));
        });
    }

    /// <summary>The shortest of several delays counts, because a busy machine can only add to it.</summary>
    [ProgramFact("nginx")]
    public async Task A_waiting_request_goes_on_as_soon_as_its_target_listens()
    {
        await using var site = new ProxySite();
        var ports = Enumerable.Range(9110, 5).ToList();
        ports.ForEach(port => site.Run($"late{port}", port, $"late{port}.example: http", "n2"));
        await StartAsync(site);

        var delays = new List<TimeSpan>();
        foreach (var port in ports)
        {
            var waiting = site.SendAsync(new Visit($"late{port}.example"));
            Assert.Equal(503, (await site.SendAsync(new Visit($"late{port}.example", "PUT") { ContentBytes = 100_000 })).Status);
            await site.Proxy.ReloadAsync();
            await site.Application.ListenAsync(site.Address(2), port);
            var listensSince = Stopwatch.GetTimestamp();
            Assert.Equal(200, (await waiting).Status);
            delays.Add(Stopwatch.GetElapsedTime(listensSince));
        }

        Assert.InRange(delays.Min().TotalMilliseconds, 0, 100);
    }

    /// <summary>Only the second proxy is reloaded, as if the daemon of the first one were down.</summary>
    [ProgramFact("nginx")]
    public async Task After_its_wait_a_request_goes_to_another_proxy_or_gets_the_away_page()
    {
        await using var site = new ProxySite();
        site.Run("late", 9103, "late.example: http", "n2");
        site.Run("dead", 9104, "dead.example: http", "n2");
        site.World.Report("late", 0, "unhealthy");
        await StartAsync(site);
        await site.Application.ListenAsync(site.Address(2), 9103);
        site.World.Report("late", 0, "healthy");
        await site.Second.ReloadAsync();
        Visit[] visits = [new("late.example", "DELETE"), new("late.example", "POST") { ContentBytes = 10 }, new("dead.example")];

        var exchanges = await Task.WhenAll(visits.Select(site.SendAsync));

        Assert.Equal([(200, 1), (200, 1), (503, 0)], exchanges.Select(exchange => (exchange.Status, exchange.Arrivals.Count)));
    }

    [ProgramFact("nginx")]
    public async Task Logs_name_the_target_but_neither_the_visitor_nor_the_query()
    {
        await using var site = new ProxySite();
        await StartAsync(site);

        await site.SendAsync(new Visit("shop.example", "DELETE", "/a?token=secret") { Death = Death.BeforeResponse });

        var target = $"{site.Address(2)}:{ProxySite.ApplicationPort}";
        await Within.UntilAsync(() => site.Proxy.Output.Contains(target, StringComparison.Ordinal));
        await Within.UntilAsync(() => site.Proxy.AccessLog.Contains($"{target}\",\"status\":503", StringComparison.Ordinal));
        Assert.DoesNotMatch($"secret|{Regex.Escape(site.Visitor)}|_hash", site.Proxy.Output + site.Proxy.AccessLog);
    }

    [ProgramFact("nginx")]
    public async Task Redirects_to_the_applications_own_address_lead_to_the_site()
    {
        await using var site = new ProxySite();
        const string yaml = """
            component: box
            parts: { web: { image: app } }
            ports: { http: { part: web, node: 9103, port: 8080 } }
            routes: { box.example: http }
            """;
        var hash = new string('a', 64);
        var images = new Dictionary<string, ArtifactInfo> { ["app"] = new(hash, 1, $"sha256:{hash}") };
        site.World.Ok(ComponentCommandBuilder.Put(SpecFiles.Read([new SpecFile("box.yaml", yaml, images)]).Specs[0]));
        site.World.Decide("place", "box", 0, "n2");
        site.World.Report("box", 0, "healthy");
        await StartAsync(site);
        await site.Application.ListenAsync(site.Address(2), 9103);
        (string Host, string Sent, string Expected)[] redirects =
        [
            ("box.example", "http://box.example/a", "https://box.example/a"),
            ("box.example", "http://box.example:8080/a", "https://box.example/a"),
            ("box.example", "https://box.example:9103/a", "https://box.example/a"),
            ("box.example:8443", "http://box.example:8443/a", "https://box.example:8443/a"),
            ("box.example", "http://box.example:9000/a", "http://box.example:9000/a"),
            ("box.example", "http://other.example/a", "http://other.example/a"),
        ];

        foreach (var (host, sent, expected) in redirects)
        {
            foreach (var method in (string[])["GET", "PUT"])
            {
                var exchange = await site.SendAsync(
                    new Visit(host, method) { Status = 302, ResponseHeaders = [("Location", sent)] }
                );
                Assert.Equal(expected, exchange.Headers["location"]);
            }
        }
    }

    [ProgramFact("nginx")]
    public async Task A_path_without_a_route_is_not_found_but_challenges_and_checks_are_answered()
    {
        await using var site = new ProxySite();
        site.Run("api", 9103, "api.example/api: http", "n2");
        site.Set("cluster", "https.login.shop.example", "ana:secret");
        await StartAsync(site);
        var challenge = Shop with { Target = "/.well-known/acme-challenge/pryvd" };

        Assert.Equal(404, (await site.SendAsync(new Visit("api.example", Target: "/favicon.ico"))).Status);
        Assert.Equal(200, (await site.SendAsync(Shop with { Target = "/alive" }, "http", 1, ProxySite.HttpPort)).Status);
        Assert.Equal(204, (await site.SendAsync(challenge, "http", 1, ProxySite.HttpPort)).Status);
        Assert.Equal(204, (await site.SendAsync(challenge)).Status);
    }

    [ProgramFact("nginx")]
    public async Task A_balancer_that_ends_TLS_is_trusted_only_if_it_is_listed()
    {
        var visit = Shop with { Headers = [("X-Forwarded-For", "192.0.2.1, 192.0.2.9"), ("X-Forwarded-Proto", "https")] };
        foreach (var isListed in (bool[])[true, false])
        {
            await using var site = new ProxySite();
            site.Set("cluster", "https.behind", isListed ? site.Visitor : site.Address(8));
            site.Set("cluster", "https.login.staff.example", "ana:secret");
            await StartAsync(site);
            var stranger = visit with { Host = "staff.example", Headers = [.. visit.Headers, ("Pryvd_Login", "yes")] };

            var plain = await site.SendAsync(visit, "http", 1, ProxySite.HttpPort);

            Assert.Equal(isListed ? 200 : 308, plain.Status);
            Assert.All(plain.Arrivals, arrival => Assert.Equal("192.0.2.9", arrival.Headers["x-real-ip"]));
            Assert.Equal(isListed ? "192.0.2.9" : site.Visitor, AddressIn(await site.SendAsync(visit)));
            Assert.Equal(isListed ? 401 : 308, (await site.SendAsync(stranger, "http", 1, ProxySite.HttpPort)).Status);
            Assert.Equal(308, (await site.SendAsync(Shop, "http", 1, ProxySite.HttpPort)).Status);
        }
    }

    [ProgramFact("nginx")]
    public async Task A_balancer_that_passes_TCP_names_the_visitor_with_the_PROXY_protocol()
    {
        const string prelude = "PROXY TCP4 192.0.2.7 192.0.2.100 4711 443\r\n";
        var visit = Shop with { Protocol = Protocol.Http2, Headers = [("X-Forwarded-For", "192.0.2.9")] };
        foreach (var isListed in (bool[])[true, false])
        {
            await using var site = new ProxySite();
            site.Set("cluster", "https.proxy_protocol", isListed ? site.Visitor : site.Address(8));
            await StartAsync(site);

            Assert.Equal(
                isListed ? "192.0.2.7" : site.Visitor,
                AddressIn(await site.SendAsync(visit, "https", 1, 7443, prelude))
            );
            Assert.Equal(site.Visitor, AddressIn(await site.SendAsync(visit)));
            Assert.Equal(308, (await site.SendAsync(visit, "http", 1, 7480, prelude)).Status);
        }
    }

    private static int CountDirectRequests(ProxySite site) =>
        Regex.Count(site.Proxy.AccessLog, Regex.Escape($"\"upstream\":\"{site.Address(2)}:{ProxySite.ApplicationPort}\""));

    private static string AddressIn(Exchange exchange) => Assert.Single(exchange.Arrivals).Headers["x-real-ip"];

    private static Task StartAsync(ProxySite site)
    {
        site.Run("shop", ProxySite.ApplicationPort, "shop.example: http, staff.example: http", "n2");
        return site.StartAsync();
    }
}
