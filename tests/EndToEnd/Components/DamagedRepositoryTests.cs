using System.Security.Cryptography;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A damaged backup repository raises an alert, and the next backup stores the missing data again.</summary>
public sealed class DamagedRepositoryTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Db = """
        component: db
        command: [sleep, '100000']
        update: { healthy_for: 0s }
        """;

    private string _key = "";

    [LabFact("restic")]
    public async Task A_lost_file_fails_the_backup_that_relies_on_it_and_the_next_backup_is_complete()
    {
        File.Delete(await BackUpAsync());

        (await Nodes[0].Cli("backup", "create", "db")).Refused(1, "are damaged");
        await Until.Holds("an alert is raised", HasAlertAsync);

        (await Nodes[0].Cli("backup", "create", "db")).Ok();
        (await Nodes[0].Cli("backup", "verify", "db")).Ok();
        await Until.Holds("the alert ends", async () => !await HasAlertAsync());
    }

    [LabFact("restic")]
    public async Task Changed_bytes_are_stored_again_and_raise_the_alert_until_a_backup_of_the_instance_is_verified()
    {
        var pack = await BackUpAsync();
        var content = await File.ReadAllBytesAsync(pack);
        File.Delete(pack);
        content[content.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(pack, content);

        (await Nodes[0].Cli("backup", "verify", "db")).Refused(1, "are damaged");
        await Until.Holds("an alert is raised", HasAlertAsync);

        (await Nodes[0].Cli("backup", "create", "db")).Ok();
        Assert.True(await HasAlertAsync());
        var kept = Directory.GetFiles(Nodes[0].PathOf("backups/damaged"), "*", SearchOption.AllDirectories);
        Assert.Equal(content, await File.ReadAllBytesAsync(Assert.Single(kept)));
        (await Nodes[0].Cli("backup", "verify", "db")).Ok();
        await Until.Holds("the alert ends", async () => !await HasAlertAsync());
    }

    [LabFact("restic")]
    public async Task An_append_only_repository_is_checked_by_the_cluster_and_repaired_on_its_server()
    {
        var pack = await BackUpAsync();
        (await Nodes[0].Cli("backup", "setup", "--append-only")).Ok();
        File.Delete(pack);

        (await Nodes[0].Cli("backup", "create", "db")).Refused(1, "are damaged");
        await Until.Holds("an alert is raised", HasAlertAsync);

        string[] prune = ["backup", "prune", "--place", Nodes[0].PathOf("backups"), "--key-file", "-", "--yes"];
        (await Nodes[0].CliWithInput(_key, prune)).Refused(1, "are damaged");
        (await Nodes[0].Cli("backup", "create", "db")).Ok();
        (await Nodes[0].Cli("backup", "verify", "db")).Ok();
        await Until.Holds("the alert ends", async () => !await HasAlertAsync());
    }

    [LabFact("restic")]
    public async Task A_repository_in_the_data_of_a_project_is_refused_and_no_restore_replaces_one_that_got_there()
    {
        await BackUpAsync();
        var (node, inside) = (Nodes[0], $"{Nodes[0].DataDir}/homes/db/0/backups");
        File.CreateSymbolicLink(node.PathOf("share"), $"{node.DataDir}/homes/db/0");
        foreach (var location in new[] { inside, $"n1:{inside}", $"local:{inside}", node.PathOf("share/backups") })
        {
            (await node.Cli("backup", "setup", location)).Refused(1, "homes/db/0");
        }

        Directory.Move(node.PathOf("backups"), inside);
        File.CreateSymbolicLink(node.PathOf("backups"), inside);
        (await node.Cli("backup", "restore", "db", "--yes")).Refused(1, "outside");
        (await node.Cli("backup", "create", "db")).Refused(1, "outside");
        Assert.True(File.Exists($"{inside}/config"));
    }

    /// <returns>The file of the repository that has the instance's data.</returns>
    private async Task<string> BackUpAsync()
    {
        await Nodes.FormAsync([new Habitat()]);
        var node = Nodes[0];
        (await node.CliWithInput(Db, "component", "apply", "-", "--yes")).Ok();
        await File.WriteAllBytesAsync($"{node.DataDir}/homes/db/0/photo", RandomNumberGenerator.GetBytes(3 << 20));
        var setup = (await node.CliJson("backup", "setup", node.PathOf("backups"), "--schedule", "0 3 1 1 *")).Ok();
        _key = setup.Json.GetProperty("key").GetString()!;
        (await node.Cli("backup", "create")).Ok();
        return Directory
            .GetFiles(node.PathOf("backups/data"), "*", SearchOption.AllDirectories)
            .MaxBy(file => new FileInfo(file).Length)!;
    }

    private async Task<bool> HasAlertAsync() => (await Nodes[0].StatusAsync()).Needs.Any(need => need.Code == "backup_damaged");
}
