using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Pryvd.Cli;
using Pryvd.Hosting;
using Pryvd.Tests.Api;
using Pryvd.Tests.Cli;
using Pryvd.Tests.Identity;
using Pryvd.Web;

namespace Pryvd.Tests.Web;

/// <summary>V1, V2: remote callers need TLS and a token, and only a token with the 'operate' role can make changes.</summary>
public sealed class RemoteAccessTests : IDisposable
{
    private const string Token = "0123456789abcdef0123456789abcdef";
    private const string Operator = "fedcba9876543210fedcba9876543210";
    private const string Write = """{"vars":[{"key":"far","json":"1"}]}""";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly TemporaryFolder _folder = new();
    private readonly RecordedLog _log = new();

    public RemoteAccessTests()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=n1.example", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        WriteFile("c.pem", certificate.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem());
        WriteFile("tokens", $"# comment\nprometheus read {Token}\ndeploy  operate\t{Operator}\n");
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Reads_need_a_valid_token()
    {
        await using var node = await TestNode.InitAsync(withPort: true, callers: RemoteAccess.Create(Options(), _log.Log));
        using var client = ClientOf(node);

        Assert.Equal(HttpStatusCode.OK, await SendAsync(client, "metrics", new("Bearer", Token)));
        Assert.Equal(
            HttpStatusCode.OK,
            await SendAsync(
                client,
                "",
                new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"me:{Token}"))),
                host: "n1.example"
            )
        );
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(client, "v1/Vars/SetVars", new("Bearer", Token), HttpMethod.Post));
        Assert.Equal(
            HttpStatusCode.Forbidden,
            await SendAsync(client, "metrics", new("Bearer", Token), origin: "https://evil.example")
        );
        foreach (var path in new[] { "", "metrics", "v1/Nodes/ListNodes", "nothing" })
        {
            Assert.Equal(HttpStatusCode.Unauthorized, await SendAsync(client, path, null));
        }

        Assert.Equal(HttpStatusCode.Unauthorized, await SendAsync(client, "metrics", new("Bearer", Token[1..])));
        Assert.Equal(HttpStatusCode.Unauthorized, await SendAsync(client, "metrics", new("Basic", "%%%")));
        Assert.Contains(_log.InCategory(LogCategory.Security), line => line.Contains("127.0.0.1", StringComparison.Ordinal));
        using var plain = new HttpClient();
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => plain.GetAsync(new Uri($"http://{node.Http}/metrics")));
    }

    [Fact]
    public void World_readable_files_and_invalid_token_files_are_refused()
    {
        foreach (
            var line in new[]
            {
                "me read short",
                Token,
                $"me rule {Token}",
                $"me {Token}",
                $"read {Token}",
                $"me read {Token} more",
                $"m/e read {Token}",
            }
        )
        {
            WriteFile("tokens", $"# mine\n\n{line}\n");
            Assert.Contains(
                $"Line 3 of {_folder.In("tokens")} is invalid. Each line has a name, 'read' or 'operate', and a token of at least 20 characters",
                StartupError(),
                StringComparison.Ordinal
            );
            Assert.DoesNotContain(Token, StartupError(), StringComparison.Ordinal);
        }

        WriteFile("tokens", "");
        Assert.Contains("has no token", StartupError(), StringComparison.Ordinal);
        WriteFile("tokens", $"me read {Token}");
        File.SetUnixFileMode(_folder.In("tokens"), OwnerOnly | UnixFileMode.OtherRead);
        Assert.Contains("chmod 600", StartupError(), StringComparison.Ordinal);
        WriteFile("c.pem", "nothing");
        Assert.Contains("c.pem cannot be used", StartupError(), StringComparison.Ordinal);
        Assert.Null(RemoteAccess.Create(Options() with { HttpCertificate = null, HttpTokenFile = null }, _log.Log));
    }

    [Fact]
    public void Files_may_start_with_a_byte_order_mark()
    {
        WriteFile("c.pem", $"\ufeff{File.ReadAllText(_folder.In("c.pem"))}");
        WriteFile("tokens", $"\ufeffme read {Token}\n");
        Assert.NotNull(RemoteAccess.Create(Options(), _log.Log));
    }

    [Fact]
    public void A_token_in_two_lines_is_refused_and_both_are_named()
    {
        WriteFile("tokens", $"ann operate {Token}\n\nprometheus read {Operator}\nbob read {Token}\n");
        Assert.Contains("contains the same token in line 1 (ann) and line 4 (bob)", StartupError(), StringComparison.Ordinal);
        Assert.DoesNotContain(Token, StartupError(), StringComparison.Ordinal);
    }

    /// <summary>check-config reports exactly the errors that would keep the daemon from starting.</summary>
    [Fact]
    public async Task Check_config_validates_certificates_and_tokens_as_the_daemon_does()
    {
        var (pem, tokens) = (File.ReadAllText(_folder.In("c.pem")), File.ReadAllText(_folder.In("tokens")));
        using var other = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        (string Name, string? Text, UnixFileMode Mode)[] cases =
        [
            ("c.pem", null, OwnerOnly),
            ("c.pem", "", OwnerOnly),
            ("c.pem", "nothing", OwnerOnly),
            ("c.pem", pem[..pem.IndexOf("-----BEGIN PRIVATE", StringComparison.Ordinal)], OwnerOnly),
            (
                "c.pem",
                pem[..pem.IndexOf("-----BEGIN PRIVATE", StringComparison.Ordinal)] + other.ExportPkcs8PrivateKeyPem(),
                OwnerOnly
            ),
            ("c.pem", pem, OwnerOnly | UnixFileMode.OtherRead),
            ("c.pem", new string('x', 2_000_000), OwnerOnly),
            ("tokens", null, OwnerOnly),
            ("tokens", "", OwnerOnly),
            ("tokens", "me read short", OwnerOnly),
            ("tokens", $"a read {Token}\nb operate {Token}", OwnerOnly),
            ("tokens", tokens, OwnerOnly | UnixFileMode.OtherRead),
            ("tokens", new string('x', 2_000_000), OwnerOnly),
        ];
        foreach (var (name, text, mode) in cases)
        {
            WriteFile("c.pem", pem);
            WriteFile("tokens", tokens);
            Assert.Equal(ExitCode.Done, (await CheckAsync()).ExitCode);
            if (text is null)
            {
                File.Delete(_folder.In(name));
            }
            else
            {
                File.WriteAllText(_folder.In(name), text);
                File.SetUnixFileMode(_folder.In(name), mode);
            }

            var run = await CheckAsync();
            Assert.Contains(StartupError(), $"{run.Error}", StringComparison.Ordinal);
            Assert.Equal(ExitCode.Failed, run.ExitCode);
        }
    }

    [Fact]
    public async Task Changes_need_an_operate_token_and_are_audited_with_its_name()
    {
        await using var node = await TestNode.InitAsync(withPort: true, callers: RemoteAccess.Create(Options(), _log.Log));
        await FirstReport.WaitAsync(node.Session);
        using var client = ClientOf(node);

        Assert.Contains("The token of prometheus is read-only", await RefusedAsync(Token), StringComparison.Ordinal);
        Assert.Contains(node.Log.InCategory(LogCategory.Security), line =>
            line.Contains("SetVars was refused to prometheus at 127.0.0.1", StringComparison.Ordinal)
        );
        Assert.Contains(
            "pages of other sites",
            await RefusedAsync(Operator, ("Origin", "https://evil.example")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "pages of other sites",
            await RefusedAsync(Operator, ("Sec-Fetch-Site", "cross-site")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "needs the header 'Content-Type: application/json'",
            await RefusedAsync(Operator, ("Content-Type", "text/plain")),
            StringComparison.Ordinal
        );

        using var done = await PostAsync(client, Operator);
        Assert.Equal(HttpStatusCode.OK, done.StatusCode);
        Assert.Contains(node.Log.InCategory(LogCategory.Audit), line =>
            line.Contains("var/cluster/far by deploy at 127.0.0.1 on n1: OK", StringComparison.Ordinal)
            && line.Contains("\"Remote\":\"deploy at 127.0.0.1\"", StringComparison.Ordinal)
        );
        var events = await node.Events.ListEventsAsync(new Pryv.V1.ListEventsRequest { Limit = 1 }, TestCalls.WithDeadline);
        Assert.Equal("deploy at 127.0.0.1: var set", Assert.Single(events.Events).Cause);

        await node.Vars.SetVarsAsync(TestCalls.Set("", "password", "1", secret: true), TestCalls.WithDeadline);
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(client, "v1/Vars/ListVars?reveal=true", new("Bearer", Token)));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(client, "v1/Vars/ListVars?reveal=true", new("Bearer", Operator)));

        async Task<string> RefusedAsync(string token, params (string Name, string Value)[] headers)
        {
            using var reply = await PostAsync(client, token, headers);
            Assert.Equal(HttpStatusCode.Forbidden, reply.StatusCode);
            return await reply.Content.ReadAsStringAsync();
        }
    }

    private static HttpClient ClientOf(TestNode node) =>
        new(
            new HttpClientHandler
            {
                ServerCertificateCustomValidationCallback = (_, certificate, _, _) => certificate!.Subject == "CN=n1.example",
            }
        )
        {
            BaseAddress = new Uri($"https://{node.Http}/"),
        };

    private static async Task<HttpResponseMessage> PostAsync(
        HttpClient client,
        string token,
        params (string Name, string Value)[] headers
    )
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "v1/Vars/SetVars")
        {
            Headers = { Authorization = new("Bearer", token) },
            Content = new StringContent(Write, Encoding.UTF8, "application/json"),
        };
        foreach (var (name, value) in headers)
        {
            (
                name.StartsWith("Content", StringComparison.Ordinal) ? request.Content.Headers : (HttpHeaders)request.Headers
            ).Remove(name);
            (name.StartsWith("Content", StringComparison.Ordinal) ? request.Content.Headers : (HttpHeaders)request.Headers).Add(
                name,
                value
            );
        }

        return await client.SendAsync(request);
    }

    private static async Task<HttpStatusCode> SendAsync(
        HttpClient client,
        string path,
        AuthenticationHeaderValue? token,
        HttpMethod? method = null,
        string? host = null,
        string? origin = null
    )
    {
        using var request = new HttpRequestMessage(method ?? HttpMethod.Get, path)
        {
            Headers = { Authorization = token, Host = host },
        };
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        using var reply = await client.SendAsync(request);
        return reply.StatusCode;
    }

    private Task<CliRun> CheckAsync()
    {
        WriteFile("pryvd.yaml", $"http: on\nhttp_certificate: {_folder.In("c.pem")}\nhttp_token_file: {_folder.In("tokens")}\n");
        return CliRun.RunAsync(null, "check-config", _folder.In("pryvd.yaml"));
    }

    private string StartupError() => Assert.Throws<StartupException>(() => RemoteAccess.Create(Options(), _log.Log)).Message;

    private void WriteFile(string name, string text)
    {
        File.WriteAllText(_folder.In(name), text);
        File.SetUnixFileMode(_folder.In(name), OwnerOnly);
    }

    private DaemonOptions Options() =>
        OptionsValidator.Validate(new Dictionary<string, Setting>(), [], "n1").Options! with
        {
            HttpCertificate = _folder.In("c.pem"),
            HttpTokenFile = _folder.In("tokens"),
        };
}
