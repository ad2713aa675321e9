using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R3, R6, R7, H2, T1: the unmodified examples core, registry, redis-server and nginx on three real daemons.</summary>
public sealed class ExampleTests(ITestOutputHelper output) : ClusterTest(output), IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(30) };

    [Fact]
    [Trait("requirement", "R6")]
    [Trait("requirement", "T1")]
    public async Task R6_T1_a_users_events_are_there_after_the_registry_moved_and_a_core_was_added()
    {
        await Nodes.FormThreeAsync();

        // The registry is restarted if its lease expires, which a busy machine or an election must not cause.
        (await Nodes[0].Cli("var", "set", "pryvd.dead_timeout_ms=10000")).Ok();
        await Nodes.RaiseElectionTimeoutAsync();
        (await Nodes[0].Cli("component", "apply", Example("core"), Example("registry"), "--yes", "--timeout", "50s")).Ok();
        var core = await CreateUserAsync("ada");
        var posted = await _http.PostAsJsonAsync(new Uri($"{core}/users/ada/events"), new { kind = "note", text = "first" });
        Assert.Equal(HttpStatusCode.Created, posted.StatusCode);

        // The registry learns of a third core immediately and is not restarted.
        var registry = await InstanceAsync("registry");
        var three = Path.Combine(Path.GetDirectoryName(Example("core"))!, $"three-{Guid.NewGuid():N}.yaml");
        try
        {
            await File.WriteAllTextAsync(
                three,
                (await File.ReadAllTextAsync(Example("core"))).Replace("count: 2", "count: 3", StringComparison.Ordinal)
            );
            (await Nodes[0].Cli("component", "apply", three, "--yes", "--timeout", "50s")).Ok();
        }
        finally
        {
            File.Delete(three);
        }

        await Until.Holds(
            "the registry knows three cores",
            async () => (await GetAsync("registry.example", "/cores"))?.GetArrayLength() == 3,
            Timeout
        );
        Assert.Equal(
            registry.GetProperty("generation").GetInt64(),
            (await InstanceAsync("registry")).GetProperty("generation").GetInt64()
        );
        Assert.Single((await Nodes[0].Cli("logs", "registry/0")).Ok().Out.Split('\n'), line =>
            line.Contains("the registry serves", StringComparison.Ordinal)
        );

        // Kill the registry's node. The registry may run anywhere, but a core on that node waits there with its data.
        var dead = Nodes.Nodes.Single(n => n.Name == registry.GetProperty("node").GetString());
        NodeProcesses.KillAll(dead);
        await Until.Holds(
            "the registry is routed to on another node",
            async () =>
                await TargetAsync("registry.example") is { } target && target.GetProperty("node").GetString() != dead.Name,
            Timeout
        );
        await dead.StartAsync();
        await Until.Holds(
            "the new registry finds the user where it was",
            async () => (await GetAsync("registry.example", "/users/ada"))?.GetProperty("url").GetString() == core,
            Timeout
        );

        // The user's core may have run on the killed node. The registry names it even while it is still starting.
        var events = default(JsonElement);
        await Until.Holds(
            "the user's core answers",
            async () => (events = await GetAsync($"{core}/users/ada/events") ?? default).ValueKind == JsonValueKind.Array,
            Timeout
        );
        Assert.Equal("first", Assert.Single(events.EnumerateArray()).GetProperty("body").GetProperty("text").GetString());
    }

    [Fact]
    [Trait("requirement", "R7")]
    public async Task R7_a_cache_and_a_proxy_of_the_distribution_are_components_like_any_other()
    {
        await Nodes.FormOneAsync();
        (await Nodes[0].CliWithInput("hush", "var", "set", "--secret", "redis.password=-")).Ok();
        (await Nodes[0].Cli("component", "apply", Example("redis"), Example("nginx"), "--yes", "--timeout", "50s")).Ok();

        var page = await _http.GetStringAsync(new Uri($"http://{await AddressAsync("www.example")}/"));
        Assert.Equal($"nginx on {Nodes[0].Name}\n", page);

        // The proxy follows changes to the routes. Its user is removed from the file, because that user cannot access this test's
        // folders.
        var proxy = Nodes[0].PathOf("proxy.yaml");
        await File.WriteAllTextAsync(
            proxy,
            (await File.ReadAllTextAsync(Example("nginx", "proxy"))).Replace("user: www-data\n", "", StringComparison.Ordinal)
        );
        (await Nodes[0].Cli("component", "apply", proxy, "--yes", "--timeout", "30s")).Ok();
        Assert.Equal(page, await ThroughProxyAsync("www.example"));
        Assert.Null(await ThroughProxyAsync("other.example"));
        await Until.Holds(
            "T3: the requests are counted, by the instance that answered",
            async () =>
            {
                var traffic = (await Nodes[0].CliJson("traffic")).Ok().Json.GetProperty("traffic").EnumerateArray().ToList();
                return traffic.Exists(item =>
                        item.GetProperty("host").GetString() == "www.example"
                        && item.GetProperty("instance").GetString() == "nginx/0"
                        && item.GetProperty("request_rate").GetDouble() > 0
                    ) && traffic.Exists(item => item.GetProperty("host").ValueKind == JsonValueKind.Null);
            },
            Timeout
        );
        await Until.Holds(
            "they are also among those of the last hour",
            async () =>
                await ThroughProxyAsync("www.example") == page
                && (await Nodes[0].CliJson("traffic", "--since", "1h"))
                    .Ok()
                    .Json.GetProperty("hosts")
                    .EnumerateArray()
                    .Any(item =>
                        item.GetProperty("host").GetString() == "www.example" && item.GetProperty("requests").GetDouble() > 0
                    ),
            Timeout
        );
        (await Nodes[0].Cli("component", "stop", "nginx", "--yes")).Ok();
        await Until.Holds(
            "the proxy knows that nobody serves the page",
            async () => await ThroughProxyAsync("www.example") is null,
            Timeout
        );
        var redis = (await AddressAsync("redis.example")).Split(':');
        using var client = new System.Net.Sockets.TcpClient(
            redis[0],
            int.Parse(redis[1], System.Globalization.CultureInfo.InvariantCulture)
        );
        await client.GetStream().WriteAsync("PING\r\nAUTH hush\r\nPING\r\n"u8.ToArray());
        using var answers = new StreamReader(client.GetStream());
        Assert.StartsWith("-NOAUTH", await answers.ReadLineAsync(), StringComparison.Ordinal);
        Assert.Equal("+OK", await answers.ReadLineAsync());
        Assert.Equal("+PONG", await answers.ReadLineAsync());
        await Until.Holds(
            "what redis said can be read on any node",
            async () =>
                (await Nodes[0].Cli("logs", "redis/0")).Out.Contains("Ready to accept connections", StringComparison.Ordinal),
            Timeout
        );
    }

    public new void Dispose()
    {
        foreach (var node in Nodes.Nodes)
        {
            NodeProcesses.KillAll(node);
        }

        _http.Dispose();
        base.Dispose();
    }

    /// <summary>Returns the path of an example's component file in the checkout that the tests were built from.</summary>
    internal static string Example(string name, string? file = null)
    {
        for (var at = new DirectoryInfo(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "Pryvd.sln")))
            {
                return Path.Combine(at.FullName, "examples", name, (file ?? name) + ".yaml");
            }
        }

        throw new DirectoryNotFoundException("no Pryvd.sln above the tests");
    }

    /// <summary>Returns the example proxy's response for a host name, or null on an error status.</summary>
    private async Task<string?> ThroughProxyAsync(string host)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri($"http://{Nodes[0].Listen.Address}:8080/"))
        {
            Headers = { Host = host },
        };
        using var reply = await _http.SendAsync(request);
        return reply.IsSuccessStatusCode ? await reply.Content.ReadAsStringAsync() : null;
    }

    /// <summary>Creates a user through the registry and returns the URL of the user's core.</summary>
    private async Task<string> CreateUserAsync(string user)
    {
        var created = await _http.PutAsync(new Uri($"http://{await AddressAsync("registry.example")}/users/{user}"), null);
        Assert.Equal(HttpStatusCode.OK, created.StatusCode);
        return (await created.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("url").GetString()!;
    }

    private async Task<JsonElement> InstanceAsync(string component) =>
        (await Nodes.Running.First().CliJson("component", "show", component))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")
            .EnumerateArray()
            .First();

    /// <summary>Returns the host's first route target according to a running node, or null if it has none.</summary>
    private async Task<JsonElement?> TargetAsync(string host)
    {
        var routes = (await Nodes.Running.First().CliJson("route", "list")).Ok().Json.GetProperty("routes").EnumerateArray();
        var targets = routes
            .Where(r => r.GetProperty("host").GetString() == host)
            .SelectMany(r => r.GetProperty("targets").EnumerateArray())
            .ToList();
        return targets.Count > 0 ? targets[0] : null;
    }

    private async Task<string> AddressAsync(string host)
    {
        JsonElement? target = null;
        await Until.Holds($"{host} is routed", async () => (target = await TargetAsync(host)) is not null, Timeout);
        return $"{target!.Value.GetProperty("address").GetString()}:{target.Value.GetProperty("port").GetInt32()}";
    }

    private async Task<JsonElement?> GetAsync(string host, string path) =>
        await GetAsync($"http://{await AddressAsync(host)}{path}");

    /// <summary>Returns null if the request fails.</summary>
    private async Task<JsonElement?> GetAsync(string address)
    {
        try
        {
            return await _http.GetFromJsonAsync<JsonElement>(new Uri(address));
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return null;
        }
    }
}
