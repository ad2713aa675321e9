using Xunit.Abstractions;

namespace EndToEnd.Deploying;

/// <summary>A compose project on three machines remains one component for every command.</summary>
[Trait("Category", "Docker")]
[Trait("Length", "Long")]
public sealed class GrownProjectTests(ITestOutputHelper output) : ShopTest(output, rate: 20)
{
    private static readonly string[] InstanceIds = ["shop/0", "shop.web/0", "shop.web/1"];

    private int _lostHost;

    [DockerFact]
    public async Task It_is_rolled_back_survives_a_lost_node_shrinks_and_is_deleted()
    {
        await SetUpAsync();
        await AddMachinesAsync();
        Shop.WriteCompose(isGrown: true);
        (await DeployAsync()).Ok();
        var home = (await InstancesAsync())[0].Node;
        _lostHost = home == Nodes[2].Name ? 1 : 2;
        await SendCustomersToAsync(Nodes.Others(Nodes[_lostHost]));

        await StepAsync("show and logs", ["v1"], ShowAsync);
        await StepAsync("bad migration", ["v1"], () => DeployBadMigrationAsync("v2"));
        await StepAsync("good deploy", ["v1", "v3"], async () =>
        {
            Shop.WriteCode("v3");
            (await DeployAsync()).Ok();
        });
        await StepAsync("rollback", ["v3", "v1"], async () => (await RunAsync("component", "rollback", "shop", "--yes")).Ok());
        await StepAsync("losing a node", ["v1"], LoseNodeAsync, mayFail: true);
        await StepAsync("return of the node", ["v1"], async () =>
        {
            Lab.Network.PlugIn(_lostHost);
            await WaitForThreeWebServersAsync(nodes: 3);
        });
        await StepAsync("going back to one machine", ["v1"], ShrinkAsync);
        await CloseShopAsync("v1");

        await DeleteGrownProjectAsync();
        ExpectNoFailedStep();
    }

    private async Task ShowAsync()
    {
        await WaitForThreeWebServersAsync(nodes: 3);
        var shown = (await RunAsync("component", "show", "shop")).Ok().Out;
        var logs = (await RunAsync("logs", "shop/web")).Ok().Out;
        Assert.All(InstanceIds, id => Assert.Contains(id, shown, StringComparison.Ordinal));
        Assert.All(InstanceIds, id => Assert.Contains($"{id}/web  web v1 is listening", logs, StringComparison.Ordinal));
    }

    private Task LoseNodeAsync()
    {
        Lab.Network.Unplug(_lostHost);
        return WaitForThreeWebServersAsync(nodes: 2);
    }

    private async Task ShrinkAsync()
    {
        Shop.WriteCode("v1");
        Shop.WriteCompose(isGrown: false, standby: "standby: none");
        (await DeployAsync()).Ok();
        Assert.Equal("shop/0", Assert.Single(await InstancesAsync()).Id);
    }

    private async Task DeleteGrownProjectAsync()
    {
        Shop.WriteCompose(isGrown: true);
        (await DeployAsync()).Ok();
        Assert.Equal(InstanceIds, (await InstancesAsync()).Select(instance => instance.Id));

        (await RunAsync("component", "delete", "shop", "--yes")).Ok();
        Assert.All(Engines, engine => Assert.Equal("", engine.Run("ps", "--quiet")));

        (await RunAsync("component", "rollback", "shop", "--yes")).Ok();
        Assert.Equal(InstanceIds, (await InstancesAsync()).Select(instance => instance.Id));
        await ExpectAllOrdersAsync();
    }
}
