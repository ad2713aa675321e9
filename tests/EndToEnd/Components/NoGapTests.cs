using System.Collections.Concurrent;
using System.Net.Sockets;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A compose project with one web container is deployed again and again under load, through the example proxy.</summary>
public sealed class NoGapTests(ITestOutputHelper output) : ClusterTest(output)
{
    // The web server listens only after a second, and drops its open requests when it is stopped. Only its last version has a
    // health check.
    private const string Project = """
        name: shop
        x-pryvd: { routes: { shop.example: web }, update: { healthy_for: 3s } }
        services:
          web:
            image: localhost/tiny:1
            command:
              - sh
              - -c
              - |
                busybox mkdir /tmp/cgi-bin
                echo '#!/bin/sh
                sleep $$QUERY_STRING; echo Content-Type: text/plain; echo; echo version @VERSION' > /tmp/cgi-bin/page
                busybox chmod +x /tmp/cgi-bin/page
                sleep 1
                busybox httpd -f -p 80 -h /tmp &
                @WEB
            ports: ["18411:80"]
            depends_on: { migrate: { condition: service_completed_successfully } }
            stop_grace_period: 100ms
            restart: always
            deploy: { update_config: { order: start-first } }
            x-pryvd: { restart: { loop_crashes: 2 } }
            @CHECK
          worker:
            image: localhost/tiny:1
            command: [sh, -c, 'echo worker@VERSION >> /log/starts; exec sleep 1000']
            volumes: ["log:/log"]
            depends_on: { migrate: { condition: service_completed_successfully } }
            stop_grace_period: 100ms
            restart: always
          migrate:
            image: localhost/tiny:1
            command: [sh, -c, 'echo migration of @VERSION; @MIGRATE']
            depends_on: [db]
          db:
            image: localhost/tiny:1
            command: [sh, -c, 'echo db >> /log/starts; exec sleep 1000']
            volumes: ["log:/log"]
            stop_grace_period: 100ms
            restart: always
        volumes: { log: {} }
        """;

    private const string HealthCheck =
        "healthcheck: { test: [CMD, busybox, wget, -q, -O, /dev/null, 'http://127.0.0.1/cgi-bin/page?0'], interval: 1s }";

    private const int SlowSeconds = 5;
    private const int Rate = 20;

    private readonly ConcurrentQueue<string> _answers = [];

