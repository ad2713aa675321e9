using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Model.Schema;
using Pryvd.Network;
using Pryvd.Specs;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Networking;

/// <summary>What a namespace accepts, and what it keeps apart, through real commands.</summary>
public sealed class NamespaceRuleTests
{
    private const string Web = "parts: { web: { image: app } }";

    private static readonly NamespaceSetting Staging = new("staging");

    private readonly NetworkWorld _world = new();

    [Fact]
    public void Every_component_key_and_container_setting_has_a_confinement_rule()
    {
        var keys = SpecFields.Table.Fields.SelectMany(field => new[] { field.Key?.Name ?? "", field.StoredName });

        Assert.All(keys.Where(key => key.Length > 0), key => Assert.True(Confinement.HasRuleForKey(key), key));
        Assert.All(ContainerSettings.All, setting => Assert.True(Confinement.HasRuleForSetting(setting.Name), setting.Name));
    }

    [Theory]
    [InlineData("command: [serve]", "command")]
    [InlineData("command: [serve]\ndriver: systemd", "command")]
    [InlineData("image: app", "image")]
    [InlineData(Web + "\nports: { ssh: { part: web, port: 22, node: 22 } }", "ports.ssh")]
    [InlineData(Web + "\nports: { peer: { part: web, port: 80, node: 7411 } }", "ports.peer")]
    [InlineData("parts: { a: { image: app }, b: { command: [serve] } }", "parts.b.command")]
    [InlineData("parts: { a: { image: app, network: node } }", "parts.a.network")]
    [InlineData("parts: { a: { image: app, address: 10.0.0.5/24 } }", "parts.a.address")]
    [InlineData("parts: { a: { image: app, data: { files/in: /in } } }", "parts.a.data")]
    [InlineData("parts: { a: { image: app, container: { privileged: true } } }", "parts.a.container.privileged")]
    [InlineData("parts: { a: { image: app, container: { machine: ['/srv:/srv:ro'] } } }", "parts.a.container.machine")]
    [InlineData("parts: { a: { image: app, container: { devices: [/dev/dri] } } }", "parts.a.container.devices")]
    [InlineData("parts: { a: { image: app, container: { cap_add: [CHOWN, ALL] } } }", "parts.a.container.cap_add")]
    [InlineData("parts: { a: { image: app, container: { ipc: host } } }", "parts.a.container.ipc")]
    [InlineData("parts: { a: { image: app, container: { security_opt: [label=disable] } } }", "parts.a.container.security_opt")]
    public void Access_to_the_node_is_refused_until_an_administrator_allows_it(string yaml, string path)
    {
        _world.Ok(Set(Staging));

        Assert.Equal(path, Assert.Single(Confinement.Check(Parse(yaml))).Path);
        ExpectConflict(Put(Staging, yaml));
        _world.Ok(Set(Staging with { IsUnconfined = true }));
        _world.Ok(Put(Staging, yaml));
        ExpectConflict(Set(Staging));
    }

    [Theory]
    [InlineData("example.com", "staging.example.com")]
    [InlineData("shop.example.com", "shop.staging.example.com")]
    [InlineData("*.example.com", "*.staging.example.com")]
    [InlineData("other.com", "other.com.staging.example.com")]
    [InlineData("mystaging.example.com", "mystaging.staging.example.com")]
    public void With_a_domain_the_file_of_production_gets_its_own_host_name_and_port(string host, string expected)
    {
        var space = Staging with { Domain = "staging.example.com" };
        _world.Ok(Put(null, Routed(host, "8000")));
        _world.Ok(Set(space));

        _world.Ok(Put(space, Routed(host, "8000")));

        var stored = _world.State.Running.Components["_staging_shop"];
        Assert.Equal((expected, null), (stored.Spec.Routes[0].Host, stored.Spec.Ports[0].Fixed));
        Assert.Equal(stored.SpecJson, SpecJson.Write(NamespaceSpecs.Adapt(space, stored.Spec)));
        ExpectConflict(Put(null, Routed("new.staging.example.com")));
    }

    [Theory]
    [InlineData("shop.example.com", "shop.example.com/api")]
    [InlineData("*.example.com", "a.b.example.com")]
    [InlineData("shop.example.com", "{user}.example.com")]
    [InlineData("s7.example.com", "s${PRYVD_ORDINAL}.example.com")]
    public void Host_names_and_ports_belong_to_one_namespace(string production, string staging)
    {
        _world.Ok(Put(null, Routed(production, "8000")));
        _world.Ok(Set(Staging));

        ExpectConflict(Put(Staging, Routed(staging)));
        ExpectConflict(Put(Staging, Routed("free.org", "8000")));
        ExpectConflict(Set(Staging with { Domain = "example.com" }));
        _world.Ok(Put(Staging, Routed("free.org", "8001")));
        ExpectConflict(Put(null, Routed("free.org")));
    }

