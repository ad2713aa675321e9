using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// R1, R11, H2: container images on three real daemons. The daemons share one real container engine, where three machines would
/// each have their own.
/// </summary>
public sealed class ContainerTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>The release hook needs the running database, and sees the files of the part that is being released.</summary>
    [ContainerFact]
    [Trait("requirement", "R14")]
    public async Task R14_the_release_hook_runs_in_its_own_container_while_all_parts_keep_running()
    {
        var containers = Own(ContainerEngine.New(disk: 64));
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = containers.Socket } }
        );
        TinyImage.Write(Nodes[0].PathOf("shop.tar"), "localhost/shop:1");
        (await ApplyShopAsync("1", "0")).Ok();
        Assert.Equal(["1"], Released());

        var failed = await ApplyShopAsync("2", "7");
        Assert.Equal(1, failed.ExitCode);
        Assert.Contains("hook release failed: the process exited with code 7", failed.Error, StringComparison.Ordinal);
        (await ApplyShopAsync("3", "0")).Ok();
        (await Nodes[0].Cli("component", "rollback", "shop", "--yes")).Ok();
        Assert.Equal(["1", "2", "3"], Released());

        string[] Released() => File.ReadAllLines(Path.Combine(Nodes[0].DataDir, "homes/shop/0/files/done"));
    }

    private async Task<CommandResult> ApplyShopAsync(string version, string exitCode)
    {
        var file = Nodes[0].PathOf("shop.yaml");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: shop
            parts:
              web:
                image: ./shop.tar
                command: [sh, -c, "exec sleep 1000"]
                environment: { VERSION: "{{version}}" }
                data: { files: /files }
                after: { db: healthy }
                stop: { grace: 100ms }
                hooks:
                  release: [sh, -c, 'echo "$VERSION" >> /files/done; exit {{exitCode}}']
              db:
                image: ./shop.tar
                command: [sh, -c, "exec sleep 1000"]
                stop: { grace: 100ms }

            """
        );
        return await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s");
    }

    [ContainerFact]
    [Trait("requirement", "R1")]
    [Trait("requirement", "R11")]
    [Trait("requirement", "H2")]
    public async Task R11_H2_an_image_is_uploaded_once_updated_and_moved_from_a_dead_node()
    {
        var containers = Own(ContainerEngine.New(disk: 64));
        var engine = new Habitat
        {
            Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = containers.Socket },
        };
        await Nodes.FormAsync(engine, engine, engine);
        (await Nodes[0].Cli("var", "set", "pryvd.dead_timeout_ms=2000")).Ok();
        var file = Nodes[0].PathOf("core.yaml");
        await File.WriteAllTextAsync(
            file,
            """
            component: core
            image: ./core.tar
            command: [sh, -c, 'echo "$VERSION $PRYVD_NODE $(id -u)" | tee /data/life; exec sleep 1000']
            home: anywhere
            stop: { grace: 100ms }
            update: { rollback: false }   # an automatic rollback would conflict with the next apply
            checks:
              - command: [test, -s, /data/life]
                every: 200ms
            """
        );

        TinyImage.Write(Nodes[0].PathOf("core.tar"), "localhost/core:1", ",\"User\":\"core\"", processor: "s390x");
        var foreign = await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "3s");
        Assert.NotEqual(0, foreign.ExitCode);
        await WaitForArchitectureErrorAsync();

        foreach (var version in (string[])["1", "2"])
        {
            TinyImage.Write(
                Nodes[0].PathOf("core.tar"),
                $"localhost/core:{version}",
                $",\"User\":\"core\",\"Labels\":{{\"version\":\"{version}\"}}"
            );
            (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "30s")).Ok();
        }

        TinyImage.Write(Nodes[0].PathOf("core.tar"), "localhost/core:3", processor: "s390x");
        Assert.NotEqual(0, (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "3s")).ExitCode);
        await WaitForArchitectureErrorAsync();
        Assert.Equal("2", VersionOf(containers));
        TinyImage.Write(Nodes[0].PathOf("core.tar"), "localhost/core:4", ballast: 80);
        Assert.NotEqual(0, (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "10s")).ExitCode);
        await Until.Holds(
            "it is said which disk is full",
            async () =>
                (await Nodes[0].Cli("component", "explain", "core/0")).Out is var explanation
                && explanation.Contains("the disk of the container engine is full", StringComparison.Ordinal)
                && explanation.Contains($"images in {containers.Images};", StringComparison.Ordinal),
            Timeout
        );
        Assert.Equal("2", VersionOf(containers));
        (await Nodes[0].Cli("component", "rollback", "core", "--yes", "--timeout", "30s")).Ok();

        var first = await NodeOfAsync();
        var others = Nodes.Nodes.Where(node => node != first).ToList();
        NodeProcesses.KillAll(first);
        await Until.Holds(
            "it runs on another node",
            async () => await NodeOfAsync(others[0]) is { } node && node != first,
            Timeout
        );
        var next = await NodeOfAsync(others[0]);
        Assert.EndsWith(
            $"{next.Name} 1234",
            (await File.ReadAllTextAsync(Path.Combine(next.DataDir, "scratch/core/0/data/life"))).TrimEnd(),
            StringComparison.Ordinal
        );
        Assert.Contains($"{next.Name} 1234", (await others[0].Cli("logs", "core/0")).Ok().Out, StringComparison.Ordinal);
    }

    [ContainerFact]
    [Trait("requirement", "R11")]
    public async Task R11_an_image_comes_from_a_registry_with_the_login_that_the_cluster_keeps_as_a_secret()
    {
        var archive = Path.GetTempFileName();
        TinyImage.Write(archive, "core:1");
        var registry = Own(new TinyRegistry(archive, "ana:geheim"));
        File.Delete(archive);
        var containers = Own(ContainerEngine.New(registry: registry.Address));
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = containers.Socket } }
        );
        var file = Nodes[0].PathOf("core.yaml");
        await File.WriteAllTextAsync(
            file,
            $"component: core\nimage: {registry.Address}/team/core:1\nhome: anywhere\nstop: {{ grace: 100ms }}\n"
        );
        var key = $"registry_login.{registry.Address.Replace(':', '_')}";
        (await Nodes[0].Cli("component", "apply", file, "--yes")).Refused(
            1,
            "pulling from the registry failed",
            $"pryvd var set --secret {key}=@FILE"
        );

        await File.WriteAllTextAsync(Nodes[0].PathOf("login"), "ana:geheim\n");
        (await Nodes[0].Cli("var", "set", "--secret", $"{key}=@{Nodes[0].PathOf("login")}")).Ok();
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "30s")).Ok();
    }

    /// <summary>S5: the hooks of a container, including its backup hooks, run inside the container.</summary>
    [ContainerFact]
    [Trait("Length", "Long")]
    [Trait("requirement", "S5")]
    public async Task S5_a_container_freezes_its_writes_during_a_backup_and_a_rejected_restore_is_rolled_back()
    {
        var containers = Own(ContainerEngine.New(disk: 64));
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = containers.Socket } }
        );
        var file = Nodes[0].PathOf("core.yaml");
        TinyImage.Write(Nodes[0].PathOf("core.tar"), "localhost/core:1");
        await File.WriteAllTextAsync(
            file,
            """
            component: core
            image: ./core.tar
            command: [sleep, "1000"]
            stop: { grace: 100ms }
            hooks:
              freeze: [sh, -c, 'echo frozen >>/data/log']
              thaw: [sh, -c, 'echo thawed >>/data/log']
              check_restore: [sh, -c, 'test ! -e /data/bad']
            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "30s")).Ok();
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        var data = Path.Combine(Nodes[0].DataDir, "homes/core/0/data");
        await File.WriteAllTextAsync(Path.Combine(data, "bad"), "");
        (await Nodes[0].Cli("backup", "create", "core/0")).Ok();
        Assert.Equal(["frozen", "thawed"], await File.ReadAllLinesAsync(Path.Combine(data, "log")));
        File.Delete(Path.Combine(data, "bad"));
        (await Nodes[0].Cli("backup", "restore", "core/0", "--yes")).Refused(1, "has its previous data again", "check_restore");
        Assert.False(File.Exists(Path.Combine(data, "bad")));

        (await Nodes[0].Cli("backup", "create", "core/0")).Ok();
        await File.WriteAllTextAsync(Path.Combine(data, "later"), "");
        (await Nodes[0].Cli("backup", "restore", "core/0", "--yes")).Ok();
        Assert.False(File.Exists(Path.Combine(data, "later")));
    }

    /// <summary>Returns the version label of the running image.</summary>
    private static string VersionOf(ContainerEngine containers) =>
        containers.Run("inspect", "--format", "{{.Config.Labels.version}}", containers.Run("ps", "--quiet"));

    /// <summary>Has a longer timeout, because the engine loads the image first, which can be slow.</summary>
    private Task WaitForArchitectureErrorAsync() =>
        Until.Holds(
            "it is said what processors the image is for",
            async () =>
                (await Nodes[0].Cli("component", "explain", "core/0")).Out.Contains(
                    "the image is for s390x processors",
                    StringComparison.Ordinal
                ),
            3 * Timeout
        );

    /// <summary>Waits until the instance is healthy and returns its node.</summary>
    private async Task<Node> NodeOfAsync(Node? apiNode = null)
    {
        Node? found = null;
        await Until.Holds(
            "core/0 is healthy",
            async () =>
            {
                var reply = await (apiNode ?? Nodes[0]).CliJson("component", "show", "core");
                found =
                    reply.ExitCode == 0
                    && reply.Json.GetProperty("component").GetProperty("instances")[0] is var instance
                    && instance.GetProperty("state").GetString() == "healthy"
                        ? Nodes.Nodes.Single(node => node.Name == instance.GetProperty("node").GetString())
                        : null;
                return found is not null;
            },
            Timeout
        );
        return found!;
    }
}
