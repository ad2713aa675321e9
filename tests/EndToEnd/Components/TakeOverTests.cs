using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>The cluster takes over a compose project of two containers that share a volume, while a client writes.</summary>
public sealed class TakeOverTests(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>A server that acknowledges a write once it is in the volume.</summary>
    private const string Database =
        "mkdir -p /tmp/w/cgi-bin; printf '#!/bin/sh\\necho $QUERY_STRING >>/db/log && printf \"\\\\n\\\\nkept\"\\n' >/tmp/w/cgi-bin/add; busybox chmod +x /tmp/w/cgi-bin/add; exec httpd -f -p 127.0.0.1:PORT -h /tmp/w";

    private const string Web = "exec httpd -f -p 127.0.0.1:PORT -h /srv";

    [ContainerFact]
    public async Task No_acknowledged_write_is_lost_whether_the_take_over_succeeds_or_fails()
    {
        var podman = Own(ContainerEngine.New());
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = podman.Socket } }
        );
        var node = Nodes[0];
        var (database, web) = (FreePort(), FreePort());
        TinyImage.Write(node.PathOf("tiny.tar"), "localhost/tiny:1");
        podman.Run("load", "-i", node.PathOf("tiny.tar"));
        Run(podman, "db", "/db", Database, database);
        Run(podman, "web", "/srv", Web, web);
        using var client = new Client(database);

        await File.WriteAllTextAsync(
            node.PathOf("ill.yaml"),
            Wiki(database, web, "[test, -e, /nowhere]").Replace("exec httpd -f", "exec sleep 1000 #", StringComparison.Ordinal)
        );
        (await node.Cli("component", "take-over", node.PathOf("ill.yaml"), "--yes", "--timeout", "4s")).Refused(1);
        await client.WaitForWritesAsync();
        Assert.Equal("db running,web running", States(podman));
        Assert.Contains("There is no project", (await node.Cli("component", "show", "wiki")).Error, StringComparison.Ordinal);

        await File.WriteAllTextAsync(node.PathOf("wiki.yaml"), Wiki(database, web, "[test, -e, /db/log]"));
        (await node.Cli("component", "take-over", node.PathOf("wiki.yaml"), "--yes")).Ok();
        await client.WaitForWritesAsync();
        Assert.Equal("db exited,web exited", States(podman));
        Measured("longest pause of the client", client.LongestGap);

        using var http = new HttpClient();
        var acknowledged = client.Acknowledged().ToHashSet();
        var stored = (await http.GetStringAsync($"http://127.0.0.1:{web}/log")).Split('\n').ToHashSet();
        Assert.Subset(stored, acknowledged);
    }

    private static void Run(ContainerEngine podman, string service, string target, string script, int port) =>
        podman.Run(
            "run",
            "-d",
            "--name",
            service,
            "--network",
            "host",
            "--stop-timeout",
            "1",
            "-v",
            $"wiki_files:{target}",
            "--label",
            "com.docker.compose.project=wiki",
            "--label",
            $"com.docker.compose.service={service}",
            "localhost/tiny:1",
            "sh",
            "-c",
            At(script, port)
        );

    private static string Wiki(int database, int web, string check) =>
        $$"""
            component: wiki
            ports: { db: { part: db, node: {{database}} }, web: { part: web, node: {{web}} } }
            parts:
              db:
                image: localhost/tiny:1
                command: [sh, -c, '{{At(Database, database).Replace("'", "''", StringComparison.Ordinal)}}']
                data: { files: /db }
                network: node
                stop: { grace: 100ms }
                checks: [{ command: {{check}}, every: 200ms }]
              web:
                image: localhost/tiny:1
                command: [sh, -c, '{{At(Web, web)}}']
                data: { files: /srv }
                network: node
                stop: { grace: 100ms }
            """;

    private static string At(string script, int port) =>
        script.Replace("PORT", port.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal);

    private static string States(ContainerEngine podman) =>
        podman.Run("inspect", "--format", "{{.Name}} {{.State.Status}}", "db", "web").ReplaceLineEndings(",");

    private static int FreePort()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    /// <summary>Writes one number after the other, and remembers those that were acknowledged.</summary>
    private sealed class Client : IDisposable
    {
        private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(2) };
        private readonly CancellationTokenSource _stop = new();
        private readonly List<string> _acknowledged = [];
        private readonly Task _writing;

        public Client(int port) => _writing = Task.Run(() => WriteAsync(port));

        public TimeSpan LongestGap { get; private set; }

        public IReadOnlyList<string> Acknowledged()
        {
            lock (_acknowledged)
            {
                return [.. _acknowledged];
            }
        }

        public async Task WaitForWritesAsync()
        {
            var before = Acknowledged().Count;
            await Until.Holds("writes are acknowledged", () => Task.FromResult(Acknowledged().Count > before + 5));
        }

        public void Dispose()
        {
            _stop.Cancel();
            _writing.Wait();
            _http.Dispose();
            _stop.Dispose();
        }

        private async Task WriteAsync(int port)
        {
            var last = Stopwatch.GetTimestamp();
            for (var number = 1; !_stop.IsCancellationRequested; number++)
            {
                try
                {
                    if (
                        (await _http.GetStringAsync($"http://127.0.0.1:{port}/cgi-bin/add?{number}")).Contains(
                            "kept",
                            StringComparison.Ordinal
                        )
                    )
                    {
                        LongestGap =
                            Stopwatch.GetElapsedTime(last) is var gap && gap > LongestGap && _acknowledged.Count > 0
                                ? gap
                                : LongestGap;
                        last = Stopwatch.GetTimestamp();
                        lock (_acknowledged)
                        {
                            _acknowledged.Add(number.ToString(CultureInfo.InvariantCulture));
                        }
                    }
                }
                catch (Exception failure) when (failure is HttpRequestException or SocketException or OperationCanceledException)
                {
                    await Task.Delay(20);
                }
            }
        }
    }
}
