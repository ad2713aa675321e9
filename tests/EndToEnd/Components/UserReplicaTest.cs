using System.Text.Json;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// A component on three nodes that keeps a file of lines for each user. Its cursor is the number of lines, and an instance is
/// not healthy while its data folder has the file 'sick'.
/// </summary>
public abstract class UserReplicaTest(ITestOutputHelper output) : ClusterTest(output)
{
    protected static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private const string Hooks = """
        file="$PRYVD_DATA/user-$PRYVD_USER"
        case "$PRYVD_HOOK" in
        export) all=$(cat "$file") || exit; echo "${PRYVD_SINCE:-0} $(echo "$all" | wc -l)"
            echo "$all" | tail -n "+$((${PRYVD_SINCE:-0} + 1))" | grep "^$PRYVD_PART" || true ;;
        import) [ -n "$PRYVD_SINCE" ] || : >"$file"; : >"$file.frozen"; read -r since cursor; cat >>"$file"; echo "$cursor" ;;
        freeze) : >"$file.frozen" ;;
        thaw) rm -f "$file.frozen" ;;
        delete) rm -f "$file" "$file.frozen" ;;
        user_parts) echo diary ;;
        esac
        """;

    /// <summary>The node of each instance when it was deployed.</summary>
    protected List<Node> NodeOf { get; } = [];

    /// <summary>Deploys the component, with ana and ben in core/0.</summary>
    protected async Task DeployAsync(int count)
    {
        await Nodes.FormThreeAsync();
        var (script, file) = (Nodes[0].PathOf("hooks.sh"), Nodes[0].PathOf("core.yaml"));
        await File.WriteAllTextAsync(script, Hooks);
        var hooks = "export import freeze thaw delete user_parts".Split(' ').Select(hook => $"{hook}: [sh, {script}]");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: core
            count: {{count}}
            command: [sleep, "1000"]
            ports: { http: auto }
            checks: [{ command: [sh, -c, 'test ! -e "$PRYVD_DATA/sick"'], every: 1s, timeout: 10s, startup: 10m }]
            routes: { "{user}.example.com": http, "{user}.read.example.com": { port: http, role: follower } }
            hooks: { {{string.Join(", ", hooks)}} }
            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        foreach (var instance in await InstancesAsync(Nodes[0]))
        {
            NodeOf.Add(Nodes.Nodes.Single(node => node.Name == instance.GetProperty("node").GetString()));
        }

        await AddAsync("ana", 0);
        await AddAsync("ben", 0);
    }

    protected async Task AddAsync(string user, int ordinal)
    {
        (await NodeOf[ordinal].Cli("user", "add", user, "--to", $"core/{ordinal}")).Ok();
        await File.WriteAllTextAsync(FileOf(ordinal, user), "diary\nfirst\n");
    }

    protected static async Task<List<JsonElement>> InstancesAsync(Node asked) =>
        [
            .. (await asked.CliJson("component", "show", "core"))
                .Ok()
                .Json.GetProperty("component")
                .GetProperty("instances")
                .EnumerateArray(),
        ];

    protected static Task<TimeSpan> UntilStateAsync(Node asked, int ordinal, string state) =>
        Until.Holds(
            $"core/{ordinal} is {state}",
            async () => (await InstancesAsync(asked))[ordinal].GetProperty("state").GetString() == state,
            Timeout
        );

    /// <summary>Waits for the backup that the cluster makes by itself after a restore, if that is under way.</summary>
    protected static Task<TimeSpan> BackUpAsync(Node asked, string instance) =>
        Until.Holds(
            $"{instance} is backed up",
            async () => (await asked.Cli("backup", "create", instance)).ExitCode == 0,
            Timeout
        );

    protected string HomeOf(int ordinal) => Path.Combine(NodeOf[ordinal].DataDir, $"homes/core/{ordinal}");

    protected string FileOf(int ordinal, string user) => Path.Combine(HomeOf(ordinal), $"user-{user}");

    protected Task<TimeSpan> UntilHasAsync(int ordinal, string user, string lines) =>
        Until.Holds(
            $"{user} has '{lines}' in core/{ordinal}",
            async () =>
                File.Exists(FileOf(ordinal, user))
                && string.Join(' ', await File.ReadAllLinesAsync(FileOf(ordinal, user))) == lines,
            Timeout
        );

    protected static Task<TimeSpan> UntilCompleteAsync(Node asked, string user) =>
        Until.Holds(
            $"the replicas of {user} have an age",
            async () =>
                (await asked.CliJson("user", "show", user))
                    .Ok()
                    .Json.GetProperty("homes")[0]
                    .GetProperty("replicas")
                    .EnumerateArray()
                    .Select(replica => replica.GetProperty("data_time").ValueKind)
                    .DefaultIfEmpty(JsonValueKind.Null)
                    .All(kind => kind != JsonValueKind.Null),
            Timeout
        );
}
