using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Artifacts;

namespace Pryvd.Tests.Access;

/// <summary>The role deploy does not lead to root, even in the default namespace, which accepts any component.</summary>
[Trait("Length", "Slow")]
public sealed class DeployLimitTests(TenantCluster cluster) : IClassFixture<TenantCluster>
{
    [Theory]
    [InlineData("container: { privileged: true }", "privileged")]
    [InlineData("container: { machine: [\"/etc/localtime:/etc/localtime\"] }", "access to the node")]
    [InlineData("container: { machine: [\"/etc/timezone:/a:ro\", \"/etc/passwd:/b:ro\"] }", "/etc/passwd")]
    [InlineData("network: node", "node's network")]
    [InlineData("environment: { A: \"${var.foreign.key}\" }", "var.foreign.key")]
    [InlineData("environment: { A: \"${var.pryvd.backup.password}\" }", "var.pryvd.backup.password")]
    [InlineData("files: [{ path: a, template: \"{{ var.foreign.key.size }}\" }]", "var.foreign.key")]
    [InlineData("files: [{ path: a, template: \"{{ var[instance.id] }}\" }]", "any variable")]
    public async Task A_spec_that_reaches_beyond_its_containers_is_refused_on_every_path(string keys, string reason)
    {
        using var client = await cluster.LogInAsync("deploy", "");
        var files = cluster.Files(TenantCluster.Foreign, keys);

        await AssertRefusedAsync(client, "Components/PlanComponents", files, reason);
        await AssertRefusedAsync(client, "Components/ApplyComponents", files, reason);
        await AssertRefusedAsync(client, "DataCopies/CreateClone", $"'component':'{TenantCluster.Foreign}',{files}", reason);
    }

    [Theory]
    [InlineData("default")]
    [InlineData("staging")]
    public async Task Reading_the_time_zone_of_the_node_needs_no_administrator(string space)
    {
        using var client = await cluster.LogInAsync("deploy", space);
        var files = cluster.Files("clock", "container: { machine: [\"/etc/localtime:/etc/localtime:ro\"] }");

        Assert.Equal(
            StatusCode.OK,
            (await client.CallAsync("Components/ApplyComponents", $"'namespace':'{space}',{files}")).Code
        );
    }

    [Fact]
    public async Task A_privileged_component_of_an_administrator_cannot_be_entered_changed_or_brought_back()
    {
        using var client = await cluster.LogInAsync("deploy", "default");
        var harmless = cluster.Files("tool", "files: [{ path: a, template: \"{{ var.colour }}\" }]");
        await cluster.AsRootAsync("Components/ApplyComponents", cluster.Files("tool", "container: { privileged: true }"));

        await AssertRefusedAsync(client, "Programs/RunProgram", "'order':{'instance':'tool'}", "privileged");
        await AssertRefusedAsync(
            client,
            "Vars/SetVars",
            "'scope':'component/tool','vars':[{'key':'a','json':'1'}]",
            "privileged"
        );
        await AssertRefusedAsync(client, "Components/ScaleComponent", "'name':'tool','count':2", "privileged");
        await AssertRefusedAsync(client, "DataCopies/CreateClone", "'component':'tool','name':'copy'", "privileged");
        await AssertRefusedAsync(client, "Components/ApplyComponents", harmless, "privileged");

        await cluster.AsRootAsync("Components/ApplyComponents", harmless);
        Assert.Equal(StatusCode.OK, (await client.CallAsync("Components/ApplyComponents", harmless)).Code);
        await AssertRefusedAsync(client, "Components/ApplyComponents", "'former':{'component':'tool','version':1}", "privileged");
    }

