using System.Text.Json;
using Pryvd.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Specs;

public sealed class RouteRulesTests
{
    private const string Hash = "$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/";

    private readonly NetworkWorld _world = new();

    [Theory]
    [InlineData("login: []", "USER:HASH")]
    [InlineData("login: 'ana:password'", "USER:HASH")]
    [InlineData("login: 'ana:$2y$12$aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa'", "at most 10")]
    [InlineData("allow: ''", "not an address")]
    [InlineData("allow: [10.1]", "not an address")]
    [InlineData("allow: [010.0.0.1]", "not an address")]
    [InlineData("allow: ['10.0.0.0/8; a']", "not an address")]
    [InlineData("allow: 10.0.0.1, private: true", "cannot have")]
    [InlineData("strip_prefix: true", "has none")]
    [InlineData("forward_auth: { route: '' }", "must name the route")]
    [InlineData("forward_auth: { route: a.example }", "must name the route")]
    [InlineData("forward_auth: { route: b.example, path: '/$a' }", "not a valid path")]
    [InlineData("forward_auth: { route: b.example, headers: [Host] }", "cannot set the header")]
    [InlineData("forward_auth: { route: b.example, headers: [Pryvd-Checked] }", "cannot set the header")]
    [InlineData("forward_auth: { route: b.example, headers: ['a b'] }", "cannot set the header")]
    [InlineData("login: ~", "login")]
    [InlineData("allow: ", "allow")]
    [InlineData("forward_auth: ~", "forward_auth")]
    public void Rules_that_would_protect_nothing_or_break_the_proxy_are_refused(string rules, string expected)
    {
        var (_, faults) = Files.Read(Yaml("web", $"a.example: {{ port: http, {rules} }}"));

        Assert.Contains(expected, string.Join('\n', faults), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"login: 'ana:{Hash}'")]
    [InlineData("allow: [10.0.0.0/8, '::1']")]
    [InlineData("strip_prefix: true")]
    [InlineData("forward_auth: { route: a.example/oauth2, path: /oauth2/, headers: X-User }")]
    public void Rules_survive_storage_and_export_and_are_unknown_to_the_previous_release(string rules)
    {
        var spec = Files.One(Yaml("web", $"a.example/b: {{ port: http, {rules} }}"));
        using var stored = JsonDocument.Parse(SpecJson.Write(spec));

        Assert.NotEqual(RouteRules.None, spec.Routes[0].Rules);
        Assert.Equal(spec.Routes, SpecJson.Read(SpecJson.Write(spec)).Routes);
        Assert.Equal(spec.Routes, Files.One(SpecYaml.Format(spec)).Routes);
        Assert.False(PlacementCodecs.Routes.IsReleased(stored.RootElement.GetProperty("routes")));
    }

    [Fact]
    public void New_rules_apply_at_once_and_removed_ones_until_their_instance_has_left()
    {
        const string closed = "a.example: { port: http, allow: 10.0.0.1 }";
        _world.Run(Yaml("open", "b.example: http"), "n2");
        _world.Run(Yaml("closed", closed), "n2");

        _world.Ok(ComponentCommandBuilder.Put(Files.One(Yaml("open", closed.Replace("a.example", "b.example"), "next"))));
        _world.Ok(ComponentCommandBuilder.Put(Files.One(Yaml("closed", "a.example: http", "next"))));

        Assert.All(RouteTable.Build(_world.State), route => Assert.Equal((true, 1), (route.HasRules, route.Targets.Count)));
    }

    [Fact]
    public void A_shared_route_does_not_serve_a_project_under_the_rules_of_another()
    {
        _world.Run(Yaml("first", "a.example: { port: http, shared: true, allow: 10.0.0.1 }"), "n2");
        _world.Run(Yaml("second", "a.example: { port: http, shared: true, allow: 10.0.0.2 }"), "n3");

        var route = Assert.Single(RouteTable.Build(_world.State));

        Assert.Equal(Assert.Single(route.Targets).Instance.Component == "first" ? "10.0.0.1" : "10.0.0.2", route.Rules.Allow[0]);
    }

    [Theory]
    [InlineData("web", "auth", "auth.example: http", "auth.example", true)]
    [InlineData("web", "auth", "auth.example: { port: http, allow: 10.0.0.1 }", "auth.example", true)]
    [InlineData("web", "auth", "auth.example: http", "auth.example/oauth2", false)]
    [InlineData("web", "auth", "'*.example': http", "auth.example", false)]
    [InlineData("web", "auth", "auth.example: { port: http, forward_auth: { route: a.example } }", "auth.example", false)]
    [InlineData("web", "_qa_auth", "auth.example: http", "auth.example", false)]
    [InlineData("_qa_web", "auth", "auth.example: http", "auth.example", true)]
    [InlineData("_qa_web", "auth", "auth.example: { port: http, allow: 10.0.0.1 }", "auth.example", false)]
    [InlineData("_qa_web", "auth", "auth.example/hooks: http", "auth.example/hooks", false)]
    public void Only_the_named_route_is_asked_and_a_missing_one_causes_an_alert(
        string name,
        string service,
        string serviceRoutes,
        string asked,
        bool isAsked
    )
    {
        _world.Ok(Make.Set("cluster", "pryvd.namespace.qa", """{"unconfined":true}"""));
        _world.Run(Yaml(service, serviceRoutes), "n3");
        _world.Run(Yaml(name, $"a.example: {{ port: http, forward_auth: {{ route: {asked} }} }}"), "n2");

        var served = ProxyRoutes.From(_world.State, RouteTable.Build(_world.State)).Served;

        Assert.Equal(isAsked, served.Single(route => route.Host == "a.example").AuthTargets.Count > 0);
        Assert.Equal(isAsked, !OmittedRoutes.Collect(_world.State).Any());
    }

    private static string Yaml(string name, string routes, string command = "serve") =>
        $"component: {name}\ncommand: [{command}]\nports: {{ http: auto }}\nroutes: {{ {routes} }}";
}
