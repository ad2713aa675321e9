using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Deploying;

/// <summary>One node follows a branch on a real git server, which is the second host of a lab.</summary>
[Trait("Length", "Long")]
public sealed class GitFollowTests(ITestOutputHelper output) : AlertClusterTest(output), IDisposable
{
    private const string NodeAddress = "10.77.0.1";
    private const string ServerAddress = "10.77.0.2";
    private const string Password = "it's \"a\" $ecret";
    private const string NodeSecret = "secret-of-the-node";

    /// <summary>Every user of the node may read this file.</summary>
    private const string NodeFile = "/run/public/node.env";

    private const string Compose = """
        name: another-name
        x-pryvd: { update: { healthy_for: 1s } }
        services:
          web:
            build: { context: ., network: host }
            command: [/busybox, sleep, "1000"]
            environment: { PASSWORD: "${PASSWORD}", CREDENTIAL: "${PRYVD_CREDENTIAL}" }
            stop_signal: SIGKILL
            restart: always

        """;

    /// <summary>Records which ssh servers of the lab a build reaches. 198.18.0.2 would be the node's loopback interface.</summary>
    private const string Dockerfile = $$"""
        FROM scratch
        COPY busybox /
        RUN ["/busybox", "sh", "-c", "for to in {{ServerAddress}} {{NodeAddress}} 127.0.0.1 198.18.0.2; do if echo | /busybox nc -w 2 $to 22 | /busybox grep -q SSH; then echo $to; fi; done >/reached"]
        COPY version /
        """;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(3);

    private readonly List<Process> _servers = [];

    private LabMachines Lab => field ??= new LabMachines(2);

    private string Checkout => Nodes[0].PathOf("repository");

    private string Repository => $"root@{ServerAddress}:{Checkout}";

    public new void Dispose()
    {
        _servers.ForEach(server => server.Kill());
        base.Dispose();
        Lab.Dispose();
    }

    [ContainerFact]
    public async Task Each_commit_is_deployed_once_with_the_rights_of_its_project_until_a_person_takes_over()
    {
        await StartAsync();
        try
        {
            foreach (var step in new[] { AddAsync, DeployAsync, RefuseAsync, PauseAndResumeAsync, ChangeHostKeyAndRemoveAsync })
            {
                await step().WaitAsync(StepTimeout);
            }
        }
        catch (Exception)
        {
            Output.WriteLine($"{await Nodes[0].Cli("follow", "list")}\n{await Nodes[0].Cli("logs", "git-shop")}");
            throw;
        }
    }

    private async Task AddAsync()
    {
        await File.WriteAllTextAsync(Nodes[0].PathOf("env"), "PASSWORD='it\\'s \"a\" $ecret'\n");
        string[] add = ["follow", "add", "shop", Repository, "--folder", "deploy", "--every", "5s", "--yes"];
        (await OnNodeAsync([.. add, "--ssh-host-key", "SHA256:other"])).Refused(1, "not SHA256:other");
        var key = (await OnNodeAsync([.. add, "--env-file", Nodes[0].PathOf("env")])).Ok().Out;

        Assert.Contains("Permission denied", (await AlertAsync("git_unreachable")).Text, StringComparison.Ordinal);
        await File.WriteAllTextAsync(Nodes[0].PathOf("authorized_keys"), key);
    }

