using Grpc.Core;
using Pryvd.Api;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Network;
using Pryvd.Specs;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Postgres;

/// <summary>No edit, rollback or deletion of a project lets its database start without the data.</summary>
public sealed class SeparatePartTests
{
    private static readonly string Plain = Edit(", replicas: 3", "");

    private readonly ShopCluster _cluster = new();

    private ComponentTables Running => _cluster.State.Running;

    [Fact]
    public void The_first_primary_is_on_the_node_that_has_the_data()
    {
        _cluster.Deploy(Plain);
        var node = Running.Assignments.All.Single().Node;
        _cluster.Deploy(ShopCluster.File);

        Assert.Equal((node, 5432, 3), (_cluster.Primary.Node, _cluster.Primary.Ports["pg"], _cluster.Replicas.Count));
        Assert.Equal("web", Running.Assignments.ForComponent("shop").Single().Spec.Parts.Single().Name);
    }

    [Fact]
    public void Adding_the_line_keeps_every_private_name()
    {
        _cluster.Deploy(Plain);
        var before = NetworkNames.All(_cluster.State).Select(name => name.Name);
        _cluster.Deploy(ShopCluster.File);

        var after = NetworkNames.All(_cluster.State).ToDictionary(name => name.Name, name => name.Address);
        Assert.Empty(before.Except(after.Keys));
        Assert.Equal(after["db.shop.db.internal"], after["db.shop.internal"]);
    }

    [Theory]
    [InlineData("replicas: 3")]
    [InlineData("replicas: 1")]
    public void Adding_the_line_keeps_every_route(string replicas)
    {
        const string Routes = """
            ports: { pg: { part: db, port: 5432 }, web: { part: web, port: 80 } }
            routes: { shop.example: web, www.example: { redirect: shop.example }, db.example: pg }
            """;
        var file = Edit("ports: { pg: { part: db, port: 5432, node: 5432 } }", Routes);
        _cluster.Deploy(file.Replace("replicas: 3", replicas, StringComparison.Ordinal));

        Assert.Equal(
            [("db.example", ""), ("shop.example", ""), ("www.example", "shop.example")],
            RouteTable.Build(_cluster.State).Select(route => (route.Host, route.Redirect))
        );
    }

    [Fact]
    public void A_version_from_before_the_line_keeps_using_the_moved_data()
    {
        var before = _cluster.Read(Plain);
        _cluster.Deploy(ShopCluster.File);
        _cluster.Apply(ComponentCommandBuilder.Put(before));
        _cluster.Settle();

        Assert.Equal("web", Running.Components["shop"].Spec.Parts.Single().Name);
        Assert.Equal(InstanceRole.Alone, _cluster.Replicas.Single().Role);
    }

    [Fact]
    public void The_exported_file_gives_the_same_spec()
    {
        _cluster.Deploy(ShopCluster.File);
        var shop = Running.Components["shop"];
        Assert.Equal(shop.SpecJson, SpecJson.Write(_cluster.Read(SpecYaml.Format(shop.Spec))));
    }

    [Fact]
    public void The_database_is_purged_with_its_project_and_not_before()
    {
        _cluster.Deploy(ShopCluster.File);
        var deletion = ComponentCommandBuilder.Delete("shop");
        _cluster.Apply(deletion);
        _cluster.Settle();
        Assert.Equal((0, 0L), (Running.Components.Count, Running.EmptyFrom("shop.db")));

        deletion = ComponentCommandBuilder.Delete("shop");
        deletion.DeleteComponent.Data = DataRetention.Purged.Word();
        _cluster.Apply(deletion);
        Assert.NotEqual(0, Running.EmptyFrom("shop.db"));
    }

    [Fact]
    public void A_deleted_project_is_listed_with_the_nodes_and_the_expiry_of_its_database()
    {
        _cluster.Deploy(ShopCluster.File);
        var primary = _cluster.Primary;
        var deletion = ComponentCommandBuilder.Delete("shop");
        deletion.DeleteComponent.Data = DataRetention.Expires.Word();
        _cluster.Apply(deletion);
        Assert.Equal(3, VersionMessages.ToProto(_cluster.State, "shop", new Pryv.V1.ReadInfo())!.Deleted.Nodes.Count);
        _cluster.Settle();

        var listed = Assert.Single(VersionMessages.Deleted(_cluster.State));
        Assert.Equal(("shop", 3), (listed.Name, listed.Nodes.Count));
        var home = new DataCopy
        {
            Node = primary.Node,
            Instance = primary.Instance,
            Folder = "homes/shop.db/0",
            Role = CopyRole.Home,
        };
        Assert.Equal(listed.EndsMs, CopyPolicy.Describe(home, _cluster.State, nowMs: 0).ExpiresMs);
    }

    [Theory]
    [InlineData("db", "store")]
    [InlineData("pgdata", "other")]
    [InlineData("replicas: 3", "replicas: 3, environment: { PGDATA: /var/lib/postgresql/data/new }")]
    public void An_edit_that_would_hide_the_data_is_refused(string from, string to)
    {
        _cluster.Deploy(ShopCluster.File);
        Assert.Equal("conflict", _cluster.Apply(ComponentCommandBuilder.Put(_cluster.Read(Edit(from, to)))).Code);
    }

    [Theory]
    [InlineData("postgres:17", "postgres:13")]
    [InlineData("postgres:17", "mariadb:11")]
    [InlineData("uploads:", "pgdata:")]
    [InlineData("replicas: 3", "replicas: 3, command: [sh, start.sh]")]
    [InlineData("image: web", "image: web, replicas: 2")]
    public void Replicas_that_would_not_replicate_are_refused(string from, string to) =>
        Assert.Equal(StatusCode.InvalidArgument, Assert.Throws<RpcException>(() => _cluster.Read(Edit(from, to))).StatusCode);

    [Fact]
    public void The_other_services_start_anywhere_only_if_their_volumes_are_caches()
    {
        Assert.Equal(HomePolicy.Move, _cluster.Read(ShopCluster.File).Home);
        Assert.Equal(HomePolicy.Anywhere, _cluster.Read(Edit("image: web", "image: web, cache: true")).Home);
    }

    private static string Edit(string from, string to) => ShopCluster.File.Replace(from, to, StringComparison.Ordinal);
}
