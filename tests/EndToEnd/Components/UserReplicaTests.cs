using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S4: the replicas of users, whose data is a file of lines. The cursor is the number of lines.</summary>
public sealed class UserReplicaTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Hooks = """
        file="$PRYVD_DATA/user-$PRYVD_USER"
        case "$PRYVD_HOOK" in
        export) echo "${PRYVD_SINCE:-0} $(wc -l <"$file")"; tail -n "+$((${PRYVD_SINCE:-0} + 1))" "$file" | grep "^$PRYVD_PART" || true ;;
        import) [ -n "$PRYVD_SINCE" ] || : >"$file"; : >"$file.frozen"; read -r since cursor; cat >>"$file"; echo "$cursor" ;;
        freeze) : >"$file.frozen" ;;
        thaw) rm -f "$file.frozen" ;;
        delete) rm -f "$file" "$file.frozen" ;;
        user_parts) echo diary ;;
        esac
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private readonly List<Node> _nodeOf = [];

    private Node Left => _nodeOf[1];

    [LabFact("restic")]
    [Trait("requirement", "S4")]
    public async Task S4_a_replica_follows_a_restore_is_read_by_name_and_takes_over_when_it_is_newer_than_the_backup()
    {
        await DeployAsync();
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
        await Until.Holds("the replica has an age", async () => await DataTimeAsync("ana") != JsonValueKind.Null);

        // The replica's daemon must still know its age after a restart.
        NodeProcesses.KillAll(_nodeOf[0]);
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

        (await Left.Cli("node", "decommission", _nodeOf[0].Name, "--yes", "--accept-loss")).Ok();
        (await Left.Cli("component", "forget-data", "core/0", "--yes")).Refused(5, "the replicas of ana");
        (await Left.Cli("backup", "restore", "--lost", "--yes")).Ok();
        Assert.Equal(("core-1", "core-0"), (await LookUpAsync("ana.example.com"), await LookUpAsync("ben.example.com")));
        await Until.Holds("ana can write", () => Task.FromResult(!File.Exists($"{FileOf(1, "ana")}.frozen")));
        await UntilHasAsync(1, "ana", "diary first second third");
        await Until.Holds("the restored instance has deleted ana", () =>
            Task.FromResult(Nodes.Running.All(node => !File.Exists(Path.Combine(node.DataDir, "homes/core/0/user-ana"))))
        );
    }

    [Fact]
    [Trait("requirement", "S4")]
    public async Task S4_a_move_swaps_the_replica_and_one_command_promotes_all_replicas_of_an_instance()
    {
        await DeployAsync();
        foreach (var user in new[] { "ana", "ben" })
        {
            (await Left.Cli("user", "replicate", user, "--to", "core/1")).Ok();
            (await Left.Cli("user", "move", user, "--to", "core/1")).Ok();
            await File.AppendAllTextAsync(FileOf(1, user), "moved\n");
        }

        await UntilHasAsync(0, "ana", "diary first moved");
        await UntilHasAsync(0, "ben", "diary first moved");
        await Until.Holds("both replicas have an age", async () =>
            await DataTimeAsync("ana") != JsonValueKind.Null && await DataTimeAsync("ben") != JsonValueKind.Null
        );
        NodeProcesses.KillAll(_nodeOf[1]);
        await Until.Holds(
            "the replicas take over",
            async () => (await _nodeOf[0].Cli("user", "move", "--from", "core/1", "--accept-loss")).ExitCode == 0,
            Timeout
        );
        Assert.Empty(Directory.GetFiles(Path.GetDirectoryName(FileOf(0, "ana"))!, "user-?*.frozen"));
        await UntilHasAsync(0, "ben", "diary first moved");

        await _nodeOf[1].StartAsync();
        await Until.Holds(
            "the instance that has returned deletes both users",
            () => Task.FromResult(!File.Exists(FileOf(1, "ana")) && !File.Exists(FileOf(1, "ben"))),
            Timeout
        );
    }

    private async Task DeployAsync()
    {
        await Nodes.FormThreeAsync();
        var (script, file) = (Nodes[0].PathOf("hooks.sh"), Nodes[0].PathOf("core.yaml"));
        await File.WriteAllTextAsync(script, Hooks);
        var hooks = "export import freeze thaw delete user_parts".Split(' ').Select(hook => $"{hook}: [sh, {script}]");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: core
            count: 2
            command: [sleep, "1000"]
            ports: { http: auto }
            checks: [{ command: ["true"] }]
            routes: { "{user}.example.com": http, "{user}.read.example.com": { port: http, role: follower } }
            hooks: { {{string.Join(", ", hooks)}} }
            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        var shown = (await Nodes[0].CliJson("component", "show", "core")).Ok().Json.GetProperty("component");
        foreach (var instance in shown.GetProperty("instances").EnumerateArray())
        {
            _nodeOf.Add(Nodes.Nodes.Single(node => node.Name == instance.GetProperty("node").GetString()));
        }

        foreach (var user in new[] { "ana", "ben" })
        {
            (await Left.Cli("user", "add", user, "--to", "core/0")).Ok();
            await File.WriteAllTextAsync(FileOf(0, user), "diary\nfirst\n");
        }
    }

    private string FileOf(int ordinal, string user) =>
        Path.Combine(_nodeOf[ordinal].DataDir, $"homes/core/{ordinal}/user-{user}");

    private Task<TimeSpan> UntilHasAsync(int ordinal, string user, string lines) =>
        Until.Holds(
            $"{user} has '{lines}' in core/{ordinal}",
            async () =>
                File.Exists(FileOf(ordinal, user))
                && string.Join(' ', await File.ReadAllLinesAsync(FileOf(ordinal, user))) == lines,
            Timeout
        );

    private async Task<JsonValueKind> DataTimeAsync(string user) =>
        (await Left.CliJson("user", "show", user))
            .Ok()
            .Json.GetProperty("homes")[0]
            .GetProperty("replicas")[0]
            .GetProperty("data_time")
            .ValueKind;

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
