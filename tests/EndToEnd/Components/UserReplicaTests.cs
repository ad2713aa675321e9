using System.Net.Sockets;
using System.Text;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S4: the replicas of users.</summary>
public sealed class UserReplicaTests(ITestOutputHelper output) : UserReplicaTest(output)
{
    private Node Left => NodeOf[1];

    [LabFact("restic")]
    [Trait("requirement", "S4")]
    public async Task S4_a_replica_follows_a_restore_is_read_by_name_and_takes_over_when_it_is_newer_than_the_backup()
    {
        await DeployAsync(count: 2);
        (await Left.Cli("backup", "setup", Directory.CreateDirectory(Left.PathOf("backups")).FullName)).Ok();
        (await Left.Cli("backup", "create", "core/0")).Ok();
        (await Left.Cli("user", "replicate", "ben", "--to", "core/1", "--part", "nothing")).Refused(1, "lists diary");
        (await Left.Cli("user", "replicate", "ben", "--to", "core/1", "--part", "diary")).Ok();
        (await Left.Cli("user", "replicate", "ana", "--to", "core/1")).Ok();
        await File.AppendAllTextAsync(FileOf(0, "ana"), "undone\n");
        await UntilHasAsync(1, "ana", "diary first undone");
        await UntilHasAsync(1, "ben", "diary");
        Assert.Equal(("core-0", "core-1"), (await LookUpAsync("ana.example.com"), await LookUpAsync("ana.read.example.com")));

        (await Left.Cli("backup", "restore", "core/0", "--yes")).Ok();
        await File.AppendAllTextAsync(FileOf(0, "ana"), "second\nthird\n");
        await UntilHasAsync(1, "ana", "diary first second third");
        await BackUpAsync(Left, "core/0");
        await File.AppendAllTextAsync(FileOf(0, "ana"), "fourth\n");
        await UntilHasAsync(1, "ana", "diary first second third fourth");
        await File.AppendAllTextAsync(FileOf(0, "ana"), "fifth\n");
        await UntilHasAsync(1, "ana", "diary first second third fourth fifth");

        // The pass that brought the fourth line is recorded by now. After a restart, it must still count as newer than the backup.
        NodeProcesses.KillAll(NodeOf[0]);
        await Left.TerminateAsync();
        await Left.StartAsync();
        await Until.Holds(
            "the standstill has an alert",
            async () => (await Left.Cli("status", "-o", "json")).Out.Contains("user_task_failed", StringComparison.Ordinal),
            Timeout
        );
        (await Left.Cli("user", "remove", "ana")).Refused(5, "--accept-loss");
        (await Left.Cli("user", "move", "ana")).Refused(5, "The writes of ana after");
        (await Left.Cli("user", "move", "ben", "--accept-loss")).Refused(5, "no replica can take over");

        (await Left.Cli("node", "decommission", NodeOf[0].Name, "--yes", "--accept-loss")).Ok();
        (await Left.Cli("component", "forget-data", "core/0", "--yes")).Refused(5, "the replicas of ana");
        (await Left.Cli("backup", "restore", "--lost", "--yes")).Ok();
        Assert.Equal(("core-1", "core-0"), (await LookUpAsync("ana.example.com"), await LookUpAsync("ben.example.com")));
        await Until.Holds("ana can write", () => Task.FromResult(!File.Exists($"{FileOf(1, "ana")}.frozen")));
        await UntilHasAsync(1, "ana", "diary first second third fourth fifth");
        await Until.Holds("the restored instance has deleted ana", () =>
            Task.FromResult(Nodes.Running.All(node => !File.Exists(Path.Combine(node.DataDir, "homes/core/0/user-ana"))))
        );
    }

    [Fact]
    [Trait("requirement", "S4")]
    public async Task S4_a_move_swaps_the_replica_and_one_command_promotes_all_replicas_of_an_instance()
    {
        await DeployAsync(count: 2);
        foreach (var user in new[] { "ana", "ben" })
        {
            (await Left.Cli("user", "replicate", user, "--to", "core/1")).Ok();
            (await Left.Cli("user", "move", user, "--to", "core/1")).Ok();
            await File.AppendAllTextAsync(FileOf(1, user), "moved\n");
        }

        await UntilHasAsync(0, "ana", "diary first moved");
        await UntilHasAsync(0, "ben", "diary first moved");
        await UntilCompleteAsync(Left, "ana");
        await UntilCompleteAsync(Left, "ben");
        NodeProcesses.KillAll(NodeOf[1]);
        await Until.Holds(
            "the replicas take over",
            async () => (await NodeOf[0].Cli("user", "move", "--from", "core/1", "--accept-loss", "--machine-off")).ExitCode == 0,
            Timeout
        );
        Assert.Empty(Directory.GetFiles(Path.GetDirectoryName(FileOf(0, "ana"))!, "user-?*.frozen"));
        await UntilHasAsync(0, "ben", "diary first moved");

        await NodeOf[1].StartAsync();
        await Until.Holds(
            "the instance that has returned deletes both users",
            () => Task.FromResult(!File.Exists(FileOf(1, "ana")) && !File.Exists(FileOf(1, "ben"))),
            Timeout
        );
    }

    [Fact]
    [Trait("requirement", "S4")]
    public async Task S4_an_instance_that_is_only_unhealthy_never_serves_a_user_who_was_taken_over()
    {
        await DeployAsync(count: 2);
        (await Left.Cli("user", "replicate", "ana", "--to", "core/1")).Ok();
        await UntilCompleteAsync(Left, "ana");
        var sick = Path.Combine(HomeOf(0), "sick");
        await File.WriteAllTextAsync(sick, "");
        await UntilStateAsync(Left, 0, "starting");
        var processes = NodeProcesses.Components(NodeOf[0], "core/0");
        Assert.NotEmpty(processes);

        (await Left.Cli("user", "move", "ana", "--accept-loss")).Ok();
        Assert.DoesNotContain(processes, NodeProcesses.IsAlive);
        Assert.False(File.Exists($"{FileOf(1, "ana")}.frozen"));

        File.Delete(sick);
        await UntilStateAsync(Left, 0, "healthy");
        Assert.Equal((false, true), (File.Exists(FileOf(0, "ana")), File.Exists(FileOf(0, "ben"))));
    }

    /// <summary>Asks for the instance of a host name, as the proxy does.</summary>
    private async Task<string> LookUpAsync(string host)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint($"{Left.Socket}.users"));
        await socket.SendAsync(Encoding.ASCII.GetBytes($"GET /{host} HTTP/1.0\r\n\r\n"));
        using var reader = new StreamReader(new NetworkStream(socket));
        return (await reader.ReadToEndAsync()).Split("Home: ")[^1].Trim();
    }
}
