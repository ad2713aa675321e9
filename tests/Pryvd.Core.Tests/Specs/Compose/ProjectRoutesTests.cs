using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

public sealed class ProjectRoutesTests
{
    private const string Rule = "'traefik.http.routers.r.rule=Host(`a.example`) || Host(`www.a.example`)'";
    private const string Hash = "$$apr1$$H6uskkkW$$IgXLP6ewTrSuBkTrqE8wj/";
    private const string Router = $"traefik.enable=true, {Rule}";

    [Theory]
    [InlineData("traefik.http.routers.r.entrypoints=websecure", "", true)]
    [InlineData("traefik.http.routers.r.entrypoints=web", "--entrypoints.web.address=:80", true)]
    [InlineData("traefik.http.routers.r.entrypoints=web", "--entrypoints.web.address=10.0.0.1:80", false)]
    [InlineData("traefik.http.routers.r.entrypoints=websecure-internal", "", false)]
    [InlineData("traefik.http.routers.r.entrypoints=lanhttps", "", false)]
    [InlineData("traefik.http.routers.r.entrypoints=nonpublic", "", false)]
    [InlineData("traefik.docker.network=proxy", "", true)]
    [InlineData("traefik.zone=office", "", false)]
    public void A_route_from_labels_is_public_only_without_doubt(string label, string option, bool isPublic)
    {
        var project = Import($"labels: [{Router}, {label}], command: [serve, '{option}']");

        Assert.Equal(isPublic, SpecOf(project).Routes.Count > 0);
        Assert.Equal(!isPublic, project.Notes.Any(note => note.Advice.Contains("{ a.example: web }", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(Rule)]
    [InlineData("traefik.enable=true, 'off.traefik.http.routers.r.rule=Host(`a.example`)'")]
    public void Labels_that_Traefik_may_ignore_give_no_route(string labels) =>
        Assert.Empty(SpecOf(Import($"labels: [{labels}]")).Routes);

    [Fact]
    public void The_key_in_the_note_opens_a_restricted_host_name()
    {
        const string labels =
            "labels: [traefik.enable=true, 'traefik.http.routers.r.rule=Host(`b.example`)', "
            + "traefik.http.routers.r.entrypoints=office, traefik.http.services.s.loadbalancer.server.port=9000]";
        Assert.Contains("{ b.example: web-9000 }", Assert.Single(Import(labels).Notes).Advice, StringComparison.Ordinal);

        var opened = Import(labels, "web-9000");

        Assert.Empty(opened.Notes);
        Assert.Equal(9000, Assert.Single(SpecOf(opened).Ports).Inside);
    }

    [Theory]
    [InlineData("labels: ['traefik.http.routers.r.rule=Host(`b.example`)']")]
    [InlineData("environment: { VIRTUAL_HOST: b.example, NETWORK_ACCESS: internal }")]
    [InlineData("labels: [traefik.enable=true, 'traefik.http.routers.r.rule=Host(`b.example`)', traefik.zone=office]")]
    public void Only_a_host_name_without_a_route_is_said_to_have_none(string keys)
    {
        static bool SaysNone(ImportNote note) => note.Advice.Contains("no route was created", StringComparison.Ordinal);

        Assert.Contains(Import(keys).Notes, SaysNone);
        Assert.DoesNotContain(Import(keys, "web").Notes, SaysNone);
    }

    [Theory]
    [InlineData($"labels: [{Rule}]", false)]
    [InlineData("labels: { caddy: a.example }", false)]
    [InlineData("environment: { VIRTUAL_HOST: a.example }", false)]
    [InlineData("labels: [traefik.enable=false]", true)]
    public void A_service_that_only_a_proxy_refers_to_is_a_server(string keys, bool runsOnce)
    {
        var project = ComposeProject.Import(
            "compose.yaml",
            $"services:\n  web: {{ image: x, {keys} }}\n"
                + "  proxy: { image: traefik, ports: ['80:80'], volumes: ['/var/run/docker.sock:/var/run/docker.sock'] }\n",
            new ComposeEnvironment(_ => null, _ => null, _ => null)
        );

        Assert.Equal(runsOnce, project.Yaml.Contains("run: once", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("sticky.cookie=true", true)]
    [InlineData("sticky.cookie.name=id", true)]
    [InlineData("sticky.cookie=false", false)]
    public void The_sticky_labels_of_Traefik_are_imported(string label, bool isSticky) =>
        Assert.Equal(
            isSticky,
            SpecOf(Import($"labels: [{Router}, traefik.http.services.s.loadbalancer.{label}]")).Routes[0].IsSticky
        );

    [Theory]
    [InlineData(@"^https?://www\.(.+)", "https://$${1}", "www.a.example>a.example")]
    [InlineData("^https://a.example/(.*)", "https://www.a.example/$$1", "a.example>www.a.example")]
    [InlineData("^https://(.*)/.well-known/caldav", "https://$${1}/dav", "")]
    [InlineData("(", "", "")]
    public void A_redirect_of_Traefik_is_imported_or_gets_a_note(string regex, string replacement, string expected)
    {
        const string middleware = "traefik.http.middlewares.m.redirectregex";
        var project = Import(
            $"labels: [{Router}, traefik.http.routers.r.middlewares=m, '{middleware}.regex={regex}', '{middleware}.replacement={replacement}']"
        );

        var redirects = SpecOf(project).Routes.Where(route => route.Redirect != "");
        Assert.Equal(expected, string.Concat(redirects.Select(route => $"{route.Host}>{route.Redirect}")));
        Assert.Equal(expected == "", project.Notes.Any(note => note.Advice.Contains("'m'", StringComparison.Ordinal)));
    }

    /// <summary>R. stands for the labels of routers and M. for those of middlewares. Router r has the path /api of a.example.</summary>
    [Theory]
    [InlineData($"M.m.basicauth.users=ana:{Hash},bob:{Hash}", "a.example/api login=2")]
    [InlineData("M.m.ipAllowList.sourceRange=10.0.0.0/8, ::1", "a.example/api allow=2")]
    [InlineData("M.m.ipwhitelist.sourcerange=10.0.0.1", "a.example/api allow=1")]
    [InlineData("M.m.stripprefix.prefixes=/other,/api/", "a.example/api strip")]
    [InlineData(
        "M.m.forwardauth.address=https://auth.example/a?b;M.m.forwardauth.authResponseHeaders=A,B",
        "a.example/api auth.example /a?b 2"
    )]
    [InlineData(
        "M.m.forwardauth.address=http://web:80/a;R.s.rule=Host(`auth.example`)",
        "a.example/api auth.example /a 0,auth.example"
    )]
    [InlineData("M.m.chain.middlewares=a,b@docker;M.a.compress=true;M.b.ipallowlist.sourcerange=::1", "a.example/api allow=1")]
    [InlineData("M.m.ipallowlist.sourcerange=::1;R.s.rule=Host(`a.example`)", "a.example/api allow=1,a.example")]
    [InlineData("M.m.ipallowlist.sourcerange=::1;R.a.rule=Host(`a.example`) && PathPrefix(`/api`)", "a.example/api allow=1")]
    [InlineData("M.m.basicauth.users=ana:password;R.s.rule=Host(`a.example`)", "")]
    [InlineData("M.m.basicauth.users=", "")]
    [InlineData("M.m.basicauth.usersfile=/users", "")]
    [InlineData("M.m.ipallowlist.sourcerange=::1;M.m.ipallowlist.ipstrategy.depth=2", "")]
    [InlineData("M.m.stripprefix.prefixes=/a,/api", "")]
    [InlineData("M.m.forwardauth.address=http://authelia:9091/a", "")]
    [InlineData("M.m.forwardauth.address=http://web:9091/a;R.s.rule=Host(`a.example`)", "")]
    [InlineData("M.m.forwardauth.address=https://auth.example;M.m.forwardauth.authResponseHeadersRegex=^X-", "")]
    [InlineData("M.m.chain.middlewares=m", "")]
    [InlineData("M.m.chain.middlewares=a,b;M.a.ipallowlist.sourcerange=::1;M.b.ipallowlist.sourcerange=::2", "")]
    [InlineData("M.m.ipallowlist.sourcerange=::1;R.r.priority=99;R.s.rule=Host(`a.example`) && PathPrefix(`/api/v1`)", "")]
    public void A_middleware_of_Traefik_becomes_a_rule_or_keeps_its_host_name_closed(string labels, string expected)
    {
        var all = $"{labels};R.r.rule=Host(`a.example`) && PathPrefix(`/api`);R.r.middlewares=m"
            .Split(';')
            .Select(label => $"'traefik.http.{(label[0] == 'R' ? "routers" : "middlewares")}{label[1..]}'");

        var project = Import($"labels: [traefik.enable=true, {string.Join(", ", all)}]");

        Assert.Equal(expected.Split(',').Order(), SpecOf(project).Routes.Select(Describe).DefaultIfEmpty("").Order());
        Assert.Equal(expected == "", project.Notes.Any(note => note.Advice.Contains("no route was", StringComparison.Ordinal)));
        Assert.DoesNotContain(project.Notes, note => note.Advice.Contains("password", StringComparison.Ordinal));
    }

    [Fact]
    public void A_hash_in_a_route_may_be_escaped_for_compose() =>
        Assert.Equal(
            $"ana:{Hash.Replace("$$", "$", StringComparison.Ordinal)}",
            SpecOf(Import("", $"{{ port: web, login: 'ana:{Hash}' }}")).Routes[0].Rules.Login[0]
        );

    [Theory]
    [InlineData("web")]
    [InlineData("{ port: web-80, sticky: true }")]
    public void A_route_reaches_a_port_that_is_only_exposed(string route) =>
        Assert.Equal(80, Assert.Single(SpecOf(Import("", route)).Ports).Inside);

    [Theory]
    [InlineData("other")]
    [InlineData("{ redirect: b.example }")]
    [InlineData("{ redirect: 'https://a.example; x' }")]
    public void An_invalid_route_is_reported_at_its_own_line(string route) =>
        Assert.Equal(5, Assert.Single(Import("environment: { A: b }", route).Notes, note => note.Key == "b.example").Line);

    [Fact]
    public void Requests_are_watched_in_new_projects_and_the_choice_is_kept()
    {
        var silent = SpecOf(Import("", "web"));
        var off = silent with { Update = UpdatePolicy.Default with { WatchesRequests = false } };
        var on = ComposeRouting.WithDefaults(silent, current: null);

        Assert.True(on.Update!.WatchesRequests);
        Assert.Equal(on.Update, ComposeRouting.WithDefaults(silent, on).Update);
        Assert.Null(ComposeRouting.WithDefaults(silent, silent).Update);
        Assert.Equal(off.Update, ComposeRouting.WithDefaults(off, on).Update);
    }

    [Theory]
    [InlineData("example.com", false, false)]
    [InlineData("v1.2", false, false)]
    [InlineData("acme.json", false, true)]
    [InlineData("example.com", true, true)]
    public void A_missing_site_folder_is_not_taken_for_a_file(string name, bool isStoredAsFile, bool isFile)
    {
        var stored = new Dictionary<string, RecordedFolder>
        {
            [$"./{name}"] = new(name) { IsFile = true, IsWritten = true },
        };
        var project = Import($"volumes: ['./{name}:/srv/{name}']", record: isStoredAsFile ? new("", "/shop", stored) : null);

        Assert.Equal(isFile, Assert.Single(project.Folders).IsFile);
    }

    private static string Describe(RouteSpec route) =>
        route.Host
        + route.Path
        + (route.Rules.Login.Count > 0 ? $" login={route.Rules.Login.Count}" : "")
        + (route.Rules.Allow.Count > 0 ? $" allow={route.Rules.Allow.Count}" : "")
        + (route.Rules.StripsPrefix ? " strip" : "")
        + (route.Rules.ForwardAuth is { } auth ? $" {auth.Route} {auth.Path} {auth.Headers.Count}" : "");

    private static ImportedProject Import(string keys, string? route = null, ProjectRecord? record = null) =>
        ComposeProject.Import(
            "compose.yaml",
            $"services:\n  web: {{ image: x, restart: always, expose: [80], {keys} }}\n"
                + (route is null ? "" : $"x-pryvd:\n  routes:\n    b.example: {route}\n"),
            new ComposeEnvironment(_ => null, _ => null, _ => null) { Folder = "/shop", Record = record ?? ProjectRecord.None }
        );

    private static ComponentSpec SpecOf(ImportedProject project)
    {
        var digits = new string('0', 64);
        var images = new Dictionary<string, ArtifactInfo> { ["x"] = new(digits, 0, $"sha256:{digits}") };
        var (specs, faults) = SpecFiles.Read([new SpecFile("shop", project.Yaml, images)]);
        Assert.Empty(faults);
        return specs[0];
    }
}
