using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>G2, R5: a component of three nodes is updated while 200 requests a second come in through nginx.</summary>
public sealed class UpdateUnderLoadTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan RequestInterval = TimeSpan.FromMilliseconds(5);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(10) };
    private readonly string _proxied = $"127.0.0.1:{FreePort()}";

    [Fact]
    [Trait("requirement", "G2")]
    [Trait("Length", "Long")]
    public async Task G2_three_nodes_are_updated_in_less_than_a_minute_and_no_request_fails()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync("one");
        using var nginx = await ProxyAsync();
        using var stop = new CancellationTokenSource();
        try
        {
            var load = LoadAsync(stop.Token);
            var began = Stopwatch.GetTimestamp();
            await ApplyAsync("two");
            var took = Stopwatch.GetElapsedTime(began);
            await stop.CancelAsync();
            var answers = await load;

            Measured($"three nodes updated under {answers.Count / took.TotalSeconds:F0} requests a second", took);
            Assert.True(took < TimeSpan.FromMinutes(1), $"the update took {took}");
            Assert.All(answers, answer => Assert.Contains(answer, (string[])["one\n", "two\n"]));
            Assert.True(answers.Count > 100 * took.TotalSeconds, $"only {answers.Count} requests were made");
            Assert.Equal("two\n", await _http.GetStringAsync(new Uri($"http://{_proxied}/")));
        }
        finally
        {
            nginx.Kill();
            _http.Dispose();
        }
    }

    /// <summary>Sends one request every 5 ms, without waiting for earlier responses.</summary>
    private async Task<IReadOnlyList<string>> LoadAsync(CancellationToken stop)
    {
        var requests = new List<Task<string>>();
        using var timer = new PeriodicTimer(RequestInterval);
        using var ending = stop.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            requests.Add(RequestAsync());
        }

        return await Task.WhenAll(requests);
    }

    private async Task<string> RequestAsync()
    {
        try
        {
            using var reply = await _http.GetAsync(new Uri($"http://{_proxied}/"));
            return reply.IsSuccessStatusCode ? await reply.Content.ReadAsStringAsync() : $"{reply.StatusCode}";
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return failure.Message;
        }
    }

    /// <summary>
    /// Starts an nginx in front of the instances that, as on many sites, tries the next instance when one does not answer.
    /// </summary>
    private async Task<Process> ProxyAsync()
    {
        var routes = (await Nodes[0].CliJson("route", "list"))
            .Ok()
            .Json.GetProperty("routes")
            .EnumerateArray()
            .First()
            .GetProperty("targets")
            .EnumerateArray();
        var servers = string.Concat(
            routes.Select(target =>
                $"server {target.GetProperty("address").GetString()}:{target.GetProperty("port").GetInt32()} max_fails=0; "
            )
        );
        var folder = Directory.CreateDirectory(Nodes[0].PathOf("proxy")).FullName;
        var file = Path.Combine(folder, "nginx.conf");
        await File.WriteAllTextAsync(
            file,
            Configuration(
                folder,
                $$"""
                upstream site { {{servers}} }
                server { listen {{_proxied}}; location / { proxy_pass http://site; proxy_next_upstream error timeout; } }
                """
            )
        );
        var nginx = Process.Start(
            new ProcessStartInfo(File.Exists("/usr/sbin/nginx") ? "/usr/sbin/nginx" : "nginx", ["-p", folder, "-c", file])
        )!;
        await Until.Holds("nginx passes requests on", async () => await RequestAsync() == "one\n", TimeSpan.FromSeconds(20));
        return nginx;
    }

    private async Task ApplyAsync(string text)
    {
        var file = Nodes[0].PathOf("site.yaml");
        var server = $"server {{ listen $PRYVD_BIND:$PRYVD_PORT_HTTP; location / {{ return 200 \\\"{text}\\n\\\"; }} }}";
        var configuration = Configuration("$PRYVD_DATA", server).ReplaceLineEndings(" ");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: site
            count: 3
            command:
              - sh
              - -c
              - |
                mkdir -p "$PRYVD_DATA/tmp" && echo "{{configuration}}" > "$PRYVD_DATA/nginx.conf"
                exec nginx -p "$PRYVD_DATA" -c "$PRYVD_DATA/nginx.conf"
            ports: { http: auto }
            checks: [{ http: /, every: 500ms }]
            routes: { site.example: http }
            update: { healthy_for: 1s }

            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "100s")).Ok();
    }

    private static string Configuration(string folder, string servers) =>
        $$"""
            daemon off; master_process off; pid {{folder}}/nginx.pid; error_log stderr; events { worker_connections 1024; }
            http { access_log off; client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
            {{servers}} }
            """;

    private static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return int.Parse(listener.LocalEndpoint.ToString()!.Split(':')[^1], CultureInfo.InvariantCulture);
    }
}
