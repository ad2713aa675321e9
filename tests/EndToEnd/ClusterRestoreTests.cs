using EndToEnd.Components;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Tests.Backup;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd;

/// <summary>S6: the API restores a lost cluster on new nodes. tests/machines/test_restore.py covers the command.</summary>
public sealed class ClusterRestoreTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const string LogsStarts = """command: [sh, -c, 'echo started >>"$PRYVD_DATA/log"; exec sleep infinity']""";

    [ResticFact]
    public async Task Replicas_and_instances_on_each_node_return_with_their_data_once_no_old_node_answers()
    {
        var request = await CreateBackedUpClusterAsync();
        var (first, second) = (await Nodes.StartAsync("a"), await Nodes.StartAsync("b"));
        NodeProcesses.KillAllAndWait(Nodes[0]);
        var refusal = await Assert.ThrowsAsync<RpcException>(() => RestoreStateAsync(first, request));
        Assert.Contains("Node n2", refusal.Status.Detail, StringComparison.Ordinal);
        NodeProcesses.KillAllAndWait(Nodes[1]);

        await RestoreStateAsync(first, request);
        first.Kill();
        await first.StartAsync();
        (await second.JoinAsync(first, await TestCluster.TokenAsync(first), TestCluster.JoinTimeout)).Ok();
        await AlertAsync("restore_unfinished", on: second);
        var pending = (await second.Restores.GetRestoreAsync(new GetRestoreRequest())).Instances;
        Assert.Equal(["each/0", "each/1", "store/0"], pending.Select(instance => instance.Instance));
        foreach (var instance in pending)
        {
            (
                await second.Cli("backup", "restore", instance.Instance, "--from", instance.Backup, "--yes", "--timeout", "90s")
            ).Ok();
        }

        await second.Restores.FinishRestoreAsync(new FinishRestoreRequest());

        await EndsAsync("restore_unfinished", on: second);
        await WaitAsync("all instances run", () => Task.FromResult(CountStarts(first, second) is [1, 2, 2, 2]));
        Assert.DoesNotContain((await first.StatusAsync()).Needs, alert => alert.Kind == "backup");
        await Nodes.SameDigestAsync();
    }

    [ResticFact]
    public async Task A_deploy_reaches_the_repository_by_itself_and_returns_with_the_data_that_it_wrote()
    {
        await Nodes.FormOneAsync();
        await StartComponentsAsync(Component("notes", LogsStarts));
        var request = await SetUpBackupsAsync();
        await StartComponentsAsync(Component("notes", $"{LogsStarts}\nenvironment: {{ VERSION: '2' }}"));
        await Until.Holds(
            "the state is backed up",
            async () =>
                (await Nodes[0].CliJson("job", "list"))
                    .Ok()
                    .Json.GetProperty("jobs")
                    .EnumerateArray()
                    .Any(job => job.GetProperty("state").GetString() == "done"),
            TimeSpan.FromMinutes(2)
        );
        (await Nodes[0].Cli("backup", "create", "notes", "--timeout", "90s")).Ok();
        var spare = await Nodes.StartAsync("a");
        NodeProcesses.KillAllAndWait(Nodes[0]);

        await RestoreStateAsync(spare, request);

        var restore = await spare.Restores.GetRestoreAsync(new GetRestoreRequest());
        Assert.Equal(2, Assert.Single(restore.Instances).Version);
        Assert.Empty(restore.Outdated);
    }

    [ResticFact]
    public async Task Data_that_a_restore_has_replaced_does_not_return_with_the_cluster()
    {
        await Nodes.FormOneAsync();
        await StartComponentsAsync(Component("notes", LogsStarts));
        var request = await SetUpBackupsAsync();
        (await Nodes[0].Cli("backup", "create", "notes", "--timeout", "90s")).Ok();
        var good = Assert.Single(await BackupIdsAsync("notes"));
        (await Nodes[0].Cli("backup", "create", "--timeout", "90s")).Ok();
        var earlier = await BackupIdsAsync("notes");
        (await Nodes[0].Cli("backup", "restore", "notes/0", "--from", good, "--yes", "--timeout", "90s")).Ok();
        await Until.Holds(
            "the restored data is backed up",
            async () => (await BackupIdsAsync("notes")).Except(earlier).Any(),
            TimeSpan.FromMinutes(2)
        );
        await Until.Holds("the job has ended", async () =>
            !(await Nodes[0].Cli("job", "list")).Ok().Out.Contains("running", StringComparison.Ordinal)
        );
        var afterRestore = Assert.Single((await BackupIdsAsync("notes")).Except(earlier));
        var spare = await Nodes.StartAsync("a");
        NodeProcesses.KillAllAndWait(Nodes[0]);

        await RestoreStateAsync(spare, request);

        var restore = await spare.Restores.GetRestoreAsync(new GetRestoreRequest());
        Assert.StartsWith(afterRestore, Assert.Single(restore.Instances).Backup, StringComparison.Ordinal);
    }

    private async Task<List<string>> BackupIdsAsync(string subject) =>
        [
            .. (await Nodes[0].CliJson("backup", "list", subject))
                .Ok()
                .Json.GetProperty("backups")
                .EnumerateArray()
                .Select(backup => backup.GetProperty("id").GetString()!),
        ];

    /// <summary>Counts the starts that each data folder has seen. The follower's folder is new, so it has seen one.</summary>
    private static List<int> CountStarts(params Node[] nodes) =>
        [
            .. nodes
                .SelectMany(node => Directory.GetFiles(Path.Combine(node.DataDir, "homes"), "log", SearchOption.AllDirectories))
                .Select(file => File.ReadAllLines(file).Length)
                .Order(),
        ];

    [ResticFact]
    public async Task A_user_who_has_moved_since_the_last_backup_of_the_data_is_named_and_needs_a_flag()
    {
        await Nodes.FormOneAsync();
        (await Nodes[0].CliWithInput(Components.MovedUserRestoreTests.Core, "component", "apply", "-", "--yes")).Ok();
        (await Nodes[0].Cli("user", "add", "ana", "--to", "core/0")).Ok();
        await File.WriteAllTextAsync($"{Nodes[0].DataDir}/homes/core/0/ana", "diary");
        var request = await SetUpBackupsAsync();
        (await Nodes[0].Cli("backup", "create")).Ok();
        (await Nodes[0].Cli("user", "move", "ana", "--to", "core/1")).Ok();
        (await Nodes[0].Cli("backup", "create", "cluster")).Ok();
        var fresh = await Nodes.StartAsync("a");
        NodeProcesses.KillAllAndWait(Nodes[0]);

        var refusal = await Assert.ThrowsAsync<RpcException>(() => RestoreStateAsync(fresh, request));

        Assert.Contains("in it: ana.", refusal.Status.Detail, StringComparison.Ordinal);
        request.WithoutMovedUsers = true;
        await RestoreStateAsync(fresh, request);
    }

    private static async Task RestoreStateAsync(Node node, RestoreClusterRequest request)
    {
        using var stream = node.Restores.RestoreCluster(request, deadline: DateTime.UtcNow + TimeSpan.FromMinutes(2));
        Assert.True((await stream.ResponseStream.ReadAllAsync().LastAsync()).Done);
    }

    private async Task<RestoreClusterRequest> CreateBackedUpClusterAsync()
    {
        await Nodes.FormOneAsync();
        await JoinAsync(await Nodes.StartAsync(), "auto");
        await StartComponentsAsync(
            Component("each", $"{LogsStarts}\ncount: each_node"),
            Component("store", $"{LogsStarts}\nreplicas: 2\nhooks: {{ follow: ['true'], promote: ['true'] }}")
        );
        var request = await SetUpBackupsAsync();
        (await Nodes[0].Cli("backup", "create")).Ok();
        return request;
    }

    private async Task<RestoreClusterRequest> SetUpBackupsAsync()
    {
        var repository = Nodes[0].PathOf("backups");
        var key = (await Nodes[0].CliJson("backup", "setup", repository, "--keep", "all"))
            .Ok()
            .Json.GetProperty("key")
            .GetString();
        var status = await Nodes[0].StatusAsync();
        return new RestoreClusterRequest
        {
            Cluster = status.Cluster,
            ClusterId = status.ClusterId,
            RecoveryKey = await File.ReadAllTextAsync(Path.Combine(Nodes[0].DataDir, "recovery.key")),
            Repository = { ["pryvd.backup.to"] = repository, ["pryvd.backup.password"] = key },
        };
    }
}
