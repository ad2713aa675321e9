using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Alerts;
using Pryvd.Api;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Networking;
using Pryvd.Tests.Outside.Proxy;

namespace Pryvd.Tests.Outside;

/// <summary>Renders the built-in proxy's files from routes that the log accepts.</summary>
public sealed class ProxyConfigurationTests : IAsyncLifetime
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

    private readonly ProxySite _site = new();

    private NetworkWorld World => _site.World;

    public Task InitializeAsync()
    {
        World.Ok(Make.Set("cluster", "pryvd.namespace.qa", """{"unconfined":true}"""));
        World.Ok(Make.Set("cluster", "pryvd.namespace.pr", """{"unconfined":true}"""));
        Run("shop", "shop.example: http");
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _site.DisposeAsync();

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
            await using var proxy = new RunningProxy();
            await _site.StartFirstAsync(proxy);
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
        Assert.Equal("namespace/qa", Assert.Single(OmittedRoutes.Collect(World.State)).Subject);
    }

    [Theory]
    [InlineData(238, "", true)]
    [InlineData(239, "", false)]
    [InlineData(20, "/away.html", false)]
    [InlineData(20, "/away.html/more", true)]
    public void A_file_with_a_route_that_would_be_left_out_is_refused(int hostLength, string path, bool isAccepted)
    {
        var file = new Pryv.V1.ComponentFile { Name = "web.yaml", Yaml = Yaml("web", $"{HostOf(hostLength)}{path}: http") };

        var failure = Record.Exception(() => Pryvd.Operations.SpecCompiler.Compile(World.State, [file], previous: null, "qa"));

        Assert.Equal(isAccepted, failure is null);
        Assert.Contains("cannot be served", failure?.Message ?? "cannot be served", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_namespace_sets_the_login_of_its_own_host_names_only()
    {
        Run("_qa_web", "qa.example: http");
        Run("_pr_web", "pr.example: http");
        string[] hosts = ["qa.example", "pr.example", "shop.example"];
        Array.ForEach(hosts, host => _site.Set("namespace/qa", $"https.login.{host}", "ana:secret"));

        var configuration = await RenderAsync();

        Assert.Equal(
            ["qa.example"],
            hosts.Where(host => configuration.Contains($"if ($host = \"{host}\")", StringComparison.Ordinal))
        );
        Assert.Equal(
            ["qa.example"],
            hosts.Where(host =>
                FrontDoorVars.FindWarning(World.State, new VarName(VarScope.ForNamespace("qa"), $"https.login.{host}")) is null
            )
        );
    }

    [Theory]
    [InlineData("cluster", "shop.example", true)]
    [InlineData("cluster", "SHOP.example.", true)]
    [InlineData("cluster", "admin.qa.example", true)]
    [InlineData("namespace/qa", "admin.qa.example", true)]
    [InlineData("namespace/pr", "admin.qa.example", false)]
    [InlineData("cluster", "qa.example", false)]
    [InlineData("cluster", "shop.example/admin", false)]
    [InlineData("component/shop", "shop.example", false)]
    public async Task A_login_either_applies_or_causes_a_warning(string scope, string host, bool applies)
    {
        Run("_qa_web", "'*.qa.example': http");
        _site.Set(scope, $"https.login.{host}", "ana:secret");
        Assert.True(VarScope.TryParse(scope, out var parsed));

        Assert.Equal(applies, (await RenderAsync()).Contains("auth_basic $realm", StringComparison.Ordinal));
        Assert.Equal(applies, FrontDoorVars.FindWarning(World.State, new VarName(parsed, $"https.login.{host}")) is null);
    }

    [Fact]
    public async Task The_host_names_of_namespaces_are_requested_in_another_certificate()
    {
        Run("_qa_web", "qa.example: http");
        var files = Specs.Files.One(FrontDoorFile.Read(FrontDoorFile.Certificates)).Files;

        Assert.Equal("shop.example ", await Loader().RenderAsync(files.Single(file => file.Path == "routes"), default));
        Assert.Equal("qa.example ", await Loader().RenderAsync(files.Single(file => file.Path == "namespaces/routes"), default));
    }

    [Fact]
    public async Task A_proxy_that_does_not_know_about_rules_gets_no_target_of_their_host_name()
    {
        Run("wiki", "wiki.example: http, wiki.example/admin: { port: http, allow: 10.0.0.1 }");
        const string template =
            "{% for route in routes %}{{ route.host }} {{ route.targets.size }} {{ route.paths.size }} {{ route.has_root }},{% endfor %}";
        var loader = Loader();
        var file = loader.Assignment.Spec.Files.Single(file => file.Path == "routes.conf") with { Template = template };
        var listed = ComponentMessages.ToProto(Pryvd.Model.Components.RouteTable.Build(World.State)[1]);

        Assert.Equal("shop.example 1 0 true,wiki.example 0 0 false,", await loader.RenderAsync(file, default));
        Assert.Equal((0, 0, 1), (listed.Targets.Count, listed.Paths.Count, listed.WithRules.Paths.Count));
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
            const string headers =
                "[Authorization, X-Forwarded-Uri, remote-user, Remote-User, Xxxxxxxx-Auth-Request-Preferred-Username]";
            destinations.Add("{ port: http, sticky: true }");
            destinations.Add(
                $"{{ port: http, allow: [0.0.0.0/0, '::1', '::1'], strip_prefix: {(path == "" ? "false" : "true")} }}"
            );
            destinations.Add(
                $"{{ port: http, forward_auth: {{ route: shop.example, path: '/a?b=%2f&c', headers: {headers} }} }}"
            );
        }

        if (prefix + path == "")
        {
            destinations.Add("{ redirect: shop.example }");
        }

        return $"'{prefix}{names[random.Next(names.Length)]}{path}': {destinations[random.Next(destinations.Count)]}";
    }

    private static string Yaml(string name, string routes) =>
        $"component: {name}\ncommand: [serve]\nports: {{ http: auto }}\nroutes: {{ {routes} }}";

    private void Run(string name, string routes) => World.Run(Yaml(name, routes), "n2");

    private static AgentSelf Self => new(new NodeId("id1"), "run", "n1", "", "10.0.0.1", "/socket", new AgentPaths("/data"));

    private ConfigurationLoader Loader() =>
        new(World.Records.Assigned("proxy", 0), new TemplateData(World.State, Self, previous: null), SecretCache.Masked);

    private Task<string> RenderAsync(string path = "routes.conf")
    {
        var loader = Loader();
        return loader.RenderAsync(loader.Assignment.Spec.Files.Single(file => file.Path == path), CancellationToken.None);
    }
}
