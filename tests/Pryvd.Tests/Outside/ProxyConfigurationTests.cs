using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Alerts;
using Pryvd.Api;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Outside;

/// <summary>Renders the built-in proxy's files from routes that the log accepts.</summary>
public sealed class ProxyConfigurationTests : IDisposable
{
    private static readonly string[] Paths =
    [
        "",
        "",
        "",
        "/api",
        "/API",
        "/api/v1",
        "/away.html",
        "/.pryvd-home",
        "/alive",
        "/~a",
        "/-",
    ];

    private readonly TemporaryFolder _folder = new();
    private readonly NetworkWorld _world = new();

    public ProxyConfigurationTests()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = DateTimeOffset.UtcNow;
        using var certificate = new CertificateRequest("CN=a", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            now,
            now.AddDays(1)
        );
        Set("cluster", "https.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        _world.Ok(Make.Set("cluster", "pryvd.namespace.qa", """{"unconfined":true}"""));
        _world.Ok(Make.Set("cluster", "pryvd.namespace.pr", """{"unconfined":true}"""));
        var proxy = FrontDoorFile.Read().Split("\n---\n")[0];
        _world.Run(proxy.Replace("count: each_node", "count: 2", StringComparison.Ordinal), "n1", "n2");
        Run("shop", "shop.example: http");
    }

    public void Dispose() => _folder.Dispose();

    [ProgramFact("nginx")]
    [Trait("Length", "Slow")]
    public async Task Nginx_accepts_the_configuration_of_any_accepted_routes()
    {
        var random = new Random(1);
        for (var round = 0; round < 40; round++)
        {
            var routes = Enumerable.Range(0, 8).Select(_ => RandomRoute(random)).DistinctBy(route => route.Split(": ")[0]);
            Run($"_qa_{(round % 2 == 0 ? "web" : "Web")}{round / 2}", string.Join(", ", routes));

            var configuration = await RenderAsync();

            Assert.Contains("server_name shop.example;", configuration, StringComparison.Ordinal);
            Assert.Contains("upstream others {", configuration, StringComparison.Ordinal);
            await RequireValidAsync(configuration);
        }
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_namespace_with_too_many_routes_loses_only_its_own()
    {
        Run("_pr_web", "z.pr.example: http");
        foreach (var name in "abc")
        {
            Run($"_qa_{name}", string.Join(", ", Enumerable.Range(0, 400).Select(number => $"{name}{number}.qa.example: http")));
        }

        var configuration = await RenderAsync();

        Assert.Contains("server_name shop.example;", configuration, StringComparison.Ordinal);
        Assert.Contains("server_name z.pr.example;", configuration, StringComparison.Ordinal);
        Assert.Contains("server_name a1.qa.example;", configuration, StringComparison.Ordinal);
        Assert.Equal("namespace/qa", Assert.Single(OmittedRoutes.Collect(_world.State)).Subject);
    }

    [Theory]
    [InlineData(238, "", true)]
    [InlineData(239, "", false)]
    [InlineData(20, "/away.html", false)]
    [InlineData(20, "/away.html/more", true)]
    public void A_file_with_a_route_that_would_be_left_out_is_refused(int hostLength, string path, bool isAccepted)
    {
        var file = new Pryv.V1.ComponentFile { Name = "web.yaml", Yaml = Yaml("web", $"{HostOf(hostLength)}{path}: http") };

        var failure = Record.Exception(() => Pryvd.Operations.SpecCompiler.Compile(_world.State, [file], previous: null, "qa"));

        Assert.Equal(isAccepted, failure is null);
        Assert.Contains("cannot be served", failure?.Message ?? "cannot be served", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_namespace_sets_the_login_of_its_own_host_names_only()
    {
        Run("_qa_web", "qa.example: http");
        Run("_pr_web", "pr.example: http");
        string[] hosts = ["qa.example", "pr.example", "shop.example"];
        Array.ForEach(hosts, host => Set("namespace/qa", $"https.login.{host}", "ana:secret"));

        var configuration = await RenderAsync();

        Assert.Equal(
            ["qa.example"],
            hosts.Where(host => configuration.Contains($"default \"{host}\";", StringComparison.Ordinal))
        );
        Assert.Equal(
            ["qa.example"],
            hosts.Where(host =>
                FrontDoorVars.FindWarning(_world.State, new VarName(VarScope.ForNamespace("qa"), $"https.login.{host}")) is null
            )
        );
    }

    [Fact]
    public async Task The_host_names_of_namespaces_are_requested_in_another_certificate()
    {
        Run("_qa_web", "qa.example: http");
        var files = Specs.Files.One(FrontDoorFile.Read().Split("\n---\n")[1]).Files;

        Assert.Equal("shop.example ", await Loader().RenderAsync(files.Single(file => file.Path == "routes"), default));
        Assert.Equal("qa.example ", await Loader().RenderAsync(files.Single(file => file.Path == "namespaces/routes"), default));
    }

    private static string HostOf(int length) =>
        string.Concat(Enumerable.Range(0, length).Select(at => at % 50 == 49 && at < length - 1 ? '.' : 'a'));

    private static string RandomRoute(Random random)
    {
        string[] names = ["a.test", "b.a.test", "test", "default", "10.0.0.1", HostOf(random.Next(228, 244))];
        string[] prefixes = ["", "", "*.", "{user}.", "n${PRYVD_ORDINAL}."];
        var (prefix, path) = (prefixes[random.Next(prefixes.Length)], Paths[random.Next(Paths.Length)]);
        List<string> destinations = ["http"];
        if (prefix != "{user}.")
        {
            destinations.Add("{ port: http, sticky: true }");
        }

        if (prefix + path == "")
        {
            destinations.Add("{ redirect: shop.example }");
        }

        return $"'{prefix}{names[random.Next(names.Length)]}{path}': {destinations[random.Next(destinations.Count)]}";
    }

    private static string Yaml(string name, string routes) =>
        $"component: {name}\ncommand: [serve]\nports: {{ http: auto }}\nroutes: {{ {routes} }}";

    private void Run(string name, string routes) => _world.Run(Yaml(name, routes), "n2");

    private void Set(string scope, string key, string text) =>
        _world.Ok(Make.Set(scope, key, JsonValue.Create(text).ToJsonString()));

    private AgentSelf Self => new(new NodeId("id1"), "run", "n1", "", "10.0.0.1", "/socket", new AgentPaths(_folder.In("data")));

    private ConfigurationLoader Loader() =>
        new(_world.Records.Assigned("proxy", 0), new TemplateData(_world.State, Self, previous: null), SecretCache.Masked);

    private Task<string> RenderAsync(string path = "nginx.conf")
    {
        var loader = Loader();
        return loader.RenderAsync(loader.Assignment.Spec.Files.Single(file => file.Path == path), CancellationToken.None);
    }

    /// <summary>The test of nginx binds the ports, so they are replaced by Unix sockets.</summary>
    private async Task RequireValidAsync(string configuration)
    {
        var proxy = _world.Records.Assigned("proxy", 0);
        var data = Directory.CreateDirectory(Self.Paths.DataOf(proxy)).FullName;
        var files = Directory.CreateDirectory(Self.Paths.FilesOf(proxy.Instance)).FullName;
        var temporary = string.Concat(
            "client_body proxy fastcgi uwsgi scgi".Split(' ').Select(kind => $"{kind}_temp_path {data};")
        );
        await File.WriteAllTextAsync($"{data}/listen.conf", $"listen unix:{_folder.In("443")} ssl;");
        await File.WriteAllTextAsync($"{files}/https.pem", await RenderAsync("https.pem"));
        await File.WriteAllTextAsync(
            $"{files}/nginx.conf",
            configuration
                .Replace("listen [::]:80 default_server;", "", StringComparison.Ordinal)
                .Replace("listen 80", $"listen unix:{_folder.In("80")}", StringComparison.Ordinal)
                .Replace("listen 127.255.0.1:", $"listen unix:{_folder.In("relay")}", StringComparison.Ordinal)
                .Replace("\nhttp {", $"\nhttp {{ {temporary}", StringComparison.Ordinal)
        );
        using var nginx = Process.Start(
            new ProcessStartInfo("nginx", ["-t", "-p", data, "-e", "stderr", "-c", $"{files}/nginx.conf"])
            {
                RedirectStandardError = true,
            }
        )!;
        var errors = await nginx.StandardError.ReadToEndAsync().WaitAsync(TimeSpan.FromMinutes(1));
        await nginx.WaitForExitAsync();
        Assert.True(nginx.ExitCode == 0, errors);
    }
}
