using System.Diagnostics;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// T4: ten kinds of applications work behind the example proxy, each tested with its own kind of client. lab/applications.yaml
/// describes what each needs from a proxy.
/// </summary>
[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class BehindTheDoorTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int ClientHost = 1;

    private static readonly string[] Applications =
    [
        "files",
        "keys",
        "images",
        "calendar",
        "chat",
        "events",
        "git",
        "shop",
        "notes",
        "secure",
    ];

    private LabNetwork _network = null!;
    private string _folder = "";

    [LabFact("ip", "nginx", "openssl", "etcd", "etcdctl", "docker-registry", "skopeo", "git")]
    [Trait("requirement", "T4")]
    public async Task T4_ten_kinds_of_applications_work_behind_the_example()
    {
        _network = Own(new LabNetwork(ClientHost + 1));
        _network.Ip(ClientHost, "addr", "add", "10.77.0.3/24", "dev", "host0");
        await Nodes.FormAsync([_network.Habitats[0]]);
        _folder = Path.GetDirectoryName(Nodes[0].PathOf("https.yaml"))!;
        await StartProxyAsync();

        await Task.WhenAll(Applications.Select(RunClientAsync));
        await GrpcClientWaitsForRestartAsync();
        await StoppedSiteShowsErrorPageAsync();
    }

    private async Task StartProxyAsync()
    {
        Shell.Run(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-keyout",
            $"{_folder}/key.pem",
            "-out",
            $"{_folder}/site.pem",
            "-subj",
            "/CN=site",
            "-addext",
            "subjectAltName=DNS:*.example.com"
        );
        await File.WriteAllTextAsync(
            $"{_folder}/https.pem",
            await File.ReadAllTextAsync($"{_folder}/site.pem") + await File.ReadAllTextAsync($"{_folder}/key.pem")
        );
        await File.WriteAllTextAsync(
            $"{_folder}/hosts",
            string.Concat(Applications.Append("ana").Select(name => $"10.77.0.1 {name}.example.com\n"))
        );
        Shell.Run("chmod", "711", Path.GetDirectoryName(_folder)!); // same mode as /var/lib
        await File.WriteAllTextAsync($"{_folder}/https.yaml", BuiltIn.Https());
        (await Nodes[0].Cli("var", "set", "https.email=ops@example.com", "https.behind=10.77.0.3")).Ok();
        (
            await Nodes[0]
                .Cli(
                    "var",
                    "set",
                    "--secret",
                    $"https.pem=@{_folder}/https.pem",
                    "https.login.notes.example.com=ana:secret bob:other"
                )
        ).Ok();
        (
            await Nodes[0]
                .Cli(
                    "component",
                    "apply",
                    Shell.Script("applications.yaml"),
                    $"{_folder}/https.yaml",
                    "--yes",
                    "--timeout",
                    "60s"
                )
        ).Ok();
        await Until.Holds("the door is open", async () =>
            (await FetchPageAsync("shop")).EndsWith("200", StringComparison.Ordinal)
        );
    }

    /// <summary>Like all other clients, gRPC clients wait for an instance that is restarting.</summary>
    private async Task GrpcClientWaitsForRestartAsync()
    {
        (await Nodes[0].Cli("component", "stop", "keys", "--yes", "--timeout", "40s")).Ok();
        var put = RunClientAsync("keys-put");
        (await Nodes[0].Cli("component", "start", "keys", "--yes", "--timeout", "40s")).Ok();
        await put;
    }

    /// <summary>Visitors get an error page if the instance stays down.</summary>
    private async Task StoppedSiteShowsErrorPageAsync()
    {
        (await Nodes[0].Cli("component", "stop", "shop", "--yes", "--timeout", "40s")).Ok();
        var page = await FetchPageAsync("shop");
        Assert.Contains("This site is away for a moment", page, StringComparison.Ordinal);
        Assert.EndsWith("503", page, StringComparison.Ordinal);
    }

    private async Task<string> FetchPageAsync(string name) =>
        (
            await RunAsync(
                "curl",
                "-sS",
                "--cacert",
                $"{_folder}/site.pem",
                "--resolve",
                $"{name}.example.com:443:10.77.0.1",
                "-w",
                "%{http_code}",
                $"https://{name}.example.com/"
            )
        ).Said;

    private async Task RunClientAsync(string name)
    {
        var started = Stopwatch.GetTimestamp();
        var (code, output) = await RunAsync("unshare", "--mount", "bash", Shell.Script("clients.sh"), name, _folder);
        Measured($"the client of {name}", Stopwatch.GetElapsedTime(started));
        Assert.True(code == 0, $"the client of {name} exited with code {code}: {output}");
    }

    private async Task<(int Code, string Said)> RunAsync(string program, params string[] arguments)
    {
        using var client = Process.Start(
            new ProcessStartInfo("nsenter", [$"--net={_network.Namespace(ClientHost)}", program, .. arguments])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        var (output, error) = (client.StandardOutput.ReadToEndAsync(), client.StandardError.ReadToEndAsync());
        await client.WaitForExitAsync();
        return (client.ExitCode, await output + await error);
    }
}
