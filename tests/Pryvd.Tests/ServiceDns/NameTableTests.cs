using System.Net;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.ServiceDns;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.ServiceDns;

/// <summary>T2: names keep resolving while a component changes.</summary>
public sealed class NameTableTests
{
    private const string Users = "{user}.people.example";
    private static readonly IPAddress Address = IPAddress.Parse("10.0.0.1");
    private static readonly ComponentSpec Home = ComponentCommandBuilder.Spec("home", 1, new PortSpec("http", null)) with
    {
        Routes = [new RouteSpec(Users, "http")],
    };

    [Fact]
    public void Users_have_their_names_until_nothing_serves_them_any_more()
    {
        var records = ComponentCommandBuilder.Cluster().WithLatestVersion();
        records.Apply(ComponentCommandBuilder.Put(Home));
        Assert.Empty(Find(records.State)!.Addresses);

        records.Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(records, "place", "home", 0, "n2")));
        records.Apply(ComponentCommandBuilder.Status("id2", records.Assigned("home", 0), "healthy"));
        Assert.Equal([Address], Find(records.State)!.Addresses);

        records.Apply(ComponentCommandBuilder.Put(Home with { Routes = [] }));
        Assert.Equal([Address], Find(records.State)!.Addresses);

        records.Apply(ComponentCommandBuilder.Delete("home"));
        Assert.Equal([Address], Find(records.State)!.Addresses);
    }

    /// <summary>RFC 8020: a resolver that gets NXDOMAIN for a name does not query any name below it.</summary>
    [Fact]
    public void An_empty_non_terminal_name_exists_without_records()
    {
        var records = ComponentCommandBuilder.Cluster().WithLatestVersion();
        records.Apply(ComponentCommandBuilder.Put(Home with { Routes = [new RouteSpec("core.example", "http")] }));
        records.Apply(Make.Set("cluster", "dns_txt.a.b.core.example", "\"x\""));

        Assert.Equal(
            (0, 0, 0),
            Find(records.State, "b.core.example") is { } between
                ? (between.Addresses.Count, between.Services.Count, between.TxtValues.Count)
                : (1, 1, 1)
        );
        Assert.Null(Find(records.State, "c.core.example"));
    }

    private static NameTable.Entry? Find(ClusterState state, string name = "ana.people.example") =>
        new NameTable(
            state,
            state.Nodes.Active.Select(node => node.Host).Distinct().ToDictionary(host => host, _ => new[] { Address }),
            (component, key) => (component, key) == ("home", "ana") ? new InstanceId("home", 0) : null
        ).Find(name);
}
