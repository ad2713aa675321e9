using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A project without a standby gets an image that destroys its data and then crashes.</summary>
public sealed class NewImageTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Serve = "exec sleep 100000";
    private const string Damage = "echo damaged >/files/orders; exit 1";

    /// <summary>With these hooks, only a backup can copy the data.</summary>
    private const string Hooks = "hooks: { freeze: [sh, -c, 'exit 0'], thaw: [sh, -c, 'exit 0'] }";

    private string Orders => $"{Nodes[0].DataDir}/homes/shop/0/files/orders";

    [ContainerFact]
    public async Task The_deploy_is_undone_from_a_snapshot_on_the_node()
    {
        await StartShopAsync(keys: "");

        await FailAndUndoAsync(keys: "");
    }

    [ContainerFact]
    public async Task The_plan_says_that_there_is_no_restore_point_until_the_deploy_can_make_a_backup()
    {
        await StartShopAsync(Hooks);
        var plan = await Nodes[0].Cli("component", "plan", await WriteAsync(version: 2, Damage, Hooks));
        Assert.Contains("shop/0 gets no restore point", $"{plan}", StringComparison.Ordinal);

        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        await FailAndUndoAsync(Hooks);
    }

    [ContainerFact]
    public async Task A_deploy_whose_backup_is_late_or_fails_is_refused_until_its_plan_says_that_there_is_no_restore_point()
    {
        const string hooks =
            "hooks: { freeze: [sh, -c, 'while [ -e /files/orders ]; do sleep 1; done; exit 1'], thaw: [sh, -c, 'exit 0'] }";
        await StartShopAsync(hooks);
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"), "--schedule", "none")).Ok();
        var file = await WriteAsync(version: 2, Serve, hooks);

        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "20s")).Refused(5, "Nothing was deployed");
        File.Delete(Orders);

        var job = (await Nodes[0].CliJson("job", "list"))
            .Ok()
            .Json.GetProperty("jobs")
            .EnumerateArray()
            .Single(item => $"{item.GetProperty("cause")}" == "the restore point of a deploy");
        (await Nodes[0].Cli("job", "watch", $"{job.GetProperty("id")}")).Exits(1);
        var deploy = await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "2m");
        Assert.Contains("shop/0 gets no restore point", $"{deploy.Ok()}", StringComparison.Ordinal);
    }

    /// <summary>The plan checks only the size of the data, and no snapshot has folders that are nested this deeply.</summary>
    [ContainerFact]
    public async Task A_deploy_whose_snapshot_fails_is_refused_until_its_plan_says_that_there_is_no_restore_point()
    {
        await StartShopAsync(keys: "");
        Shell.Run("mkdir", "-p", $"{Orders}-by-year{string.Concat(Enumerable.Repeat("/a", 2_100))}");
        var file = await WriteAsync(version: 2, Serve, keys: "");

        var refused = await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "2m");
        Shell.Run("rm", "-r", $"{Orders}-by-year");
        refused.Refused(5, "Nothing was deployed");
        Assert.DoesNotContain("gets no restore point", $"{refused}", StringComparison.Ordinal);

        var deploy = await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "2m");
        Assert.Contains("shop/0 gets no restore point", $"{deploy.Ok()}", StringComparison.Ordinal);
    }

    private async Task StartShopAsync(string keys)
    {
        var containers = Own(ContainerEngine.New(disk: 64));
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = containers.Socket } }
        );
        (await Nodes[0].Cli("component", "apply", await WriteAsync(version: 1, Serve, keys), "--yes", "--timeout", "2m")).Ok();
        await File.WriteAllTextAsync(Orders, "today\n");
    }

    private async Task FailAndUndoAsync(string keys)
    {
        var deploy = await Nodes[0]
            .Cli("component", "apply", await WriteAsync(version: 2, Damage, keys), "--yes", "--timeout", "3m");
        Assert.DoesNotContain("no restore point", $"{deploy.Exits(1)}", StringComparison.Ordinal);
        Assert.Equal("damaged\n", await File.ReadAllTextAsync(Orders));

        (await Nodes[0].Cli("component", "rollback", "shop", "--data", "--yes", "--timeout", "2m")).Ok();
        Assert.Equal("today\n", await File.ReadAllTextAsync(Orders));
    }

    private async Task<string> WriteAsync(int version, string script, string keys)
    {
        TinyImage.Write(
            Nodes[0].PathOf($"shop{version}.tar"),
            $"localhost/shop:{version}",
            $",\"Labels\":{{\"version\":\"{version}\"}}"
        );
        var file = Nodes[0].PathOf("shop.yaml");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: shop
            image: ./shop{{version}}.tar
            command: [sh, -c, '{{script}}']
            data: { files: /files }
            stop: { grace: 100ms }
            {{keys}}
            """
        );
        return file;
    }
}