    [Fact]
    public void The_memory_limit_counts_every_container_and_lets_a_namespace_shrink()
    {
        var space = Staging with { MemoryMb = 1024 };
        _world.Ok(Set(space));

        _world.Ok(Put(space, "parts: { web: { image: app, nodes: 2, count: 2 } }"));
        Assert.Equal(256, _world.State.Running.Components["_staging_shop"].Spec.Parts[0].Limits.MemoryMb);
        ExpectConflict(Put(space, "parts: { web: { image: app, nodes: 3, count: 2 } }"));
        _world.Ok(Set(space with { MemoryMb = 100 }));
        _world.Ok(Put(space, Web));
    }

    [Fact]
    public void A_component_reads_only_the_variables_of_its_namespace()
    {
        Assert.Equal(ReplyCodes.NotFound, _world.Records.Apply(Make.Set("namespace/staging", "own", "1")).Code);
        _world.Ok(Set(Staging));
        _world.Ok(Make.Set("namespace/staging", "own", "1"));
        Array.ForEach(["cluster", "group/g", "node/n1", "component/shop"], scope => _world.Ok(Make.Set(scope, "password", "2")));

        Assert.Equal(
            "own",
            Assert.Single(VarResolution.Resolve(_world.State.Vars, "n1", "g", "_staging_shop", [])).Winner.Name.Key
        );
        Assert.Null(VarResolution.Find(_world.State, "n1", "g", "_staging_shop", "password"));
        Assert.Null(VarResolution.Find(_world.State, "n1", "g", "shop", "own"));
    }

    [Fact]
    public void An_expired_namespace_keeps_its_data_and_variables_until_they_are_purged()
    {
        _world.Ok(Set(Staging with { ExpiresMs = 10 }));
        _world.Ok(Make.Set("namespace/staging", "own", "1"));
        _world.Ok(Put(Staging, Web));
        var outdated = Assert.Single(NamespaceCommands.Expired(_world.State, 10));
        _world.Ok(Set(Staging with { ExpiresMs = 20 }));
        Assert.Empty(NamespaceCommands.Expired(_world.State, 19));
        ExpectConflict(Make.Envelope(e => e.DeleteNamespace = outdated));

        _world.Ok(Make.Envelope(e => e.DeleteNamespace = NamespaceCommands.Expired(_world.State, 20).Single()));

        Assert.Equal(DataRetention.Expires, _world.State.Running.Deleted["_staging_shop"].DataRetention);
        Assert.Single(_world.State.Vars.InScope(VarScope.ForNamespace("staging")));
        ExpectConflict(Put(Staging, Web));
        _world.Ok(Make.Envelope(e => e.DeleteComponent = new DeleteComponent { Name = "_staging_shop", Data = "purged" }));
        Assert.Empty(_world.State.Vars.InScope(VarScope.ForNamespace("staging")));
    }

    [Fact]
    public void A_scheduled_container_is_accepted()
    {
        _world.Ok(Set(Staging));
        var job = Put(Staging, "schedule: '@daily'\nparts: { job: { image: app, run: once } }");

        _world.Ok(job);

        Assert.Contains("_staging_shop", _world.State.Running.Components.Keys);
    }

    [Fact]
    public void An_anonymous_volume_is_accepted()
    {
        _world.Ok(Set(Staging));

        _world.Ok(Put(Staging, "parts: { web: { image: app, data: { parts/web/app/modules: /app/modules } } }"));

        var stored = _world.State.Running.Components["_staging_shop"];
        Assert.Equal(["/app/modules"], stored.Spec.Parts[0].Folders.Keys);
        Assert.Equal(stored.SpecJson, SpecJson.Write(NamespaceSpecs.Adapt(Staging, stored.Spec)));
    }

    [Fact]
    public void A_recovery_cancels_the_expiry()
    {
        _world.Ok(Set(Staging with { ExpiresMs = 10 }));

        _world.Ok(
            Make.Envelope(e =>
                e.BeginEpoch = new BeginEpoch { Epoch = _world.State.Cluster!.Epoch.Value + 1, Reason = "recovery" }
            )
        );

        Assert.Equal(0, _world.State.Settings.Namespaces["staging"].ExpiresMs);
    }

    [Fact]
    public void A_confined_component_cannot_be_without_the_network_or_its_namespace()
    {
        _world.Ok(Set(Staging));
        _world.Ok(NetworkWorld.Set(enabled: false));
        ExpectConflict(Put(Staging, Web));
        _world.Ok(NetworkWorld.Set());
        _world.Ok(Put(Staging, Web));

        ExpectConflict(NetworkWorld.Set(enabled: false));
        var delete = new VarDelete { Scope = "cluster", Key = Staging.Variable.Key };
        ExpectConflict(Make.Envelope(e => e.DeleteVars = new DeleteVars { Deletes = { delete } }));
    }