    [ContainerFact]
    public async Task No_request_fails_and_a_bad_version_gets_none()
    {
        var engine = Own(ContainerEngine.New());
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket } }
        );
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), "localhost/tiny:1");
        engine.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        (await DeployAsync(1)).Ok();
        using var door = await OpenDoorAsync();
        using var stop = new CancellationTokenSource();
        var load = SendRequestsAsync(door, stop.Token);

        Assert.DoesNotContain("is unavailable", (await DeployAsync(2)).Ok().Out, StringComparison.Ordinal);
        var crashed = await DeployAsync(3, web: "sleep 1; echo out of luck; exit 3");
        crashed.Refused(1, "Version 3 of shop failed and was rolled back", "the stand-in of web failed");
        Assert.Contains("out of luck", crashed.Out, StringComparison.Ordinal);
        var unmigrated = await DeployAsync(4, migrate: "exit 1");
        unmigrated.Refused(1, "migrate failed: the process exited with code 1");
        Assert.Contains("migration of 4", unmigrated.Out, StringComparison.Ordinal);
        (await DeployAsync(5, check: HealthCheck)).Ok();
        await Until.Holds(
            "one web container is left",
            () => Task.FromResult(engine.Run("ps", "--format", "{{.Names}}").AsSpan().Count("-web") == 1),
            TimeSpan.FromSeconds(60)
        );
        await stop.CancelAsync();
        await load;

        var counts = _answers.CountBy(answer => answer).OrderBy(count => count.Key, StringComparer.Ordinal).ToList();
        Output.WriteLine($"MEASURED {string.Join(", ", counts)}");
        Assert.Equal(["OK version 1", "OK version 2", "OK version 5"], counts.Select(count => count.Key));
        await EnterStoppedContainerAsync();
    }

    private async Task EnterStoppedContainerAsync()
    {
        (await Nodes[0].Cli("component", "stop", "shop", "--yes", "--timeout", "60s")).Ok();
        var starts = await ExecAsync("cat /log/starts");
        Assert.Equal("db\nworker1\nworker2\nworker5\n", starts.Ok().Out);

        // A start ends the session first, so that the data is never in use twice.
        var session = ExecAsync("touch /log/entered; sleep 100");
        var entered = Path.Combine(Nodes[0].DataDir, "homes/shop/0/log/entered");
        await Until.Holds("the session is open", () => Task.FromResult(File.Exists(entered)));
        (await Nodes[0].Cli("component", "start", "shop", "--yes", "--timeout", "60s")).Ok();
        Assert.Contains("shop/0 is being started", (await session).Error, StringComparison.Ordinal);
    }

    private Task<CommandResult> ExecAsync(string script) =>
        PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, "exec", "shop/db", "sh", "-c", script]);

    private async Task<CommandResult> DeployAsync(int version, string web = "wait", string migrate = "true", string check = "")
    {
        var file = Path.Combine(Directory.CreateDirectory(Nodes[0].PathOf("shop")).FullName, "compose.yaml");
        await File.WriteAllTextAsync(
            file,
            Project
                .Replace("@VERSION", $"{version}", StringComparison.Ordinal)
                .Replace("@WEB", web, StringComparison.Ordinal)
                .Replace("@MIGRATE", migrate, StringComparison.Ordinal)
                .Replace("@CHECK", check, StringComparison.Ordinal)
        );
        // A deploy can outlast the harness's limit for a command, so the program's own timeout applies.
        string[] arguments = ["component", "apply", file, "--yes", "--timeout", "3m", "--socket", Nodes[0].Socket];
        using var apply = PryvdProgram.Start(arguments);
        var (shown, error) = (apply.StandardOutput.ReadToEndAsync(), apply.StandardError.ReadToEndAsync());
        await apply.WaitForExitAsync();
        var result = new CommandResult($"apply of version {version}", apply.ExitCode, await shown, await error);
        Output.WriteLine($"{result}");
        return result;
    }

    /// <summary>Starts the example proxy on unprivileged ports, and returns a client for it.</summary>
    private async Task<HttpClient> OpenDoorAsync()
    {
        var (key, certificate, both) = (Nodes[0].PathOf("key.pem"), Nodes[0].PathOf("site.pem"), Nodes[0].PathOf("https.pem"));
        string[] selfSigned = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
        Shell.Run("openssl", [.. selfSigned, "-keyout", key, "-out", certificate, "-subj", "/CN=shop.example"]);
        await File.WriteAllTextAsync(both, await File.ReadAllTextAsync(certificate) + await File.ReadAllTextAsync(key));
        var proxy = BuiltIn
            .Https()
            .Split("\n---\n")[0]
            .Replace("node: 80,", "node: 18480,", StringComparison.Ordinal)
            .Replace("node: 443,", "node: 18443,", StringComparison.Ordinal);
        await File.WriteAllTextAsync(Nodes[0].PathOf("https.yaml"), proxy);
        (await Nodes[0].Cli("var", "set", "--secret", $"https.pem=@{both}")).Ok();
        (await Nodes[0].Cli("component", "apply", Nodes[0].PathOf("https.yaml"), "--yes", "--timeout", "60s")).Ok();

        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, presented, _, _) => presented?.Subject == "CN=shop.example";
        var door = new HttpClient(handler) { BaseAddress = new Uri("https://127.0.0.1:18443") };
        door.DefaultRequestHeaders.Host = "shop.example";
        // nginx closes idle connections when it reloads. A browser repeats a request that meets such a close; HttpClient may not.
        door.DefaultRequestHeaders.ConnectionClose = true;
        await Until.Holds("the door is open", async () => await RequestAsync(door, 1) == "OK version 1");
        return door;
    }

    private async Task SendRequestsAsync(HttpClient door, CancellationToken stop)
    {
        var requests = new List<Task>();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / Rate));
        while (!stop.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            requests.Add(RecordAsync(requests.Count));
        }

        await Task.WhenAll(requests);

        async Task RecordAsync(int number) => _answers.Enqueue(await RequestAsync(door, number));
    }

    /// <summary>Every second request is a POST, which the proxy never repeats. One request a second is slow.</summary>
    private static async Task<string> RequestAsync(HttpClient door, int number)
    {
        using var request = new HttpRequestMessage(
            number % 2 == 0 ? HttpMethod.Post : HttpMethod.Get,
            $"/cgi-bin/page?{(number % Rate == 0 ? SlowSeconds : 0)}"
        );
        request.Content = number % 2 == 0 ? new StringContent("") : null;
        try
        {
            using var response = await door.SendAsync(request);
            return $"{response.StatusCode} {(await response.Content.ReadAsStringAsync()).Trim()}";
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException)
        {
            return $"{failure.Message} {failure.InnerException?.Message}";
        }
    }
}
