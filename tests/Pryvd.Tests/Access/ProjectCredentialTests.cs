using Grpc.Core;
using Pryv.V1;
using Pryvd.Model.Namespaces;

namespace Pryvd.Tests.Access;

/// <summary>A credential for the project shop in the default namespace, beside projects with similar names.</summary>
[Trait("Length", "Slow")]
public sealed class ProjectCredentialTests(TenantCluster cluster) : IClassFixture<TenantCluster>, IAsyncLifetime
{
    private const string Own = "shop";

    public async Task InitializeAsync()
    {
        if (cluster.Tenants[0].Component != Own)
        {
            await cluster.AddTenantAsync("default", $"{Own}.{TenantCluster.Foreign}");
            await cluster.AddTenantAsync("default", $"{Own}-{TenantCluster.Foreign}");
            await cluster.AddTenantAsync("default", Own);
        }
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData("view")]
    [InlineData("deploy")]
    [InlineData("admin")]
    public async Task Every_method_reaches_only_the_project_and_tells_nothing_of_others(string role)
    {
        var credential = (await GrantAsync("ci", role, Own)).Credential;
        var rows = RoleTableTests
            .Rows.Select(row =>
                Array.ConvertAll(row, cell => cell.Replace("_staging_copy", $"{Own}-copy").Replace("_staging_", ""))
            )
            // A clone may have any unused name that starts with that of the project.
            .Where(row => !row[2].Contains("$C-copy"));

        await RoleTableTests.CallAllAsync(cluster, credential, role, rows, seesOthers: false, (tenant, scope) =>
            tenant.Component == Own && scope is not ("cluster" or "space")
        );
    }

    [Theory]
    [InlineData("", "routes: { foreign.default.example: http }", "host name")]
    [InlineData("", "routes: { foreign.default.example/admin: http }", "host name")]
    [InlineData("", "routes: { \"*.default.example\": http }", "host name")]
    [InlineData("networks: [backend]", "", "network backend")]
    public async Task The_project_takes_nothing_that_belongs_to_others(string partKeys, string keys, string reason)
    {
        using var client = await LogInAsync(Own);
        var files = cluster.Files(Own, partKeys, $"ports: {{ http: {{ part: web, port: 80 }} }}\n{keys}");

        foreach (var method in (string[])["Components/PlanComponents", "Components/ApplyComponents"])
        {
            var (code, text) = await client.CallAsync(method, files);
            Assert.True(code == StatusCode.PermissionDenied && text.Contains(reason), $"{method}: {code} {text}");
        }
    }

    [Fact]
    public async Task The_project_keeps_what_an_administrator_has_shared_with_it()
    {
        const string keys = "ports: { http: { part: web, port: 80, node: 8123 } }";
        using var client = await LogInAsync("blog");
        var files = cluster.Files("blog", "networks: [backend]", keys);
        await cluster.AsRootAsync("Components/ApplyComponents", cluster.Files("foreign-blog", keys: keys));

        Assert.Contains("port 8123", (await client.CallAsync("Components/ApplyComponents", files)).Text);
        await cluster.AsRootAsync("Components/ApplyComponents", files);
        Assert.Equal(StatusCode.OK, (await client.CallAsync("Components/ApplyComponents", files)).Code);
    }

    [Theory]
    [InlineData("mail", "", "ports: { smtp: { part: web, port: 25, node: 25 } }", "node: 25", "node: 587")]
    [InlineData("imap", "", "ports: { imap: { part: web, port: 143, node: 143, public: false } }", "false", "true")]
    [InlineData("vpn", "container: { cap_add: [NET_ADMIN] }", "", "NET_ADMIN", "NET_ADMIN, SYS_NICE")]
    [InlineData("search", "container: { oom_score_adj: -100 }", "", "-100", "-1000")]
    public async Task The_project_keeps_a_privilege_that_an_administrator_has_deployed_and_cannot_widen_it(
        string name,
        string partKeys,
        string keys,
        string allowed,
        string wider
    )
    {
        using var client = await LogInAsync(name);
        var changed = cluster.Files(name, $"environment: {{ A: b }}\n    {partKeys}", keys);
        Assert.Equal(StatusCode.PermissionDenied, (await client.CallAsync("Components/ApplyComponents", changed)).Code);

        await cluster.AsRootAsync("Components/ApplyComponents", cluster.Files(name, partKeys, keys));

        var variable = $"'scope':'component/{name}','vars':[{{'key':'a','json':'1'}}]";
        Assert.Equal(StatusCode.OK, (await client.CallAsync("Vars/SetVars", variable)).Code);
        Assert.Equal(StatusCode.OK, (await client.CallAsync("Components/ApplyComponents", changed)).Code);
        var widened = cluster.Files(name, partKeys.Replace(allowed, wider), keys.Replace(allowed, wider));
        Assert.Equal(StatusCode.PermissionDenied, (await client.CallAsync("Components/ApplyComponents", widened)).Code);
    }

    [Theory]
    [InlineData("admin-cap", "container: { cap_add: [NET_ADMIN, SYS_ADMIN] }", "")]
    [InlineData("node-files", "container: { machine: [\"/etc:/host:ro\"] }", "")]
    [InlineData("node-network", "network: node", "")]
    [InlineData("ssh", "", "ports: { ssh: { part: web, port: 22, node: 22 } }")]
    public async Task A_privilege_that_leads_to_root_is_never_allowed(string name, string partKeys, string keys)
    {
        using var client = await LogInAsync(name);
        var files = cluster.Files(name, partKeys, keys);
        await cluster.AsRootAsync("Components/ApplyComponents", files);

        Assert.Equal(StatusCode.PermissionDenied, (await client.CallAsync("Components/ApplyComponents", files)).Code);
        Assert.Equal(
            StatusCode.PermissionDenied,
            (await client.CallAsync("Components/CompareSecrets", $"'component':'{name}'")).Code
        );
    }

