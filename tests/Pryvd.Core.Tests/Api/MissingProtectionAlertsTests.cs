using Pryvd.Alerts;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Api;

/// <summary>S8: each missing protection is reported until it exists or the operator accepts its absence.</summary>
public sealed class MissingProtectionAlertsTests
{
    private readonly PlanWorld _world = new();

    public MissingProtectionAlertsTests()
    {
        AddNode("n1");
        Put(TestSpec.Create("db", 2, HomePolicy.Wait));
    }

    private IEnumerable<string> Codes => MissingProtectionAlerts.Collect(_world.State).Select(alert => alert.Code.Name);

    private IEnumerable<Notice> WithoutCopy =>
        MissingProtectionAlerts.Collect(_world.State).Where(alert => alert.Code == AlertCode.NoSecondCopy);

    [Fact]
    public void A_standby_is_recommended_once_there_is_a_second_node()
    {
        Assert.Empty(WithoutCopy);
        AddNode("n2");
        Assert.Equal("component/db", Assert.Single(WithoutCopy).Subject);

        _world.Set("pryvd.standby", "\"0s\"");
        Assert.Empty(WithoutCopy);
        _world.Set("pryvd.standby", "\"5m\"");
        _world.Settle();
        Assert.Empty(WithoutCopy);
    }

    [Fact]
    public void Neither_the_standby_of_another_project_nor_backups_end_the_alert_of_a_project()
    {
        AddNode("n2");
        Put(TestSpec.Create("shop", 1, HomePolicy.Wait) with { StandbyMs = 60_000 });
        Put(TestSpec.Create("scratch", 1, HomePolicy.Wait) with { StandbyMs = 0 });
        Assert.Equal(["no_second_copy", "no_backups", "no_receiver"], Codes);

        _world.Set(BackupSettings.ToKey, "\"/backups\"");
        _world.Set("pryvd.notify.ops", """{"http": "http://127.0.0.1:1/"}""");
        Assert.Equal("component/db", Assert.Single(MissingProtectionAlerts.Collect(_world.State)).Subject);
    }

    [Fact]
    public void An_accepted_alert_ends_and_the_others_stay()
    {
        _world.Set(AcceptedAlerts.Key, "\"no_backups\"");

        Assert.Equal(["no_receiver"], Codes);
        Assert.NotNull(AcceptedAlerts.Validate("\"no_backups node_dead\""));
    }

    [Fact]
    public void The_plan_of_a_new_project_gives_the_advice_of_its_alerts()
    {
        AddNode("n2");
        AddNode("n3");
        var blog = Project("blog", new() { ["/data"] = "data" });
        var advice = MissingProtectionAlerts.ForNewComponents(_world.State, [blog]).ToList();
        Put(blog);

        Assert.Equal(2, advice.Count);
        Assert.Contains("'standby: continuous'", advice[0], StringComparison.Ordinal);
        Assert.Empty(advice.Except(MissingProtectionAlerts.Collect(_world.State).Select(alert => alert.Text)));
    }

    [Fact]
    public void A_project_without_volumes_needs_no_copy()
    {
        AddNode("n2");
        Put(Project("site", []));

        Assert.Equal("component/db", Assert.Single(WithoutCopy).Subject);
    }

    [Fact]
    public void Host_names_are_reported_until_a_command_follows_their_addresses_which_is_no_receiver_of_alerts()
    {
        AddNode("n2");
        AddNode("n3");
        Put(TestSpec.Create(ServingNodes.Proxy, 3));
        Assert.DoesNotContain("no_host_failover", Codes);
        Put(TestSpec.Create("web", 1) with { Routes = [new RouteSpec("shop.example", "http")] });
        Assert.Contains("no_host_failover", Codes);

        _world.Set("pryvd.notify.front", """{"addresses": "proxy", "command": ["/bin/true"]}""");
        _world.Set(ServingNodes.Key, "\"n1 n2 n3\"");
        Assert.DoesNotContain("no_host_failover", Codes);
        Assert.Contains("no_receiver", Codes);
    }

    [Fact]
    public void Unencrypted_requests_are_reported_once_the_proxy_can_pass_them_to_another_machine()
    {
        Put(TestSpec.Create(ServingNodes.Proxy, 1) with { Routes = [new RouteSpec("shop.example", "http")] });
        Assert.DoesNotContain("network_off", Codes);

        AddNode("n2");

        Assert.Contains("network_off", Codes);
        Assert.Null(AcceptedAlerts.Validate("\"network_off\""));
        Assert.NotNull(AcceptedAlerts.Validate("\"network_off\"", hasNetworkOff: false));
    }

    private static ComponentSpec Project(string name, Dictionary<string, string> volumes) =>
        TestSpec.Create(name, 1, HomePolicy.Move) with
        {
            Parts =
            [
                new PartSpec
                {
                    Name = "web",
                    Count = 1,
                    Command = ["serve"],
                    Image = new ImageSpec("web:1", "sha256:1", [ImageSpec.DefaultData]),
                    Folders = volumes,
                },
            ],
        };

    private void AddNode(string name) => _world.AddNode(name, new NodeCapacity(8_000, 8_000));

    private void Put(ComponentSpec spec)
    {
        _world.PutComponent(spec);
        _world.Settle();
    }
}
