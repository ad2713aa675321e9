using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.House;
using Pryvd.Tests.Snapshots;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S8: standbys, backups and moves between nodes with different file systems.</summary>
public sealed class FileSystemTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Python = "/usr/bin/python3";

    private static readonly string Script = Path.Combine(Repository.Root, "tests/EndToEnd/Components/writing_programs.py");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [LabFact("mkfs.btrfs", "mkfs.xfs", "restic")]
    [Trait("requirement", "S8")]
    public async Task S8_a_node_is_put_on_Btrfs_and_its_data_is_intact_in_standbys_backups_and_moves()
    {
        var (disk, xfs) = (Own(new PrivateDisk("ext4", megabytes: 3_000)), Own(new PrivateDisk("xfs")));
        var first = Nodes.Add(habitat: new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter });
        var second = Nodes.Add(habitat: new Habitat { Disk = xfs.Shared, CommandPrefix = xfs.Enter });
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        var token = await Nodes.InitAsync();
        await ApplyAsync(first);

        await PutOnBtrfsAsync(first, disk);

        (await second.JoinAsync(first, token, TestCluster.JoinTimeout)).Ok();
        await RequireStandbysAsync(second);

        // The folder is briefly missing whenever a round replaces it.
        await Until.Holds(
            "a Btrfs snapshot was taken",
            () => Task.FromResult(Directory.Exists($"{first.DataDir}/homes/.snapshots/db:0/previous")),
            Timeout
        );

        (await first.Cli("backup", "setup", first.PathOf("backups"))).Ok();
        var saved = Acknowledged(HomeOn(first));
        (await first.Cli("backup", "create", "db/0", "--timeout", "50s")).Ok();
        (await first.Cli("backup", "restore", "db/0", "--yes", "--timeout", "50s")).Ok();
        Assert.True(await RequireStandbysAsync(second) >= saved);
        Assert.Equal("256", Shell.Run("stat", "-c", "%i", HomeOn(first)).Trim());

        var beforeMove = Acknowledged(HomeOn(first));
        (await first.Cli("component", "move", "db/0", "--timeout", "50s")).Ok();
        Assert.True(await RequireStandbysAsync(first) >= beforeMove);
        await Until.Holds(
            "the snapshots of the previous home are deleted",
            () => Task.FromResult(Directory.GetFileSystemEntries($"{first.DataDir}/homes/.snapshots").Length == 0),
            Timeout
        );
    }

    [LabFact("mkfs.btrfs")]
    [Trait("requirement", "S8")]
    public async Task S8_data_leaves_the_image_of_an_earlier_release_at_a_reboot_if_the_disk_has_room()
    {
        var disk = Own(new PrivateDisk("ext4", megabytes: 6_000));
        var node = Nodes.Add(habitat: new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter });
        await node.StartAsync();
        await Nodes.InitAsync();
        await ApplyAsync(node);
        var (home, files) = (HomeOn(node), $"{node.DataDir}/homes/.storage/db");

        // A disk without room for a copy leaves the data in the image, and so does an instance that is running.
        await RebootAsync(
            $"mkdir -p {files} plain; fallocate -l 1G {files}/image; mkfs.btrfs -q --nodiscard {files}/image; "
                + $"mount -o loop {files}/image plain; cp -a db/. plain; umount plain; rm -r plain db/*; fallocate -l 4300M ../ballast"
        );
        await Until.Holds(
            "the image is reported",
            async () => (await node.CliJson("status")).Out.Contains("snapshot_storage_failed", StringComparison.Ordinal),
            Timeout
        );
        Assert.Contains("has no room for a copy", (await node.Cli("status")).Out, StringComparison.Ordinal);
        File.Delete($"{node.DataDir}/ballast");
        await node.TerminateAsync();
        await node.StartAsync();
        await Until.Holds(
            "the instance keeps the image",
            () => Task.FromResult(node.Log.Contains("cannot grow. It moves out")),
            Timeout
        );
        Assert.True(File.Exists($"{files}/image"));

        await RebootAsync("true");

        Assert.False(Directory.Exists(files));

        async Task RebootAsync(string script)
        {
            await node.TerminateAsync();
            NodeProcesses.KillAllAndWait(node);
            var written = Written();
            OnDisk(script);
            await node.StartAsync();
            await Until.Holds("it writes again", () => Task.FromResult(Written() > written), Timeout);
        }

        long Written() => Acknowledged(home);

        void OnDisk(string script) =>
            Shell.Run(disk.Enter[0], [disk.Enter[1], "sh", "-ec", $"cd {node.DataDir}/homes; {script}"]);
    }

    [LabFact("mkfs.btrfs", "losetup")]
    [Trait("requirement", "S8")]
    public async Task S8_homes_are_moved_to_an_empty_disk_but_never_to_one_with_a_file_system()
    {
        var disk = Own(new PrivateDisk("ext4"));
        var node = Nodes.Add(habitat: new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter });
        await node.StartAsync();
        await Nodes.InitAsync();
        await ApplyAsync(node);
        await node.TerminateAsync();
        NodeProcesses.KillAllAndWait(node);
        var (written, image) = (Acknowledged(HomeOn(node)), node.PathOf("spare-disk"));
        Shell.Run("truncate", "-s", "1G", image);
        var device = Shell.Run("losetup", "--find", "--show", image).Trim();
        try
        {
            Shell.Run("mkfs.ext4", "-q", device);
            (await UseBtrfsAsync(node, disk, "--device", device)).Refused(1, "already has a file system", "wipefs");
            Shell.Run("e2fsck", "-fn", device);

            Shell.Run("wipefs", "--all", device);
            var byId = File.CreateSymbolicLink(node.PathOf("disk-by-id"), device).FullName;
            (await UseBtrfsAsync(node, disk, "--device", byId)).Ok();
        }
        finally
        {
            // A mounted device is detached when its mount namespace ends.
            Shell.Run("losetup", "--detach", device);
        }

        Assert.StartsWith("UUID=", await File.ReadAllTextAsync(node.PathOf("fstab")), StringComparison.Ordinal);
        Assert.Equal((written, "256"), (Acknowledged(HomeOn(node)), Shell.Run("stat", "-c", "%i", HomeOn(node)).Trim()));
        await node.StartAsync();
        await Until.Holds("it writes again", () => Task.FromResult(Acknowledged(HomeOn(node)) > written), Timeout);
    }

    [LabFact("mkfs.btrfs")]
    [Trait("Length", "Long")]
    [Trait("requirement", "S8")]
    public async Task S8_a_full_image_or_a_full_disk_below_it_loses_no_data()
    {
        var disk = Own(new PrivateDisk("ext4", megabytes: 2_500));
        var (first, second) = (Nodes.Add(habitat: new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter }), Nodes.Add());
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        var token = await Nodes.InitAsync();
        await first.TerminateAsync();
        NodeProcesses.KillAllAndWait(first);
        (await UseBtrfsAsync(first, disk, "--size", "1500MiB")).Ok();
        await first.StartAsync();
        await Nodes.LeaderAsync();
        await ApplyAsync(first);
        (await second.JoinAsync(first, token, TestCluster.JoinTimeout)).Ok();
        await RequireStandbysAsync(second);

        // The image is allocated in advance, so the instance can still write, also into blocks that it has never used.
        await FillAsync(disk.Shared);
        var written = Acknowledged(HomeOn(first));
        await File.WriteAllBytesAsync($"{first.DataDir}/homes/probe", RandomNumberGenerator.GetBytes(64 << 20));
        Shell.Run("sync", $"{first.DataDir}/homes/probe");
        await Until.Holds("it still writes", () => Task.FromResult(Acknowledged(HomeOn(first)) > written + 100), Timeout);
        await FreeAsync(disk.Shared);

        // The snapshot of the last round keeps overwritten blocks, so it must give way.
        await FillAsync($"{first.DataDir}/homes");
        await Until.Holds(
            "the snapshot is deleted",
            () => Task.FromResult(!Directory.Exists($"{first.DataDir}/homes/.snapshots/db:0/previous")),
            Timeout
        );
        await FreeAsync($"{first.DataDir}/homes");

        async Task FreeAsync(string folder)
        {
            var before = Acknowledged(HomeOn(first));
            Array.ForEach(Directory.GetFiles(folder, "ballast*"), File.Delete);
            await Until.Holds("it writes again", () => Task.FromResult(Acknowledged(HomeOn(first)) > before + 100), Timeout);
            Assert.True(await RequireStandbysAsync(second) > before);
        }
    }

    /// <summary>Repeats until no space is left, because the node frees some space when it notices the shortage.</summary>
    private static async Task FillAsync(string folder)
    {
        Shell.TryRun("fallocate", "-l", $"{Math.Max(1, FreeBytes(folder) - (64L << 20))}", $"{folder}/ballast");
        await Until.Holds($"{folder} is full", () => Task.FromResult(TryFill()), Timeout);

        bool TryFill()
        {
            Shell.TryRun("dd", "if=/dev/zero", $"of={folder}/ballast2", "bs=64k", "oflag=append", "conv=notrunc,fsync");
            return FreeBytes(folder) <= 32 << 20;
        }
    }

    private static long FreeBytes(string folder) =>
        Shell
            .Run("stat", "-f", "-c", "%a %S", $"{folder}/")
            .Split(' ')
            .Aggregate(1L, (product, factor) => product * long.Parse(factor, CultureInfo.InvariantCulture));

    private static async Task ApplyAsync(Node node)
    {
        var file = node.PathOf("db.yaml");
        await File.WriteAllTextAsync(
            file,
            $"component: db\ncommand: [{Python}, {Script}, write, sqlite-wal, .]\nstandby: 2s\nstop: {{ grace: 100ms }}\n"
        );
        (await node.Cli("var", "set", "pryvd.hold_ms=10000")).Ok();
        (await node.Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        await Until.Holds("it writes", () => Task.FromResult(Acknowledged(HomeOn(node)) > 0), Timeout);
    }

    private static Task<CommandResult> UseBtrfsAsync(Node node, PrivateDisk disk, params string[] more) =>
        PryvdProgram.RunAsync(
            ["node", "use-btrfs", "--data-dir", node.DataDir, "--fstab", node.PathOf("fstab"), "--yes", .. more],
            commandPrefix: disk.Enter
        );

    private static string HomeOn(Node node) => $"{node.DataDir}/homes/db/0";

    private static int Acknowledged(string home) => File.Exists($"{home}/acked") ? File.ReadAllLines($"{home}/acked").Length : 0;

    private static async Task PutOnBtrfsAsync(Node node, PrivateDisk disk)
    {
        var fstab = node.PathOf("fstab");
        Task<CommandResult> RunAsync(params string[] more) => UseBtrfsAsync(node, disk, more);

        (await RunAsync("--size", "1GiB")).Refused(1, "in use by another pryvd");
        await node.TerminateAsync();
        (await RunAsync("--size", "1GiB")).Refused(1, "Processes are still using");
        NodeProcesses.KillAllAndWait(node);
        var written = Acknowledged(HomeOn(node));
        (await RunAsync("--size", "1MiB")).Refused(1, "Use a larger --size");
        (await RunAsync("--device", node.PathOf("db.yaml"))).Refused(1, "not a disk");

        (await RunAsync("--size", "1500MiB")).Ok();

        Assert.Equal(written, Acknowledged(HomeOn(node)));
        Assert.Equal("256", Shell.Run("stat", "-c", "%i", HomeOn(node)).Trim());
        Assert.False(Directory.Exists($"{node.DataDir}/homes.before-btrfs"));

        // As after a reboot. The image keeps all its blocks, so a full disk below it cannot fail a write.
        Shell.Run(disk.Enter[0], [disk.Enter[1], "umount", $"{node.DataDir}/homes"]);
        Shell.Run(disk.Enter[0], [disk.Enter[1], "mount", "--all", "--fstab", fstab]);
        var blocks = long.Parse(Shell.Run("stat", "-c", "%b", $"{node.DataDir}/homes.img"), CultureInfo.InvariantCulture);
        Assert.True(blocks * 512 >= 1_500L << 20, "the image has holes");
        await node.StartAsync();
        await Until.Holds("it writes again", () => Task.FromResult(Acknowledged(HomeOn(node)) > written), Timeout);
    }

    /// <summary>Waits for two new standbys, and opens the last.</summary>
    /// <returns>The number of writes in it.</returns>
    private async Task<int> RequireStandbysAsync(Node node)
    {
        var (folder, copy) = ($"{node.DataDir}/homes/db/0.standby", Nodes[0].PathOf("copy"));
        for (var (round, after) = (0, Now); round < 2; round++)
        {
            await Until.Holds("a round is complete", () => Task.FromResult(ReadComplete(folder)?.MomentMs > after), Timeout);
            after = ReadComplete(folder)!.Value.MomentMs;
        }

        // A tree that is still the complete one after it was copied has not changed meanwhile.
        (string Tree, long MomentMs)? complete;
        do
        {
            complete = ReadComplete(folder);
            Shell.Run("rm", "-rf", copy);
            Shell.TryRun("cp", "-a", $"{folder}/{complete!.Value.Tree}", copy);
        } while (ReadComplete(folder) != complete);

        using var check = Process.Start(
            new ProcessStartInfo(Python, [Script, "check", "sqlite-wal", copy]) { RedirectStandardOutput = true }
        )!;
        var result = await check.StandardOutput.ReadToEndAsync();
        await check.WaitForExitAsync();
        Assert.True(check.ExitCode == 0, $"the standby on {node.Name} is broken: {result}");
        return int.Parse(result, CultureInfo.InvariantCulture);
    }

    private static (string Tree, long MomentMs)? ReadComplete(string folder)
    {
        if (!File.Exists($"{folder}/whole"))
        {
            return null;
        }

        using var state = JsonDocument.Parse(File.ReadAllBytes($"{folder}/whole"));
        return (state.RootElement.GetProperty("Tree").GetString()!, state.RootElement.GetProperty("MomentMs").GetInt64());
    }
}