    [Fact]
    public void Only_the_part_that_allows_a_namespace_has_a_name_and_a_rule_for_it()
    {
        var other = new NamespaceSetting("pr-1");
        _world.Ok(Set(Staging));
        _world.Ok(Set(other));
        _world.Ok(Put(Staging, "parts: { api: { image: app, allow_from: [pr-*] }, db: { image: app, networks: [all] } }"));
        _world.Ok(Put(other, "parts: { web: { image: app, networks: [all] } }"));
        _world.Decide("place", "_pr-1_shop", 0, "n1");

        var elements = _world.Plan().Elements;

        bool Has(string set, string part) =>
            elements.Any(item =>
                item.Set == set && item.Key.Split(' ')[^1] == $"{_world.State.AddressOf(AddressKeys.Part("_staging_shop", part))}"
            );
        Assert.Equal(
            (true, false, true),
            (Has(Ruleset.Permitted, "api"), Has(Ruleset.Permitted, "db"), Has(Ruleset.Forbidden, "api"))
        );
        Assert.Equal(
            ["shop.internal", "web.shop.internal", "0.shop.internal", "shop.staging.internal", "api.shop.staging.internal"],
            NetworkNames.In(_world.State, "pr-1").Select(name => name.Name)
        );
        Assert.Empty(NetworkNames.Aliases(_world.State, "_pr-1_shop", "web"));
        Assert.Empty(NetworkNames.All(_world.State));
    }

    [Fact]
    public void Each_namespace_gets_its_own_replicas_of_a_database()
    {
        const string shop =
            "parts: { web: { image: app }, db: { image: app, replicas: 3, data: { pg: /var/lib/postgresql/data } } }";
        _world.Ok(Set(Staging));
        _world.Ok(Put(null, shop));
        _world.Ok(Put(Staging, shop));
        _world.Decide("place", "_staging_shop", 0, "n1");

        var database = _world.State.Running.Components["_staging_shop.db"].Spec;
        var permitted = _world
            .Plan()
            .Elements.Where(item => item.Set == Ruleset.Permitted)
            .Select(item => item.Key.Split(' ')[^1])
            .ToList();

        string AddressFor(string client) =>
            $"{NetworkNames.Aliases(_world.State, client, "web").Single(name => name.Name == "db").Address}";
        Assert.Equal(3, database.Replicas);
        Assert.Empty(Confinement.Check(database));
        Assert.Equal(4 * NamespaceMemory.DefaultMb, NamespaceMemory.UsedMb(_world.State, "staging"));
        Assert.Contains(AddressFor("_staging_shop"), permitted);
        Assert.DoesNotContain(AddressFor("shop"), permitted);
    }

    [Fact]
    public void A_one_off_container_needs_free_memory_or_that_of_a_stopped_service()
    {
        var space = Staging with { MemoryMb = (2 * NamespaceMemory.DefaultMb) + 1 };
        _world.Ok(Set(space));
        _world.Ok(Put(space, Web));
        var spec = _world.State.Running.Components["_staging_shop"].Spec;
        var running = Pryvd.Tests.Agent.Core.Make.Assignment(new InstanceId(spec.Name, 0), generation: 1, spec);
        var oneOff = OneOffs.Create(running, spec.Parts[0], OneOffs.Names[0], sequence: 1);
        var besideStopped = oneOff with { Parent = running with { StoppedParts = ["web"] } };

        Assert.Null(NamespaceMemory.FindExcess(_world.State, oneOff, []));
        Assert.NotNull(NamespaceMemory.FindExcess(_world.State, oneOff, [oneOff]));
        Assert.Null(NamespaceMemory.FindExcess(_world.State, besideStopped, [oneOff]));
    }

    private static string Routed(string host, string port = "auto") =>
        $"{Web}\nports: {{ web: {{ part: web, port: 80, node: {port} }} }}\nroutes: {{ '{host}': web }}";

    private static ComponentSpec Parse(string yaml)
    {
        var hash = new string('a', 64);
        var images = new Dictionary<string, ArtifactInfo> { ["app"] = new(hash, 1, $"sha256:{hash}") };
        var (specs, faults) = SpecFiles.Read([new SpecFile("shop.yaml", $"component: shop\n{yaml}", images)]);
        Assert.Empty(faults);
        return specs[0];
    }

    private static CommandEnvelope Put(NamespaceSetting? space, string yaml) =>
        ComponentCommandBuilder.Put(space is null ? Parse(yaml) : NamespaceSpecs.Adapt(space, Parse(yaml)));

    private static CommandEnvelope Set(NamespaceSetting space) => Make.Set("cluster", space.Variable.Key, space.ToJson());

    private void ExpectConflict(CommandEnvelope command) => Assert.Equal(ReplyCodes.Conflict, _world.Records.Apply(command).Code);
}
