using System.Text.Json;
using System.Text.RegularExpressions;
using EndToEnd.Harness;
using Pryvd.Tests.Backup;
using Pryvd.Tests.House;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>S5, S6: backups of real daemons with restic, and recovery of a whole installation from the backups.</summary>
public sealed partial class BackupTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    /// <summary>
    /// A component that fails to start if its data contains the file <c>bad</c>, and logs each run of its hooks.
    /// </summary>
    private const string StatefulYaml = """
        component: keeper
        count: 2
        command: [/bin/sh, -c, 'cd "$PRYVD_DATA"; [ ! -e bad ] || exit 1; echo started >>log; exec sleep 100000']
        hooks:
          freeze: { command: [/bin/sh, -c, 'echo frozen$PRYVD_USER >>log; [ ! -e hang ] || exec sleep 1000'], timeout: 2s }
          thaw: [/bin/sh, -c, 'echo thawed$PRYVD_USER >>log']
          export: [/bin/sh, -c, 'cat "user-$PRYVD_USER"']
          import: [/bin/sh, -c, 'cat >"user-$PRYVD_USER"; while [ -e hold ]; do : >replacing; sleep 0.1; done']
          delete: [/bin/sh, -c, 'rm -f "user-$PRYVD_USER"']
          check_restore: [/bin/sh, -c, 'grep -q started log && [ ! -e refuse ]']
        """;

    [ResticFact]
    [Trait("requirement", "S5")]
    [Trait("requirement", "S6")]
    public async Task S5_S6_instances_and_the_whole_installation_are_restored_from_backups_despite_crashes()
    {
        var (n1, n2) = (await Nodes.StartAsync(), await Nodes.StartAsync());
        (await n2.JoinAsync(n1, await Nodes.InitAsync())).Ok();
        await File.WriteAllTextAsync(n1.PathOf("keeper.yaml"), StatefulYaml);
        (await n1.Cli("component", "apply", n1.PathOf("keeper.yaml"), "--yes")).Ok();
        var homes = Nodes.Nodes.ToDictionary(
            node => node,
            node => Directory.GetDirectories(Path.Combine(node.DataDir, "homes", "keeper")).Single()
        );
        var (name, home) = ($"keeper/{Path.GetFileName(homes[n2])}", homes[n2]);

        var repository = n1.PathOf("backups");
        (await n1.Cli("backup", "create")).Refused(5, "no backup repository");

        // A restic user may have these variables in the shell. They must not affect the cluster's backups.
        await File.WriteAllTextAsync(n1.PathOf("own-key"), "my own");
        var own = new Dictionary<string, string>
        {
            ["RESTIC_PASSWORD_FILE"] = n1.PathOf("own-key"),
            ["RESTIC_REPOSITORY_FILE"] = n1.PathOf("own-place"),
            ["RESTIC_CACERT"] = "/nowhere",
        };
        var key = (
            await PryvdProgram.RunAsync(
                ["backup", "setup", repository, "--keep", "last=9", "--socket", n1.Socket, "-o", "json"],
                environment: own
            )
        )
            .Ok()
            .Json.GetProperty("key")
            .GetString()!;
        await File.WriteAllTextAsync(n1.PathOf("key"), key);
        Assert.DoesNotContain(key, string.Join('\n', n1.Log.Read()), StringComparison.Ordinal);

        await KillDaemonDuringBackupAsync(n1, n2, name, home);

        // A user without a home is placed on the instance with fewer users. This keeps the two parallel checks on separate
        // instances.
        var other = $"keeper/{Path.GetFileName(homes[n1])}";
        (await n1.Cli("user", "add", "ben", "--to", other)).Ok();
        await Task.WhenAll(RestoresOnlyValidBackupsAsync(n1, other, homes[n1]), RestoreUserAsync(n1, n2, name, home));
        await RemovedUsersStayRemovedAsync(n1, other, homes[n1]);
        (await n1.Cli("var", "set", "smtp.host=mail.example")).Ok();
        (await n1.Cli("backup", "create")).Ok();
        await RecoverFromTotalLossAsync(repository);
        foreach (var (node, folder) in homes)
        {
            Assert.Contains("started", await File.ReadAllTextAsync(Path.Combine(folder, "log")), StringComparison.Ordinal);
            Assert.Equal("mail.example", (await node.Cli("var", "get", "smtp.host")).Ok().Out.Trim());
        }
    }

    /// <summary>Without this check, the problem would only show when the first backup fails.</summary>
    [ResticFact(mounts: true)]
    [Trait("requirement", "S5")]
    public async Task S5_a_backup_folder_that_another_node_cannot_open_is_rejected_with_the_reason()
    {
        var n1 = Nodes.Add(
            habitat: new Habitat
            {
                CommandPrefix =
                [
                    "unshare",
                    "--mount",
                    "sh",
                    "-c",
                    "for d in /usr/lib/openssh /usr/libexec/openssh /usr/lib/ssh; do [ ! -d $d ] || mount -t tmpfs none $d; done; exec \"$@\"",
                    "-",
                ],
            }
        );
        await n1.StartAsync();
        var n2 = await Nodes.StartAsync();
        (await n2.JoinAsync(n1, await Nodes.InitAsync())).Ok();

        var folder = Directory.CreateDirectory(n1.PathOf("backups")).FullName;
        var refused = (await n1.Cli("backup", "setup", $"n1:{folder}")).Refused(1, "Instances on n2 cannot be backed up");
        Assert.Contains("sftp-server", refused.Error, StringComparison.Ordinal);
        Assert.Contains("is missing on node n1", refused.Error, StringComparison.Ordinal);
    }

    /// <summary>
    /// Kills the daemon while writes are frozen. Writes must resume without the daemon, and the backup must complete.
    /// </summary>
    private async Task KillDaemonDuringBackupAsync(Node apiNode, Node node, string instance, string home)
    {
        await File.WriteAllBytesAsync(Path.Combine(home, "large"), new byte[64 << 20]);
        await File.WriteAllTextAsync(Path.Combine(home, "hang"), "");
        (await apiNode.Cli("backup", "create", instance, "--detach")).Ok();
        await Until.Holds("writes are held", async () => (await LinesAsync(home))[^1] == "frozen", Timeout);
        node.Kill();
        File.Delete(Path.Combine(home, "hang"));
        await Until.Holds("writes go on without the daemon", async () => (await LinesAsync(home))[^1] == "thawed", Timeout);
        await node.StartAsync();
        await WaitForJobAsync(apiNode);
        Assert.Equal("thawed", (await LinesAsync(home))[^1]);
        Assert.Equal(
            instance,
            Assert
                .Single((await apiNode.CliJson("backup", "list", instance)).Ok().Json.GetProperty("backups").EnumerateArray())
                .GetProperty("subject")
                .GetString()
        );
    }

    private static async Task RestoresOnlyValidBackupsAsync(Node apiNode, string instance, string home)
    {
        (await apiNode.Cli("backup", "create", instance)).Ok();
        await File.WriteAllTextAsync(Path.Combine(home, "later"), "written after the backup");
        (await apiNode.Cli("backup", "restore", instance)).Refused(2, "--yes");
        (await apiNode.Cli("backup", "restore", instance, "--yes")).Ok();
        Assert.False(File.Exists(Path.Combine(home, "later")));

        await Until.Holds(
            "the restored data is saved",
            async () =>
                (await apiNode.CliJson("backup", "list", instance)).Ok().Json.GetProperty("backups").GetArrayLength() == 2,
            Timeout
        );

        // The backup was taken between the freeze and thaw hooks. Both the node and the job run thaw, and a hook may run more than once.
        Assert.Equal(["frozen", "started", "thawed"], (await LinesAsync(home)).SkipWhile(line => line != "frozen").Distinct());

        // A hook that hangs does not block writes or anything else.
        await File.WriteAllTextAsync(Path.Combine(home, "hang"), "");
        (await apiNode.Cli("backup", "create", instance)).Refused(1, "did not finish within 2 s");
        Assert.Equal("thawed", (await LinesAsync(home))[^1]);
        File.Delete(Path.Combine(home, "hang"));

        // The check_restore hook rejects this backup, so the instance is never stopped.
        await File.WriteAllTextAsync(Path.Combine(home, "refuse"), "");
        (await apiNode.Cli("backup", "create", instance)).Ok();
        File.Delete(Path.Combine(home, "refuse"));
        var before = await LinesAsync(home);
        (await apiNode.Cli("backup", "verify", instance)).Refused(1, "check_restore");
        (await apiNode.Cli("backup", "restore", instance, "--yes")).Refused(1, "nothing was changed");
        Assert.Equal(before, await LinesAsync(home));
    }

    /// <summary>
    /// Restores a user from a backup, even if the daemon dies while the data is being replaced, and also after the user was
    /// removed from the cluster.
    /// </summary>
    private static async Task RestoreUserAsync(Node apiNode, Node node, string instance, string home)
    {
        var (data, hold) = (Path.Combine(home, "user-ana"), Path.Combine(home, "hold"));
        await File.WriteAllTextAsync(data, "first");
        (await apiNode.Cli("user", "add", "ana", "--to", instance)).Ok();
        (await apiNode.Cli("backup", "create", "--user", "ana")).Ok();
        Assert.Contains(
            "of ana is complete",
            (await apiNode.Cli("backup", "verify", "--user", "Ana")).Ok().ToString(),
            StringComparison.Ordinal
        );
        await File.WriteAllTextAsync(data, "second");
        (await apiNode.Cli("backup", "restore", "--user", "ana")).Refused(2, "--yes");
        await File.WriteAllTextAsync(hold, "");
        (await apiNode.Cli("backup", "restore", "--user", "ana", "--yes", "--detach")).Ok();
        await Until.Holds(
            "the data is being replaced",
            () => Task.FromResult(File.Exists(Path.Combine(home, "replacing"))),
            Timeout
        );
        node.Kill();
        File.Delete(hold);
        await node.StartAsync();
        await Until.Holds("the user can write", async () => (await LinesAsync(home))[^1] == "thawedana", Timeout);
        Assert.Equal("first", await File.ReadAllTextAsync(data));

        // The newest backup now holds the data from just before the restore.
        await Until.Holds(
            "the user can be removed",
            async () => (await apiNode.Cli("user", "remove", "ana")).ExitCode == 0,
            Timeout
        );
        (await apiNode.Cli("backup", "restore", "--user", "ana")).Ok();
        Assert.Equal(
            instance,
            (await apiNode.CliJson("user", "show", "ana")).Ok().Json.GetProperty("homes")[0].GetProperty("instance").GetString()
        );
        Assert.Equal("second", await File.ReadAllTextAsync(data));

        (await apiNode.Cli("user", "remove", "ana")).Ok();
        File.Delete(data);
        (await apiNode.Cli("backup", "restore", "--user", "ana")).Ok();
        Assert.True(File.Exists(data));
    }

    /// <summary>S9: restoring a backup from before a user's removal does not bring the user's data back.</summary>
    private static async Task RemovedUsersStayRemovedAsync(Node apiNode, string instance, string home)
    {
        var (cleo, dora) = (Path.Combine(home, "user-cleo"), Path.Combine(home, "user-dora"));
        await File.WriteAllTextAsync(cleo, "diary");
        await File.WriteAllTextAsync(dora, "diary");
        (await apiNode.Cli("user", "add", "cleo", "dora", "--to", instance)).Ok();
        (await apiNode.Cli("backup", "create", instance)).Ok();
        File.Delete(cleo);
        (await apiNode.Cli("user", "remove", "cleo")).Ok();

        // A new user with the same name must not get the old data either.
        (await apiNode.Cli("user", "add", "cleo", "--to", instance)).Ok();
        Assert.Contains(
            "it has no data of cleo",
            (await apiNode.Cli("backup", "restore", instance, "--yes")).Ok().ToString(),
            StringComparison.Ordinal
        );
        Assert.Equal((false, true), (File.Exists(cleo), File.Exists(dora)));

        // Erasing a user deletes the user's own backups, and the report lists the other backups that still hold the data.
        (await apiNode.Cli("backup", "create", "--user", "dora")).Ok();
        var report = (await apiNode.Cli("user", "erase", "dora", "--yes", "-o", "json")).Ok().Json;
        Assert.False(File.Exists(dora));
        Assert.Equal(
            [$"the data in {instance} on {apiNode.Name}", "1 backup of dora"],
            report.GetProperty("deleted").EnumerateArray().Select(item => item.GetProperty("what").GetString()!)
        );
        Assert.Contains(report.GetProperty("remains").EnumerateArray(), item =>
            item.GetProperty("what").GetString()!.EndsWith($"of {instance}", StringComparison.Ordinal)
        );
        Assert.Empty(
            (await apiNode.CliJson("backup", "list", "--user", "dora")).Ok().Json.GetProperty("backups").EnumerateArray()
        );
    }

    /// <summary>
    /// Follows docs/reference/recovery.md on machines that have only the backup repository, its key and the recovery key.
    /// </summary>
    private async Task RecoverFromTotalLossAsync(string repository)
    {
        var (n1, n2) = (Nodes[0], Nodes[1]);
        File.Copy(Path.Combine(n1.DataDir, "recovery.key"), n1.PathOf("recovery.key"));
        foreach (var node in Nodes.Nodes)
        {
            node.Kill();
            (await node.Cli("guard", "--data-dir", node.DataDir, "--end")).Ok();
            node.Wipe(keepIdentity: false);
        }

        var blocks = Chapter()
            .Match(await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs/reference/recovery.md")))
            .Groups["block"]
            .Captures;
        Assert.Equal(2, blocks.Count);
        await RunDocumentedCommandsAsync(n1, repository, blocks[0].Value);
        (await n2.Cli("backup", "list")).Refused(1, "No daemon");
        await n2.StartAsync();
        (await n2.JoinAsync(n1, await TestCluster.TokenAsync(n1))).Ok();
        await Until.Holds(
            "both say that their data is lost",
            async () =>
                (await n1.CliJson("component", "show", "keeper"))
                    .Ok()
                    .Json.GetProperty("component")
                    .GetProperty("instances")
                    .EnumerateArray()
                    .All(item => item.GetProperty("state").GetString() == "data_lost"),
            Timeout
        );
        await RunDocumentedCommandsAsync(n1, repository, blocks[1].Value);
    }

    /// <summary>Runs commands from the manual on a node, with the node's own directories and address substituted.</summary>
    private static async Task RunDocumentedCommandsAsync(Node node, string repository, string lines)
    {
        foreach (var line in lines.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line == "systemctl start pryvd")
            {
                await node.StartAsync();
                await Until.Holds("it leads", async () => await node.TryStatusAsync() is { Quorum: true }, Timeout);
                continue;
            }

            var arguments = line.Replace("/mnt/backups", repository, StringComparison.Ordinal)
                .Replace("/var/lib/pryvd", node.DataDir, StringComparison.Ordinal)
                .Replace("n1:7411", node.Listen.ToString(), StringComparison.Ordinal)
                .Split(' ')
                .Select(word =>
                    word is "key" or "recovery.key" || word.StartsWith("restored", StringComparison.Ordinal)
                        ? node.PathOf(word)
                        : word
                )
                .ToArray();
            if (arguments[0] == "pryvd")
            {
                (await node.Cli(arguments[1..])).Ok();
            }
            else
            {
                Assert.Equal("mv", arguments[0]);
                Directory.Move(arguments[1], Path.Combine(arguments[2], Path.GetFileName(arguments[1])));
            }
        }
    }

    private static async Task<string[]> LinesAsync(string home) => await File.ReadAllLinesAsync(Path.Combine(home, "log"));

    private static async Task WaitForJobAsync(Node apiNode)
    {
        var job = default(JsonElement);
        await Until.Holds(
            "the job ends",
            async () =>
            {
                job = (await apiNode.CliJson("job", "list")).Ok().Json.GetProperty("jobs")[0];
                return job.GetProperty("state").GetString() != "running";
            },
            Timeout
        );
        Assert.True(job.GetProperty("state").GetString() == "done", job.ToString());
    }

    [GeneratedRegex(
        @"^## Restore a whole installation.*?(^```bash n1\n(?<block>.*?)^```.*?)+(?=^## |\z)",
        RegexOptions.Multiline | RegexOptions.Singleline
    )]
    private static partial Regex Chapter();
}
