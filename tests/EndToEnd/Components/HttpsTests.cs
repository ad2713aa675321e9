using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>T1, T2: the HTTPS example with certificates from a test CA, while a client sends 100 requests per second.</summary>
[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class HttpsTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Site = "www.example.com";
    private const int Authority = 3;
    private const string AuthorityAddress = "10.77.0.4";
    private const int DaysValid = 20;
    private const int ObservedRequests = 1000;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly ConcurrentQueue<(long BeganMs, long TookMs, string Answer)> _answers = [];
    private LabNetwork _network = null!;

    [LabFact("ip", "nft", "nginx", "lego", "pebble", "python3")]
    [Trait("requirement", "T2")]
    public async Task T2_three_commands_set_up_https_and_it_keeps_working_while_nodes_die_and_certificates_change()
    {
        _network = Own(new LabNetwork(Authority + 1));
        await Nodes.FormAsync([
            .. _network
                .Habitats.Take(Authority)
                .Select(habitat =>
                    habitat with
                    {
                        Environment = new Dictionary<string, string> { ["PRYVD_DNS"] = $"{habitat.Listen!.Address}:53" },
                    }
                ),
        ]);
        using var authority = await AuthorityAsync();
        try
        {
            (await Nodes[0].Cli("component", "apply", await SiteAsync(), "--yes", "--timeout", "3m")).Ok();

            var began = Stopwatch.GetTimestamp();
            (
                await Nodes[0]
                    .Cli("var", "set", "https.email=ops@example.com", $"https.server=https://{AuthorityAddress}:14000/dir")
            ).Ok();
            (await Nodes[0].Cli("component", "apply", await ExampleAsync(), "--yes", "--timeout", "3m")).Ok();
            await IssueCertificatesAsync();
            await Until.Holds(
                "a client trusts the certificate",
                () => Task.FromResult(Fetch("/").StartsWith("nginx on n", StringComparison.Ordinal)),
                Timeout
            );
            Measured("from the first command to an answer over HTTPS", Stopwatch.GetElapsedTime(began));
            Assert.StartsWith("nginx on n", Fetch("/", "--tlsv1.3"), StringComparison.Ordinal);
            await Until.Holds(
                "the path leads to the other component",
                () =>
                    Task.FromResult(
                        Fetch("/api").StartsWith("api on n", StringComparison.Ordinal)
                            && Fetch("/apis").StartsWith("nginx on n", StringComparison.Ordinal)
                    ),
                Timeout
            );

            using var client = StartClient();
            try
            {
                await DisturbAsync();
            }
            finally
            {
                client.Kill();
            }

            await Until.Holds(
                "the certificate is also for all names below",
                () => Task.FromResult(ServedCertificate().Contains($"DNS:*.{Site}", StringComparison.Ordinal)),
                Timeout
            );
        }
        finally
        {
            authority.Kill();
        }
    }

    /// <summary>A directory at the front of the instances' PATH.</summary>
    private string PathOverrideDirectory => Directory.CreateDirectory(Nodes[0].PathOf("newer")).FullName;

    private async Task IssueCertificatesAsync()
    {
        var run = await Nodes[0].Cli("component", "trigger", "certificates", "--timeout", "3m");
        Assert.True(run.ExitCode == 0, $"{run.Out}{run.Error}\n{(await Nodes[0].Cli("logs", "certificates")).Out}");
    }

    private async Task DisturbAsync()
    {
        await CountFailuresAsync("nothing happened", () => Task.CompletedTask);
        await CountFailuresAsync("a node had lost its power", () =>
        {
            _network.PowerOff(1);
            Nodes[1].KillIfRunning();
            return Task.CompletedTask;
        });
        await CountFailuresAsync("the node came back", async () =>
        {
            _network.PlugIn(1);
            await Nodes[1].StartAsync();
            await Nodes.VotersAsync(3);
        });
        await CountFailuresAsync("a certificate with more names came, from lego 5", async () =>
        {
            var previous = ServedCertificate();
            File.Copy(Shell.Script("lego5.sh"), Path.Combine(PathOverrideDirectory, "lego"));
            (await Nodes[0].Cli("var", "set", $"https.hosts={Site} *.{Site}")).Ok();
            await IssueCertificatesAsync();
            await Until.Holds("the new certificate is served", () => Task.FromResult(ServedCertificate() != previous), Timeout);
        });
        await CountFailuresAsync("the component was restarted on one node after the other", async () =>
            (await Nodes[0].Cli("component", "restart", "nginx", "--yes", "--timeout", "3m")).Ok()
        );
    }

    /// <summary>
    /// Runs an action, and reports and checks the client's failed requests during the action and among the next thousand.
    /// </summary>
    private async Task CountFailuresAsync(string what, Func<Task> act)
    {
        var began = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await act();
        var ended = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await Until.Holds(
            $"the client has made {ObservedRequests} more requests",
            () => Task.FromResult(_answers.Count(item => item.BeganMs >= ended) >= ObservedRequests),
            Timeout
        );
        var answers = _answers.Where(item => item.BeganMs >= began).ToList();
        var failed = answers.FindAll(item => !item.Answer.EndsWith("200 OK", StringComparison.Ordinal));
        Measured(
            $"while and after {what}: of {answers.Count} requests {failed.Count} failed{string.Concat(failed.GroupBy(item => item.Answer).Select(group => $", {group.Count()} with '{group.Key}'"))}; the slowest took",
            TimeSpan.FromMilliseconds(answers.Max(item => item.TookMs))
        );
        Assert.True(failed.Count <= answers.Count / 20, $"{failed.Count} of {answers.Count} requests failed");
    }

    private Process StartClient()
    {
        var client = Start(
            Authority,
            "python3",
            [Shell.Script("ask.py"), Site, "100", Nodes[0].PathOf("root.pem"), "10.77.0.1", "10.77.0.2", "10.77.0.3"]
        );
        client.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.Split(' ', 3) is [var began, var took, var answer])
            {
                _answers.Enqueue(
                    (long.Parse(began, CultureInfo.InvariantCulture), long.Parse(took, CultureInfo.InvariantCulture), answer)
                );
            }
        };
        client.BeginOutputReadLine();
        return client;
    }

    private string Fetch(string path, string minVersion = "--tlsv1.2") =>
        RunOn(
            Authority,
            "curl",
            "-sS",
            minVersion,
            "--max-time",
            "5",
            "--cacert",
            Nodes[0].PathOf("root.pem"),
            "--resolve",
            $"{Site}:443:10.77.0.1",
            $"https://{Site}{path}"
        );

    private string ServedCertificate() =>
        RunOn(
            Authority,
            "sh",
            "-c",
            $"openssl s_client -connect 10.77.0.1:443 -servername {Site} </dev/null 2>/dev/null | openssl x509 -noout -serial -ext subjectAltName"
        );

    /// <summary>Starts a test CA that resolves names through the nodes' DNS.</summary>
    private async Task<Process> AuthorityAsync()
    {
        var (key, certificate, settings) = (
            Nodes[0].PathOf("pebble.key"),
            Nodes[0].PathOf("pebble.pem"),
            Nodes[0].PathOf("pebble.json")
        );
        RunOn(
            Authority,
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-keyout",
            key,
            "-out",
            certificate,
            "-subj",
            "/CN=authority",
            "-addext",
            $"subjectAltName=IP:{AuthorityAddress}"
        );
        await File.WriteAllTextAsync(
            settings,
            JsonSerializer.Serialize(
                new
                {
                    pebble = new
                    {
                        listenAddress = $"{AuthorityAddress}:14000",
                        managementListenAddress = $"{AuthorityAddress}:15000",
                        certificate,
                        privateKey = key,
                        httpPort = 80,
                        tlsPort = 443,
                        certificateValidityPeriod = (long)TimeSpan.FromDays(DaysValid).TotalSeconds,
                    },
                }
            )
        );
        var authority = Start(
            Authority,
            "env",
            ["PEBBLE_VA_NOSLEEP=1", "pebble", "-config", settings, "-dnsserver", "10.77.0.1:53"]
        );
        authority.OutputDataReceived += (_, line) => Nodes[0].Log.Add($"authority: {line.Data}");
        authority.BeginOutputReadLine();
        await Until.Holds("the authority has a root", async () =>
        {
            var root = RunOn(Authority, "curl", "-sk", $"https://{AuthorityAddress}:15000/roots/0");
            await File.WriteAllTextAsync(Nodes[0].PathOf("root.pem"), root);
            return root.Contains("BEGIN CERTIFICATE", StringComparison.Ordinal);
        });
        return authority;
    }

    private async Task<string> SiteAsync()
    {
        var site = (await File.ReadAllTextAsync(ExampleTests.Example("nginx")))
            .Replace("component: nginx", "component: nginx\ncount: 3", StringComparison.Ordinal)
            .Replace("www.example:", $"{Site}:", StringComparison.Ordinal);
        var api = site.Replace("component: nginx", "component: api", StringComparison.Ordinal)
            .Replace("\"nginx on", "\"api on", StringComparison.Ordinal)
            .Replace($"{Site}:", $"{Site}/api:", StringComparison.Ordinal);
        var file = Nodes[0].PathOf("site.yaml");
        await File.WriteAllTextAsync(file, $"{site}\n---\n{api}");
        return file;
    }

    /// <summary>
    /// Writes the example with three adaptations: pryvd is not installed on this machine, the test CA is not trusted here, and
    /// the machine's name server is unreachable from the test network.
    /// </summary>
    private async Task<string> ExampleAsync()
    {
        var file = Nodes[0].PathOf("https.yaml");
        await File.WriteAllTextAsync(
            Path.Combine(PathOverrideDirectory, ".curlrc"),
            $"resolve = \"{Site}:80:10.77.0.1\"\ncacert = \"{Nodes[0].PathOf("pebble.pem")}\"\n"
        );
        await File.WriteAllTextAsync(
            file,
            BuiltIn
                .Https()
                .Replace("--dns.disable-cp", "--dns.disable-cp --dns.resolvers 10.77.0.1:53", StringComparison.Ordinal)
                .Replace("wait 1s", "wait 1s --dns.resolvers 10.77.0.1:53", StringComparison.Ordinal)
                .Replace(
                    "  EMAIL:",
                    $"  PATH: {PathOverrideDirectory}:{AppContext.BaseDirectory}:/usr/sbin:/usr/bin:/sbin:/bin\n  CURL_HOME: {PathOverrideDirectory}\n  LEGO_CA_CERTIFICATES: {Nodes[0].PathOf("pebble.pem")}\n  EMAIL:",
                    StringComparison.Ordinal
                )
        );
        return file;
    }

    private Process Start(int host, string program, IEnumerable<string> arguments) =>
        Process.Start(
            new ProcessStartInfo("nsenter", [$"--net={_network.Namespace(host)}", program, .. arguments])
            {
                RedirectStandardOutput = true,
            }
        )!;

    private string RunOn(int host, string program, params string[] arguments) =>
        Shell.TryRun("nsenter", [$"--net={_network.Namespace(host)}", program, .. arguments]).Text;
}
