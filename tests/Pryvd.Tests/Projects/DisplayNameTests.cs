using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Projects;

public sealed class DisplayNameTests
{
    private readonly ShopCluster _cluster = new();

    public DisplayNameTests()
    {
        _cluster.Deploy(ShopCluster.File);
        _cluster.Deploy("component: blog\nparts: { web: { image: web } }");
        _cluster.Deploy("component: pair\ncount: 2\nparts: { web: { image: web } }");
    }

    [Theory]
    [InlineData("shop/0", "shop")]
    [InlineData("shop/0/web", "shop/web")]
    [InlineData("shop.db", "shop/db")]
    [InlineData("shop.db/0", "shop/db")]
    [InlineData("shop.db/0.1", "shop/db (replica 2)")]
    [InlineData("shop/1", "shop/1")]
    [InlineData("pair/0", "pair/0")]
    [InlineData("unknown/0", "unknown/0")]
    [InlineData("the cluster's state", "the cluster's state")]
    public void Only_a_project_with_one_instance_is_named_without_numbers(string id, string expected) =>
        Assert.Equal(expected, _cluster.State.NameOf(id));

    [Fact]
    public void No_two_replicas_have_one_name()
    {
        var first = _cluster.Replicas[0];
        var second = first with { Instance = first.Instance with { Copy = 1 } };

        Assert.Equal(("shop/db (replica 1)", "shop/db (replica 2)"), (first.DisplayName, second.DisplayName));
    }

    [Fact]
    public void A_suggestion_keeps_the_id_where_the_name_would_change_more()
    {
        var state = _cluster.State;

        Assert.Equal("pryvd explain shop", Suggestion.Explain.For(state, new InstanceId("shop", 0)));
        Assert.Equal("pryvd backup restore blog", Suggestion.BackupRestore.For(state, new InstanceId("blog", 0)));
        Assert.Equal("pryvd backup restore shop/0", Suggestion.BackupRestore.For(state, new InstanceId("shop", 0)));
        Assert.Equal("pryvd restart shop.db/0.1", Suggestion.Restart.For(state, new InstanceId("shop.db", 0, 1)));
    }

    [Fact]
    public void An_alert_names_the_project_and_leaves_the_users_text_alone()
    {
        const string text = "exited: cannot create the instance of shop/0";

        var alert = new Notice(AlertCode.InstanceDown, "instance/shop/0", text).WithNames(_cluster.State);

        Assert.Equal((text, "shop does not serve.", "pryvd explain shop"), (alert.Text, alert.Effect, alert.Command));
    }
}
