using EndToEnd.Faults.Lab;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>No restore takes the data of a user who has moved, unless the operator says so.</summary>
public sealed class MovedUserRestoreTests(ITestOutputHelper output) : ClusterTest(output)
{
    internal const string Core = """
        component: core
        count: 2
        command: [sleep, '100000']
        update: { healthy_for: 0s }
        hooks:
          freeze: ['true']
          thaw: ['true']
          export: [sh, -c, 'cat "$PRYVD_DATA/$PRYVD_USER"']
          import: [sh, -c, 'cat >"$PRYVD_DATA/$PRYVD_USER"']
          verify: [sh, -c, 'cksum <"$PRYVD_DATA/$PRYVD_USER"']
          delete: [sh, -c, 'rm -f "$PRYVD_DATA/$PRYVD_USER"']
        """;

    [LabFact("restic")]
    public async Task A_restore_names_the_moved_user_and_needs_a_flag()
    {
        await Nodes.FormOneAsync();
        var (node, moved) = (Nodes[0], $"{Nodes[0].DataDir}/homes/core/1/ana");
        (await node.CliWithInput(Core, "component", "apply", "-", "--yes")).Ok();
        (await node.Cli("user", "add", "ana", "--to", "core/0")).Ok();
        (await node.Cli("user", "add", "ben", "--to", "core/1")).Ok();
        await File.WriteAllTextAsync($"{node.DataDir}/homes/core/0/ana", "diary");
        (await node.Cli("backup", "setup", node.PathOf("backups"), "--schedule", "0 3 1 1 *")).Ok();
        (await node.Cli("backup", "create", "core")).Ok();
        (await node.Cli("user", "move", "ana", "--to", "core/1")).Ok();

        (await node.Cli("backup", "restore", "core", "--yes")).Refused(5, "in it: ana.", "--without-moved-users");
        (await node.Cli("component", "restore", "core/1", "--at", $"{DateTime.UtcNow:s}Z", "--yes")).Refused(5, "in it: ana.");
        Assert.True(File.Exists(moved));

        (await node.Cli("backup", "restore", "core/1", "--yes", "--without-moved-users")).Ok();
        Assert.False(File.Exists(moved));
    }
}
