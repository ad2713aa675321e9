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

    public const string ReadToken = "abcdef0123456789abcd";

    /// <summary>The limit for every step in the browser, which is slow on a busy machine.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly TestCluster _nodes = new(new SinkOutput(sink));
    private IBrowser? _browser;

    public Node Leader => _nodes[0];

    public Node Follower => _nodes[1];

    public IBrowser Browser => _browser!;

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
        while (open == guarded)
        {
            open = FreePort();
        }

        _nodes.Add();
        await Task.WhenAll(
            Leader.StartAsync([
                .. "--datacenter a --duty manager --duty worker --duty logs".Split(' '),
                .. OperatorFlags(Leader, guarded, validDays: 90),
            ]),
            _nodes.Add().StartAsync("--datacenter", "b", "--http", open)
        );
        var token = await _nodes.InitAsync();
        (await Leader.Cli(["var", "set", .. AlertClusterTest.PatientSettings])).Ok();
        (await Follower.JoinAsync(Leader, token, TestCluster.JoinTimeout)).Ok();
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
    /// <param name="hosts">The rule for all host names.</param>
    public static Task<IBrowser> LaunchAsync(string hosts = "~NOTFOUND") =>
        Puppeteer.LaunchAsync(
            new LaunchOptions
            {
                ExecutablePath = BrowserFactAttribute.Browser,
                Timeout = (int)Timeout.TotalMilliseconds,
                Args =
                [
                    "--no-sandbox",
                    "--disable-gpu",
                    "--disable-dev-shm-usage",
                    "--disable-quic",
                    "--disable-background-networking",
                    "--disable-component-update",
                    "--ignore-certificate-errors",
                    $"--host-resolver-rules=\"MAP * {hosts}, EXCLUDE 127.0.0.1\"",
                ],
            }
        );

    /// <summary>Returns the flags with which a node admits the operator ann over TLS.</summary>
    public static string[] OperatorFlags(Node node, string address, int validDays = 1) =>
        [
            "--http",
            address,
            "--http-certificate",
            Write(node, "http.pem", Certificate(validDays)),
            "--http-token-file",
            Write(node, "tokens", $"ann operate {Token}\nbob read {ReadToken}\n"),
        ];

    public static async Task<IPage> OpenAsync(IBrowser browser)
    {
        var page = await browser.NewPageAsync();
        page.DefaultTimeout = (int)Timeout.TotalMilliseconds;
        await page.AuthenticateAsync(new Credentials { Username = "ann", Password = Token });
        return page;
    }

    /// <summary>Opens a new tab.</summary>
    public Task<IPage> OpenAsync() => OpenAsync(Browser);

    /// <summary>
    /// Waits for an enabled element and clicks it. Both happen in one script, because the page may redraw the element.
    /// </summary>
    /// <param name="label">The element's text, or empty for the first element.</param>
    public static Task ClickAsync(IPage page, string selector, string label = "") =>
        Until.Holds(
            $"{selector} {label} is clicked",
            () =>
                page.EvaluateFunctionAsync<bool>(
                    """
                    (selector, label) => {
                      const found = [...document.querySelectorAll(selector)].find(one => !one.disabled && one.textContent.includes(label));
                      found?.click();
                      return Boolean(found);
                    }
                    """,
                    selector,
                    label
                ),
            Timeout
        );

    /// <summary>
    /// Starts an instance on n1 that prints malicious lines, and writes an access log as a proxy in front of it would.
    /// </summary>
    private async Task RunAsync()
    {
        var text = Write(Leader, "hostile", Hostile + "\n");
        var file = Write(
            Leader,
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

    private static string Write(Node node, string name, string text)
    {
        var path = node.PathOf(name);
        File.WriteAllText(path, text);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }

    private static string Certificate(int validDays)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=n1", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(validDays)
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