    private async Task DeployAsync()
    {
        var first = await ResultAsync(Git("rev-parse", "HEAD"), "deployed");
        Assert.Equal(ServerAddress, await InsideAsync("/busybox cat /reached"));
        Assert.Equal($"{Password} -", await InsideAsync("echo \"$PASSWORD\" $CREDENTIAL"));
        Assert.Contains($"commit {first.GetProperty("commit").GetString()![..10]}", await RunAsync("history", "shop"));
        Assert.Matches("git-shop .*revoked", await RunAsync("access", "list"));
        await WaitAsync("the result is sent", () => Task.FromResult(MessagesTo("ops").Contains("shop runs commit")));
        Assert.Contains("git_deploy_report", await RunAsync("alert", "list", "--all", "-o", "json"), StringComparison.Ordinal);

        await RunAsync("var", "delete", "--scope", "component/shop", "env.PASSWORD", "--yes");
        Assert.Contains("--unset-secrets", (await AlertAsync("git_deploy_failed")).Text, StringComparison.Ordinal);

        await RunAsync("var", "set", "--scope", "component/shop", "--secret", "env.PASSWORD=rotated");
        await WaitAsync("a changed variable is deployed", async () =>
            (await VersionsAsync()).Count == 2 && await StateAsync() == "deployed"
        );
        Assert.Equal("rotated", await InsideAsync("echo $PASSWORD"));
    }

    /// <summary>No commit here may change the project, or learn anything of the node.</summary>
    private async Task RefuseAsync()
    {
        var plain = Compose.Replace("build: { context: ., network: host }", "image: shop-web");
        File.CreateSymbolicLink($"{Checkout}/deploy/link.env", NodeFile);
        (string Compose, string Reason)[] commits =
        [
            (plain + $"    env_file: [{NodeFile}]", "node.env"),
            (plain + "    env_file: [link.env]", "link.env"),
            (Compose.Replace("context: .,", "context: /run/public,"), "could not build"),
            (Compose + "    privileged: true", "needs the role admin"),
        ];
        foreach (var (compose, reason) in commits)
        {
            var result = await ResultAsync(Commit(("compose.yaml", compose)), "failed");
            Assert.Contains(reason, result.GetProperty("reason").GetString(), StringComparison.Ordinal);
        }

        Git("update-index", "--add", "--cacheinfo", $"160000,{Git("rev-parse", "HEAD")},module");
        var submodule = await ResultAsync(Commit(), "failed");
        Assert.Contains("submodules", submodule.GetProperty("reason").GetString(), StringComparison.Ordinal);
        Git("rm", "--cached", "module");

        var polls = Polls();
        await WaitAsync("the follower has looked twice more", () => Task.FromResult(Polls() >= polls + 2));
        var log = await RunAsync("logs", "git-shop");
        Assert.Single(Regex.Matches(log, $"deploying commit {Git("rev-parse", "HEAD")}"));
        Assert.DoesNotContain(NodeSecret, log, StringComparison.Ordinal);
        Assert.Equal(2, (await VersionsAsync()).Count);
    }

    private async Task PauseAndResumeAsync()
    {
        await RunAsync("rollback", "shop", "--yes");
        await AlertAsync("git_paused");
        var commit = Commit(("compose.yaml", Compose), ("version", "2"));
        Assert.Equal("1", await InsideAsync("/busybox cat /version"));

        await RunAsync("follow", "resume", "shop");
        await ResultAsync(commit, "deployed");
        Assert.Equal("2", await InsideAsync("/busybox cat /version"));
    }

    private async Task ChangeHostKeyAndRemoveAsync()
    {
        _servers[1].Kill();
        await _servers[1].WaitForExitAsync();
        await StartSshAsync(1, "other-key");
        Assert.Contains("Host key verification failed", (await AlertAsync("git_unreachable")).Text, StringComparison.Ordinal);

        await RunAsync("follow", "remove", "shop");
        await EndsAsync("git_unreachable");
        Assert.DoesNotContain("follow.", await RunAsync("var", "list"), StringComparison.Ordinal);
        Assert.Equal("2", await InsideAsync("/busybox cat /version"));
    }

