using System.Diagnostics;
using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd.Deploying;

/// <summary>A compose project is deployed from a laptop and grows from one machine to three, at 50 requests a second.</summary>
[Trait("Category", "Docker")]
[Trait("Length", "Long")]
public sealed class DeployTests(ITestOutputHelper output) : ShopTest(output, rate: 50)
{
    [DockerFact]
    public async Task No_request_fails_until_the_database_moves_and_no_order_is_lost()
    {
        await SetUpAsync();
        (await DeployAsync()).Ok();
        Output.WriteLine($"MEASURED first deploy: {Laptop.SentBytes} bytes sent");
        await SendCustomersToAsync(Nodes.Nodes);

        await StepAsync("good deploy", ["v1", "v2"], () => ChangeOneLineAsync("v2"));
        await StepAsync("bad version", ["v2"], DeployBadVersionAsync);
        await StepAsync("bad migration", ["v2"], () => DeployBadMigrationAsync("v4"));
        await StepAsync("growing to three nodes", ["v2"], GrowAsync);
        await StepAsync("good deploy on three nodes", ["v2", "v5"], async () =>
        {
            Shop.WriteMigration(2, "alter table orders add column note text");
            await ChangeOneLineAsync("v5");
        });
        await StepAsync("moving the database", ["v5"], MoveDatabaseAsync, mayFail: true);

        await CloseShopAsync("v5");
        ExpectNoFailedStep();
    }

    private async Task ChangeOneLineAsync(string version)
    {
        var (changedAt, sentBefore) = (Stopwatch.GetTimestamp(), Laptop.SentBytes);
        Shop.WriteCode(version);
        (await DeployAsync()).Ok();
        Measured($"from the change to the end of the deploy of {version}", Stopwatch.GetElapsedTime(changedAt));
        Output.WriteLine($"MEASURED deploy of {version}: {Laptop.SentBytes - sentBefore} bytes sent");

        var first = Customers.Answers.FirstOrDefault(answer => answer.Version == version);
        Assert.NotNull(first);
        Measured($"from the change to the first answer of {version}", Stopwatch.GetElapsedTime(changedAt, first.At));
    }

    private async Task DeployBadVersionAsync()
    {
        Shop.WriteCode("v3", isBroken: true);
        var deploy = (await DeployAsync()).Exits(1);
        Assert.Contains("was rolled back", deploy.Error, StringComparison.Ordinal);
        Assert.Contains("web v3 cannot start", deploy.Out, StringComparison.Ordinal);
    }

    private async Task GrowAsync()
    {
        await AddMachinesAsync();
        Shop.WriteCode("v2");
        Shop.WriteCompose(isGrown: true);
        (await DeployAsync()).Ok();
        await WaitForThreeWebServersAsync(nodes: 3);
        await SendCustomersToAsync(Nodes.Nodes);
        await WaitAsync("the database has a standby", async () =>
        {
            var reply = await Nodes[0].Components.GetComponentAsync(new GetComponentRequest { Name = "shop" });
            return reply.Component.Instances[0].Standby is { MomentMs: > 0 };
        });
    }

    private async Task MoveDatabaseAsync()
    {
        (await RunAsync("component", "move", "shop/0", "--to", "n2", "--timeout", "3m")).Ok();
        Assert.Equal("n2", (await InstancesAsync())[0].Node);
    }
}