    [Fact]
    public async Task The_administrator_of_a_namespace_gains_no_privilege_by_granting_a_project()
    {
        var files = cluster.Files("pop", keys: "ports: { pop: { part: web, port: 110, node: 110 } }");
        await cluster.AsRootAsync("Components/ApplyComponents", files);
        using var admin = await cluster.LogInAsync("admin", "default");
        var (_, granted) = await admin.CallAsync(
            "Grants/CreateGrant",
            "'name':'spare','role':'deploy','namespace':'default','projects':['pop']"
        );
        using var spare = new CredentialClient(cluster.Other.Host.Address, CreateGrantReply.Parser.ParseJson(granted).Credential);

        Assert.Contains("port 110", (await admin.CallAsync("Components/ApplyComponents", files)).Text);
        Assert.Contains("port 110", (await spare.CallAsync("Components/ApplyComponents", files)).Text);
    }

    [Fact]
    public async Task The_project_may_have_networks_of_its_own_that_no_other_project_has_joined()
    {
        using var client = await LogInAsync("forum");
        await cluster.AsRootAsync("Components/ApplyComponents", cluster.Files("foreign-forum", "networks: [forum_taken]"));
        Task<(StatusCode Code, string Text)> PlanAsync(string network) =>
            client.CallAsync("Components/PlanComponents", cluster.Files("forum", $"isolated: true\n    networks: [{network}]"));

        Assert.Equal(StatusCode.OK, (await PlanAsync("forum_back")).Code);
        Assert.Equal(StatusCode.PermissionDenied, (await PlanAsync("forum_taken")).Code);
    }

    [Fact]
    public async Task The_project_includes_its_replicated_database()
    {
        using var client = await LogInAsync("store");
        var file = new ComponentFile
        {
            Yaml =
                "component: store\nparts:\n  db: { image: \"postgres:16\", replicas: 2, data: { pg: /var/lib/postgresql/data } }",
            Artifacts = { ["postgres:16"] = await TenantCluster.PutImageAsync(client.Channel, "postgres") },
        };

        Assert.Equal(StatusCode.PermissionDenied, (await client.CallAsync("Components/GetComponent", "'name':'store.db'")).Code);
        Assert.Equal(StatusCode.OK, (await client.CallAsync("Components/ApplyComponents", $"'files':[{file}]")).Code);
        Assert.Equal(StatusCode.OK, (await client.CallAsync("Components/CompareSecrets", "'component':'store.db'")).Code);
    }

    [Theory]
    [InlineData("shop-test", StatusCode.OK)]
    [InlineData("blog-to-come", StatusCode.PermissionDenied)]
    [InlineData("shop-foreign", StatusCode.PermissionDenied)]
    [InlineData("shop-prepared", StatusCode.PermissionDenied)]
    public async Task A_clone_cannot_take_the_name_or_the_variables_of_another_project(string name, StatusCode expected)
    {
        using var client = await LogInAsync(Own);
        await cluster.AsRootAsync("Vars/SetVars", "'scope':'component/shop-prepared','vars':[{'key':'a','json':'1'}]");
        await cluster.Other.Session.ReadIndexAsync();

        Assert.Equal(expected, (await client.CallAsync("DataCopies/PlanClone", $"'component':'{Own}','name':'{name}'")).Code);
    }

    [Fact]
    public async Task Granting_names_the_projects_that_cannot_be_deployed_or_do_not_exist()
    {
        await cluster.AsRootAsync("Components/ApplyComponents", cluster.Files("tool", "container: { privileged: true }"));

        var notes = (await GrantAsync("ci", "deploy", Own, "tool", "shpo")).Notes;

        Assert.Collection(
            notes,
            note => Assert.Contains("no project shpo", note),
            note => Assert.Contains("only view tool", note)
        );
    }

    [Fact]
    public async Task Nodes_distrust_the_containers_of_a_project_once_it_has_had_a_credential()
    {
        await GrantAsync("viewer", "view", "wiki");
        Assert.True(ContainerTrust.IsTrusted(cluster.Leader.Session.Store.Read().State, "wiki"));

        await GrantAsync("former", "deploy", "wiki");
        await cluster.AsRootAsync("Grants/RevokeGrant", "'name':'former'");

        var state = cluster.Leader.Session.Store.Read().State;
        Assert.False(ContainerTrust.IsTrusted(state, "wiki") || ContainerTrust.IsTrusted(state, "wiki.db"));
        Assert.True(ContainerTrust.IsTrusted(state, TenantCluster.Foreign));
    }

    private async Task<CredentialClient> LogInAsync(string project) =>
        new(cluster.Other.Host.Address, (await GrantAsync("ci", "deploy", project)).Credential);

    private async Task<CreateGrantReply> GrantAsync(string name, string role, params string[] projects)
    {
        var request = $"'name':'{name}','role':'{role}','projects':['{string.Join("','", projects)}'],'replace':true";
        return CreateGrantReply.Parser.ParseJson(await cluster.AsRootAsync("Grants/CreateGrant", request));
    }
}