    private async Task StartAsync()
    {
        var runtime = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        var prepare = $"""
            [ "$(readlink /proc/self/ns/mnt)" != "$(readlink /proc/{Environment.ProcessId}/ns/mnt)" ]
            [ "$(readlink /proc/self/ns/net)" != "$(readlink /proc/{Environment.ProcessId}/ns/net)" ]
            mount -t tmpfs none /usr/local/sbin
            printf '#!/bin/sh\nDOTNET_ROOT={runtime} exec {PryvdProgram.Binary} "$@"\n' >/usr/local/sbin/pryvd
            chmod +x /usr/local/sbin/pryvd
            ip route replace default via {ServerAddress}
            mkdir -m 755 /run/public
            echo LEAK={NodeSecret} >{NodeFile}
            echo 'FROM scratch' >/run/public/Dockerfile
            echo 'COPY node.env /' >>/run/public/Dockerfile
            """;
        Lab.Run(0, "sh", "-ec", prepare);
        var engine = Own(ContainerEngine.New(enter: Lab.Enter(0)));
        await Nodes.FormAsync(
            Lab.HabitatOf(0) with
            {
                Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket },
            }
        );
        await RunAsync(["var", "set", QuickAlerts, Receiver("ops", ", \"kinds\": [\"update\"]"), .. PatientSettings]);
        await StartSshAsync(0, "node-key");
        await StartSshAsync(1, "host-key");

        Directory.CreateDirectory($"{Checkout}/deploy");
        File.Copy(TinyImage.Busybox, $"{Checkout}/deploy/busybox");
        Git("init", "--initial-branch=main");
        Commit(("compose.yaml", Compose), ("Dockerfile", Dockerfile), ("version", "1"));
    }

    private async Task StartSshAsync(int host, string name)
    {
        var key = Nodes[0].PathOf(name);
        Shell.Run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key);
        Lab.Run(host, "mkdir", "-p", "/run/sshd");
        string[] options = ["-oStrictModes=no", $"-oAuthorizedKeysFile={Nodes[0].PathOf("authorized_keys")}"];
        _servers.Add(Lab.Start(host, ["/usr/sbin/sshd", "-D", "-f", "/dev/null", "-E", $"{key}.log", "-h", key, .. options]));
        await WaitAsync("sshd listens", () =>
            Task.FromResult(File.Exists($"{key}.log") && File.ReadAllText($"{key}.log").Contains("listening"))
        );
    }

    private int Polls() => Regex.Count(File.ReadAllText(Nodes[0].PathOf("host-key.log")), "Accepted publickey");

    private string Git(params string[] arguments) =>
        Shell.Run("git", ["-C", Checkout, "-c", "user.name=Ana", "-c", "user.email=ana@example.com", .. arguments]).Trim();

    private string Commit(params (string Name, string Text)[] files)
    {
        Array.ForEach(files, file => File.WriteAllText($"{Checkout}/deploy/{file.Name}", file.Text));
        Git("add", "deploy");
        Git("commit", "--message=change");
        return Git("rev-parse", "HEAD");
    }

    private async Task<JsonElement> ResultAsync(string commit, string expected)
    {
        JsonElement record = default;
        await WaitAsync($"{commit} is {expected}", async () =>
        {
            record = await RecordAsync();
            return record.GetProperty("commit").GetString() == commit
                && record.GetProperty("state").GetString() is "deployed" or "failed";
        });
        Output.WriteLine($"{record}");
        Assert.Equal(expected, record.GetProperty("state").GetString());
        return record;
    }

    private async Task<JsonElement> RecordAsync() =>
        (await Nodes[0].CliJson("follow", "list")).Ok().Json.GetProperty("projects")[0];

    private async Task<string?> StateAsync() => (await RecordAsync()).GetProperty("state").GetString();

    private async Task<List<JsonElement>> VersionsAsync() =>
        [.. (await Nodes[0].CliJson("history", "shop")).Ok().Json.GetProperty("versions").EnumerateArray()];

    private async Task<string> InsideAsync(string script) =>
        (await OnNodeAsync(["exec", "shop/web", "--", "/busybox", "sh", "-c", script])).Ok().Out.Trim();

    private Task<CommandResult> OnNodeAsync(string[] arguments) =>
        PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, .. arguments], commandPrefix: Lab.Enter(0));
}
