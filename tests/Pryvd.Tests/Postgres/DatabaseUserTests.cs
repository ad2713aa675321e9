using Grpc.Core;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;
using Pryvd.Model.Users;
using Pryvd.Network;
using Pryvd.Specs;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Postgres;

/// <summary>Erased users stay erased in a replicated database. tests/postgres/users.py tests this with PostgreSQL.</summary>
public sealed class DatabaseUserTests
{
    private const long ErasedMs = 1_000_000;

    private static readonly InstanceId Shop = new("shop", 0);
    private static readonly InstanceId Database = new("shop.db", 0);

    private readonly ShopCluster _cluster = new();

    [Fact]
    public void The_delete_hook_runs_in_the_database_for_the_users_of_the_project()
    {
        _cluster.Deploy(WithHooks(database: "delete: [erase]", web: "export: [dump]"));
        var (state, shop) = (_cluster.State, _cluster.State.Running.Components["shop"]);

        Assert.Equal([HookNames.Export], shop.Spec.Hooks.Keys);
        Assert.Equal(["erase"], _cluster.Primary.Spec.Hooks[HookNames.Delete].Command);
        Assert.Equal(Database, UserStorage.DeletesIn(state, Shop));
        Assert.Equal([Shop, Database], UserStorage.InstancesOf(state, Shop));
        Assert.All(_cluster.Replicas, replica => Assert.Equal(Shop, UserStorage.HomeOf(state, replica.Instance)));
        Assert.Equal(
            [Shop],
            state.Running.Assignments.All.Select(item => item.Instance).Where(id => UserStorage.IsElsewhere(state, id))
        );
        Assert.Equal(shop.SpecJson, SpecJson.Write(_cluster.Read(SpecYaml.Format(shop.Spec))));
    }

    [Theory]
    [InlineData("", "pending", "db is pending", false)]
    [InlineData("", "starting", "db: becomes the primary", false)]
    [InlineData("", "starting", "db: its checks have not passed yet", true)]
    [InlineData("", "unhealthy", "", true)]
    [InlineData("delete: [erase]", "starting", "", false)]
    [InlineData("delete: [erase]", "healthy", "", true)]
    public void The_application_connects_only_after_the_promotion_and_the_hook(
        string hooks,
        string state,
        string detail,
        bool connects
    )
    {
        _cluster.Deploy(WithHooks(hooks, web: ""));
        _cluster.Apply(ComponentCommandBuilder.Status(_cluster.Primary.Node.Value, _cluster.Primary, state, detail));
        _cluster.Apply(NetworkWorld.Key(_cluster.Primary.Node.Value, fill: 1));
        var otherNode = _cluster.Replicas.First(replica => replica.Role == InstanceRole.Follower).Node;

        var plan = NetworkPlanner.Plan(_cluster.State, new LocalNetwork(otherNode, null))!;

        Assert.Equal(connects, plan.Services.Values.SelectMany(targets => targets.Active).Any(IsPrimary));

        bool IsPrimary(Pryvd.Network.Target target) =>
            target.Address == _cluster.State.AddressOf(AddressKeys.Container(_cluster.Primary, "db"));
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("shop.db")]
    public void A_clone_keeps_the_delete_hook(string original)
    {
        _cluster.Deploy(WithHooks(database: "delete: [erase]", web: ""));
        var clone = Clones.SpecOf(_cluster.State.Running.Components[original].Spec, "copy", isIsolated: true);

        Assert.Equal([HookNames.Delete], clone.Hooks.Keys);
        Assert.Empty(SpecRules.Validate(clone));
    }

    [Theory]
    [InlineData("", "delete: [erase]", "move the hook 'delete' to db")]
    [InlineData("promote: [mine]", "", "move 'promote' to another service")]
    [InlineData("delete: [erase]", "import: [load]", "remove the hook 'import'")]
    public void Hooks_that_would_not_work_are_refused(string database, string web, string advice)
    {
        var error = Assert.Throws<RpcException>(() => _cluster.Read(WithHooks(database, web)));
        Assert.Contains(advice, error.Status.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ErasedMs - 1, false, true)]
    [InlineData(ErasedMs + 1, false, false)]
    [InlineData(ErasedMs + 1, true, true)]
    public void A_reused_name_keeps_its_data_only_if_the_replayed_log_has_the_erasure(
        long untilMs,
        bool wasPending,
        bool isDeleted
    )
    {
        var marker = new HomeMarker("c1", $"{Database}", 1, DateTimeOffset.UnixEpoch)
        {
            Given = "1",
            IsReturned = true,
            ReplayedUntil = DateTimeOffset.FromUnixTimeMilliseconds(untilMs),
        };
        var erased = new UserTombstone(Shop, "ana", "ana", RemovedAt: "2", ErasedMs, wasPending);
        var current = new User("shop", "ana", "ana", 0, default) { StoredCreatedAt = "3" };

        Assert.Equal(isDeleted, new HomeUsers(marker, [erased], _ => current, _ => false).UsersToDelete.Any());
        Assert.Single(new HomeUsers(marker, [erased], _ => null, _ => false).UsersToDelete);
    }

    private static string WithHooks(string database, string web) =>
        ShopCluster
            .File.Replace("replicas: 3", $"replicas: 3, hooks: {{ {database} }}", StringComparison.Ordinal)
            .Replace("image: web", $"image: web, hooks: {{ {web} }}", StringComparison.Ordinal);
}
