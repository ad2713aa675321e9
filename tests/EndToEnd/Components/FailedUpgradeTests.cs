using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R14: with default settings, no old code starts on data that a new version has touched.</summary>
public sealed class FailedUpgradeTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Image = "localhost/tiny:1";
    private const string NewImage = "localhost/tiny:2";

    /// <summary>Such a service could speak unseen, so the data never returns by itself.</summary>
    private const string Unobservable = "cap_add: [NET_ADMIN]";
    private const string Idle = "exec sleep 1000";

    private string ComposeFile => Nodes[0].PathOf("shop/compose.yaml");

    [ContainerFact]
    public async Task A_version_that_has_touched_nothing_is_rolled_back_and_one_that_has_connected_stays()
    {
        await StartAsync();

        // Neither a read nor a refused connection changes data.
        var harmless = await UpAsync("cat /data/format; busybox wget -qO- http://db:81/; exit 1");
        harmless.Refused(1, "was rolled back", "has not changed the data");

        var connected = await UpAsync("busybox wget -qO- http://db/; exit 1", Unobservable);
        connected.Refused(1, "halted", "web has connected to another service");
        var alerts = (await PryvdAsync("alert", "list")).Ok().Out;
        Assert.Matches("(?i)critical.*update_stopped|update_stopped.*critical", alerts);
        Assert.Contains("halts instead of rolling back", connected.Out, StringComparison.Ordinal);
    }

    [ContainerFact]
    public async Task A_version_that_has_converted_data_but_not_spoken_returns_with_it()
    {
        await StartAsync();

        (await UpAsync("echo 2 >/data/format; exit 1", image: NewImage)).Refused(1, "was rolled back", "its data returns");

        Assert.Equal("1", (await PryvdAsync("exec", "shop/web", "cat", "/data/format")).Ok().Out.Trim());
    }

    [ContainerFact]
    public async Task Converted_data_is_remembered_by_a_second_deploy_and_returns_with_the_code()
    {
        await StartAsync();

        (await UpAsync("echo 2 >/data/format; exit 1", Unobservable, NewImage)).Refused(
            1,
            "halted",
            "/data of web has changed",
            "rollback shop --data"
        );
        (await UpAsync("exit 2", image: NewImage)).Refused(1, "halted", "/data of web has changed");

        (await PryvdAsync("rollback", "shop", "--data", "--yes")).Ok();
        Assert.Equal("1", (await PryvdAsync("exec", "shop/web", "cat", "/data/format")).Ok().Out.Trim());
    }

    [ContainerFact]
    public async Task A_migration_outlasts_its_failed_checks()
    {
        await StartAsync();
        const string migration =
            $"for i in $$(busybox seq 45); do echo $$i >/data/format; sleep 1; done; touch /data/done; {Idle}";

        (await UpAsync(migration, "healthcheck: { test: [CMD, cat, /data/done], interval: 1s, start_period: 1s }")).Ok();

        Assert.Equal("45", (await PryvdAsync("exec", "shop/web", "cat", "/data/format")).Ok().Out.Trim());
    }

    private async Task StartAsync()
    {
        var engine = Own(ContainerEngine.New());
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket } }
        );
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), Image);
        engine.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        TinyImage.Write(Nodes[0].PathOf("new.tar"), NewImage, ballast: 1);
        engine.Run("load", "-i", Nodes[0].PathOf("new.tar"));
        Directory.CreateDirectory(Path.GetDirectoryName(ComposeFile)!);
        (await UpAsync($"[ -e /data/format ] || echo 1 >/data/format; {Idle}")).Ok();
    }

    private async Task<CommandResult> UpAsync(string script, string more = "", string image = Image)
    {
        await File.WriteAllTextAsync(
            ComposeFile,
            $"""
            services:
              web:
                image: {image}
                command: [sh, -c, '{script}']
                volumes: ["data:/data"]
                restart: always
                stop_grace_period: 100ms
                {more}
              db:
                image: {Image}
                command: [busybox, httpd, -f, -p, "80"]
                restart: always
            volumes:
              data:
            """
        );
        return await PryvdAsync("up", ComposeFile, "--yes");
    }

    /// <summary>A deploy can outlast the harness's limit for a command, so the program's own timeout applies.</summary>
    private async Task<CommandResult> PryvdAsync(params string[] arguments)
    {
        using var command = PryvdProgram.Start(["--socket", Nodes[0].Socket, .. arguments]);
        var (shown, error) = (command.StandardOutput.ReadToEndAsync(), command.StandardError.ReadToEndAsync());
        await command.WaitForExitAsync();
        var result = new CommandResult(string.Join(' ', arguments), command.ExitCode, await shown, await error);
        Output.WriteLine($"{result}");
        return result;
    }
}
