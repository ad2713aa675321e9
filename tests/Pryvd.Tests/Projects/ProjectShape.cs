using Pryvd.Model.Namespaces;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Projects;

/// <summary>A way to write a project, and the instances that then have its data.</summary>
/// <param name="Versions">The services of each version, applied in this order.</param>
internal sealed record ProjectShape(string Data, params string[] Versions)
{
    public const string Database = "db: { image: 'postgres:17', data: { pgdata: /var/lib/postgresql/data } }";
    public const string Replicated = "db: { image: 'postgres:17', data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }";
    public const string Uploads = "web: { image: web, data: { uploads: /uploads } }";
    public const string Stateless = "app: { image: app, cache: true }";

    private const string Second = "stats: { image: 'postgres:17', data: { stats: /var/lib/postgresql/data }, replicas: 2 }";

    public static readonly IReadOnlyDictionary<string, ProjectShape> All = new Dictionary<string, ProjectShape>
    {
        ["plain"] = new("shop/0", $"{Database}, {Uploads}"),
        ["spread"] = new("shop/0", $"{Database}, app: {{ image: app, nodes: 3 }}"),
        ["only-database"] = new("shop.db/0", Replicated),
        ["database"] = new("shop.db/0", $"{Replicated}, {Stateless}"),
        ["with-uploads"] = new("shop/0 shop.db/0", $"{Replicated}, {Uploads}"),
        ["two-databases"] = new("shop/0 shop.db/0 shop.stats/0", $"{Second}, {Replicated}, {Uploads}"),
        ["replicas-removed"] = new("shop/0 shop.db/0", $"{Replicated}, {Uploads}", $"{Database}, {Uploads}"),
        ["volume-removed"] = new("shop/0 shop.db/0", $"{Replicated}, {Uploads}, {Stateless}", $"{Replicated}, {Stateless}"),
        ["in-namespace"] = new("_staging_shop/0 _staging_shop.db/0", $"{Replicated}, {Uploads}") { Namespace = "staging" },
        ["host-network"] = new("shop/0", $"{Database}, web: {{ image: web, network: node }}"),
    };

    public string Namespace { get; init; } = NamespaceName.Default;

    public string Project => NamespaceName.Qualify(Namespace, "shop");

    public static string FileOf(string services) => $"component: shop\nhome: move\nparts: {{ {services} }}";

    public ShopCluster Deploy()
    {
        var cluster = new ShopCluster();
        if (Namespace != NamespaceName.Default)
        {
            var space = new NamespaceSetting(Namespace);
            Assert.Equal("ok", cluster.Apply(Make.Set("cluster", space.Variable.Key, space.ToJson())).Code);
        }

        Array.ForEach(Versions, services => cluster.Deploy(FileOf(services), Namespace));
        return cluster;
    }
}
