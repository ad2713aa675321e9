using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using EndToEnd.Harness;
using PuppeteerSharp;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace EndToEnd.Dashboard;

/// <summary>
/// Two daemons and a browser, shared by all dashboard tests. n1 leads, collects the logs of datacenter a, and admits operators
/// over TLS. n2, in datacenter b, serves the page to all users of this machine.
/// </summary>
public sealed class DashboardSite(IMessageSink sink) : IAsyncLifetime
{
    /// <summary>Text that does harm if it is rendered as markup.</summary>
    public const string Hostile = "<script>document.title='taken'</script><img src=x onerror=alert(1)>\"'&amp;\u202egnp\u0007";

    public const string Token = "0123456789abcdef0123";

    private readonly TestCluster _nodes = new(new SinkOutput(sink));
    private IBrowser? _browser;

    public Node Leader => _nodes[0];

    public Node Follower => _nodes[1];

    public string Address { get; private set; } = "";

    /// <summary>The address of the leader's dashboard, which requires TLS and a token.</summary>
    public string OperatorAddress { get; private set; } = "";

    public async Task InitializeAsync()
    {
        if (!File.Exists(BrowserFactAttribute.Browser))
        {
            return;
        }

        var browser = LaunchAsync();
        var (guarded, open) = (FreePort(), FreePort());
        _nodes.Add();
        await Task.WhenAll(
            Leader.StartAsync(
                "--datacenter",
                "a",
                "--duty",
                "manager",
                "--duty",
                "worker",
                "--duty",
                "logs",
                "--http",
                guarded,
                "--http-certificate",
                Write("http.pem", Certificate()),
                "--http-token-file",
                Write("tokens", $"ann operate {Token}\n")
            ),
            _nodes.Add().StartAsync("--datacenter", "b", "--http", open)
        );
        (await Follower.JoinAsync(Leader, await _nodes.InitAsync())).Ok();
        await RunAsync();
        (Address, OperatorAddress) = ($"http://{open}/", $"https://{guarded}/");
        _browser = await browser;
    }

    public async Task DisposeAsync()
    {
        await (_browser?.DisposeAsync() ?? default);
        _nodes.Dispose();
    }

    /// <summary>Name resolution is disabled, so that the browser can only reach this machine.</summary>
    public static Task<IBrowser> LaunchAsync() =>
        Puppeteer.LaunchAsync(
            new LaunchOptions
            {
                ExecutablePath = BrowserFactAttribute.Browser,
                Args =
                [
                    "--no-sandbox",
                    "--disable-gpu",
                    "--disable-dev-shm-usage",
                    "--ignore-certificate-errors",
                    "--host-resolver-rules=\"MAP * ~NOTFOUND, EXCLUDE 127.0.0.1\"",
                ],
            }
        );

    /// <summary>Opens a new tab.</summary>
    public Task<IPage> OpenAsync() => _browser!.NewPageAsync();

    /// <summary>
    /// Starts an instance on n1 that prints malicious lines, and writes an access log as a proxy in front of it would.
    /// </summary>
    private async Task RunAsync()
    {
        var text = Write("hostile", Hostile + "\n");
        var file = Write(
            "talker.yaml",
            $$"""
            component: talker
            command:
              - /bin/sh
              - -c
              - |
                cat {{text}}
                while sleep 0.5; do
                  echo '{"host":"talker.example","upstream":"'$PRYVD_ADDRESS:$PRYVD_PORT_HTTP'","status":200,"bytes":1000,"seconds":0.01}'
                  echo '{"host":"<img src=x>","status":404}'
                done >$PRYVD_DATA/access.json
            constraints: [{ tag: datacenter, is: a }]
            ports: { http: auto }
            routes: { talker.example: http }
            traffic: access.json

            """
        );
        (await Leader.Cli("component", "apply", file, "--yes")).Ok();
    }

    private string Write(string name, string text)
    {
        var path = Leader.PathOf(name);
        File.WriteAllText(path, text);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }

    private static string Certificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=n1", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        return $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}";
    }

    public static string FreePort()
    {
        using var free = new TcpListener(IPAddress.Loopback, 0);
        free.Start();
        return free.LocalEndpoint.ToString()!;
    }

    private sealed class SinkOutput(IMessageSink sink) : ITestOutputHelper
    {
        public void WriteLine(string message) => sink.OnMessage(new DiagnosticMessage(message));

        public void WriteLine(string format, params object[] args) =>
            WriteLine(string.Format(System.Globalization.CultureInfo.InvariantCulture, format, args));
    }
}
