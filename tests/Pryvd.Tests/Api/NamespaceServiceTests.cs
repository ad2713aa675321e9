using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Cli;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Cli;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Api;

/// <summary>The command line with --namespace against a real node, and what templates see of other namespaces.</summary>
[Trait("Length", "Slow")]
public sealed class NamespaceServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private const string Apply = "component apply - --yes --detach";
    private const string Web = "component: web\ncommand: [serve]\ncount: 0\n";

    private ClusterState State => cluster.Node.Session.Store.Read().State;

    [Fact]
    public async Task Commands_in_a_namespace_never_touch_the_component_of_the_same_name_in_default()
    {
        await RunAsync("", Apply, Web);
        var production = State.Running.Components["web"];
        await RunAsync("qa", Apply, Web, ExitCode.NotFound);
        await RunAsync("", "namespace create qa --memory 1GiB");
        await RunAsync("qa", Apply, Web, ExitCode.Conflict);
        await RunAsync("", "namespace update qa --unconfined");
        await RunAsync("qa", Apply, Web);
        await RunAsync("qa", Apply, $"{Web}priority: 1");
        await RunAsync("", "component rollback _qa_web --to 1 --yes --detach");
        await RunAsync("qa", "component scale web=5 --yes --detach", exitCode: ExitCode.Conflict);
        await RunAsync("", "namespace update qa --unconfined=false", exitCode: ExitCode.Conflict);

        var exported = await RunAsync("qa", "component export web");
        await RunAsync("", Apply, exported, ExitCode.Failed);
        await RunAsync("qa", Apply, exported);
        await RunAsync("other", "component stop _qa_web --yes", exitCode: ExitCode.WrongUsage);
        await RunAsync("qa", "user erase ana --yes", exitCode: ExitCode.WrongUsage);

        await RunAsync("qa", "var set --secret token=1");
        await RunAsync("qa", "var set --scope component/web size=2");
        await RunAsync("qa", "var import -", "cluster: { color: red }");
        Assert.Equal("1", (await RunAsync("qa", "var get token --reveal")).Trim());
        Assert.Equal(["component/_qa_web:size", "namespace/qa:color", "namespace/qa:token"], Variables());
        Assert.Equal(3, State.Running.Components["_qa_web"].Version);

        await RunAsync("", "namespace delete qa --yes");
        Assert.Contains("deleted", await RunAsync("", "namespace list"), StringComparison.Ordinal);
        await RunAsync("", "namespace delete qa --purge --yes");
        Assert.Empty(Variables());
        Assert.Same(production, Assert.Single(State.Running.Components).Value);

        await RunAsync("", "namespace create qa");
        await RunAsync("qa", "var rollback token", exitCode: ExitCode.NotFound);
    }

    [Theory]
    [InlineData("namespace create Staging", ExitCode.Failed)]
    [InlineData("namespace create default", ExitCode.Failed)]
    [InlineData("namespace create a --domain https://example.com", ExitCode.Failed)]
    [InlineData("namespace create a --memory lots", ExitCode.WrongUsage)]
    [InlineData("namespace delete default --purge --yes", ExitCode.Failed)]
    [InlineData("namespace update missing --expires 1h", ExitCode.NotFound)]
    [InlineData("var set pryvd.namespace.a=1", ExitCode.Failed)]
    [InlineData("component list --namespace a_b", ExitCode.WrongUsage)]
    public Task Invalid_input_is_refused(string command, int exitCode) => RunAsync("", command, exitCode: exitCode);

    [Fact]
    public async Task A_template_lists_its_own_namespace_and_only_the_front_door_gets_all_routes()
    {
        const string lists = "{% for i in instances.web %}{{ i.id }}{% endfor %}{% for r in routes %} {{ r.host }}{% endfor %}";
        var world = new NetworkWorld();
        world.Ok(Make.Set("cluster", "pryvd.namespace.qa", """{"unconfined":true}"""));
        world.Run("component: web\ncommand: [serve]\nports: { http: 81 }\nroutes: { a.example: http }", "n1");
        world.Run("component: _qa_web\ncommand: [serve]\nports: { http: 82 }\nroutes: { b.example: http }", "n1");
        var self = new AgentSelf(new NodeId("id1"), "run", "n1", "", "10.0.0.1", "/socket", new AgentPaths("/data"));
        var data = new TemplateData(world.State, self, previous: null);
        var secrets = new SecretCache((_, _) => throw new InvalidOperationException("there is no secret"));
        Task<string> RenderAsync(string component, string template) =>
            new ConfigurationLoader(world.Records.Assigned(component, 0), data, secrets).RenderAsync(
                new FileSpec("file", template, FileSpec.DefaultMode, null, FileChange.Nothing, "", []),
                CancellationToken.None
            );

        Assert.Equal("web/0 a.example b.example", await RenderAsync("web", lists));
        Assert.Equal("_qa_web/0 b.example", await RenderAsync("_qa_web", lists));
        await Assert.ThrowsAsync<ConfigurationException>(() => RenderAsync("web", "{{ instances['_qa_web'] | size }}"));
    }

    private IEnumerable<string> Variables() =>
        State
            .Vars.All()
            .Where(item => !item.Name.Key.StartsWith(Settings.Prefix, StringComparison.Ordinal))
            .Select(item => $"{item.Name}");

    private async Task<string> RunAsync(string space, string command, string input = "", int exitCode = ExitCode.Done)
    {
        var run = new CliRun(null) { Environment = { ["PRYVD_SOCKET"] = cluster.Node.Socket, ["PRYVD_NAMESPACE"] = space } };
        await run.WithInput(input).ExecuteAsync([.. command.Split(' '), "--timeout", "1m"]);
        Assert.True(run.ExitCode == exitCode, $"'{command}' exited with {run.ExitCode}: {run.Out}{run.Error}");
        return $"{run.Out}";
    }
}