    [Fact]
    public async Task An_image_is_accepted_only_as_the_node_assembled_it()
    {
        using var client = await cluster.LogInAsync("deploy", "staging");
        var own = await TenantCluster.PutImageAsync(client.Channel, "own");
        var other = await TenantCluster.PutImageAsync(cluster.Leader.Channel, "other");
        var archive = await File.ReadAllBytesAsync(ArtifactStore.Create(cluster.Leader.Host).Find(other.Sha256)!);

        var upload = await Assert.ThrowsAsync<RpcException>(() => TenantCluster.UploadAsync(client.Channel, archive));

        Assert.Equal(StatusCode.PermissionDenied, upload.StatusCode);
        Assert.Null(ArtifactStore.Create(cluster.Other.Host).Find(other.Sha256));
        Assert.Equal(StatusCode.InvalidArgument, await ApplyAsync(new ArtifactContent(own) { ImageId = other.ImageId }));
        Assert.Equal(StatusCode.OK, await ApplyAsync(own));

        async Task<StatusCode> ApplyAsync(ArtifactContent image) =>
            (
                await client.CallAsync(
                    "Components/ApplyComponents",
                    $"'namespace':'staging',{cluster.Files("app", image: image)}"
                )
            ).Code;
    }

    [Theory]
    [InlineData("staging", "_staging_store")]
    [InlineData("default", "store")]
    public async Task A_replicated_database_stays_within_the_limits(string space, string name)
    {
        using var client = await cluster.LogInAsync("deploy", space);
        var file = new ComponentFile
        {
            Yaml =
                "component: store\nparts:\n  db: { image: \"postgres:16\", replicas: 2, data: { pg: /var/lib/postgresql/data } }",
            Artifacts = { ["postgres:16"] = await TenantCluster.PutImageAsync(client.Channel, "postgres") },
        };
        (string Method, string Request)[] steps =
        [
            ("Components/ApplyComponents", $"'namespace':'{space}','files':[{file}]"),
            ("Components/ApplyComponents", $"'namespace':'{space}','former':{{'component':'store','version':1}}"),
            ("Components/GetComponent", $"'name':'{name}.db'"),
            ("Components/CompareSecrets", $"'component':'{name}.db'"),
            ("DataCopies/PlanClone", $"'component':'{name}','name':'{name}-copy'"),
            ("Components/DeleteComponent", $"'name':'{name}'"),
        ];

        foreach (var (method, request) in steps)
        {
            var (code, text) = await client.CallAsync(method, request);
            Assert.True(code == StatusCode.OK, $"{method}: {code} {text}");
        }
    }

    [Fact]
    public async Task A_private_route_does_not_hide_the_public_route_of_another_namespace()
    {
        using var client = await cluster.LogInAsync("view", "staging");
        const string keys =
            "ports: { http: { part: web, port: 80 } }\nroutes: { shop.staging.example: { port: http, private: true } }";
        await cluster.AsRootAsync("Components/ApplyComponents", cluster.Files("twin", keys: keys));
        await cluster.Other.Session.ReadIndexAsync();

        Assert.Contains("shop.staging.example", (await client.CallAsync("Routes/ListRoutes")).Text);
    }

    [Fact]
    public async Task A_credential_for_a_pattern_pulls_with_the_login_of_the_selected_namespace()
    {
        using var client = await cluster.LogInAsync("deploy", "stag*");
        const string malformed = "'vars':[{'key':'registry_login.localhost_1','json':'1'}]";
        await cluster.AsRootAsync("Vars/SetVars", $"'scope':'namespace/staging',{malformed}");
        await cluster.Other.Session.ReadIndexAsync();

        var (_, text) = await CredentialClient.CallAsync(
            client.Channel,
            "Artifacts/TakeImage",
            "'name':'localhost:1/app'",
            headers: new Metadata { { "pryvd-namespace", "staging" } }
        );

        Assert.Contains("is not a valid login", text);
    }

    private static async Task AssertRefusedAsync(CredentialClient client, string method, string request, string reason)
    {
        var (code, text) = await client.CallAsync(method, request);
        Assert.True(code == StatusCode.PermissionDenied && text.Contains(reason), $"{method}: {code} {text}");
    }
}
