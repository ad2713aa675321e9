using System.Diagnostics;
using System.Globalization;
using System.IO.MemoryMappedFiles;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;
using Pryvd.Snapshots;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Snapshots;

/// <summary>S8: snapshots on each kind of file system, and between different kinds.</summary>
[Trait("Length", "Slow")]
[Trait("requirement", "S8")]
public sealed class SnapshotTransferTests
{
    private const int Page = BlockSet.BlockBytes;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>TREE_SEEDS sets the number of seeds for each pair.</summary>
    [DiskTheory]
    [InlineData("ext4", "btrfs")]
    [InlineData("xfs", "xfs")]
    [InlineData("btrfs", "ext4")]
    public async Task The_standby_equals_the_home_at_the_pause_although_connections_break_and_pauses_fail(string from, string to)
    {
        var seeds = int.Parse(Environment.GetEnvironmentVariable("TREE_SEEDS") ?? "1", CultureInfo.InvariantCulture);
        for (var seed = 1; seed <= seeds; seed++)
        {
            await CopyChangingTreeAsync(from, to, seed + from[0]);
        }
    }

    [DiskTheory]
    [InlineData("xfs")]
    [InlineData("btrfs")]
    public async Task A_slow_transfer_releases_its_snapshot_before_the_disk_of_the_home_is_full(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, "ext4") { BytesPerSecond = 1 << 20 };
        await File.WriteAllBytesAsync($"{lab.Home}/table", RandomNumberGenerator.GetBytes(40 << 20));
        var round = lab.RoundAsync();
        await DriverLab.Until("the transfer has begun", () => Directory.Exists(lab.State.References));

        var (ballast, disk) = ($"{lab.Home}/../ballast", new DriveInfo(lab.Home));
        SnapshotLab.Run("fallocate", "-l", $"{disk.AvailableFreeSpace - (disk.TotalSize / 20)}", ballast);

        Assert.Contains("short of space", (await Assert.ThrowsAsync<IOException>(() => round)).Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(lab.State.References));

        // The disk is still short of space, but no longer fills up.
        lab.BytesPerSecond = 0;
        await lab.RoundAsync();
        Assert.Equal("", lab.CompareWith(lab.Home));
    }

    [DiskTheory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    [InlineData("btrfs")]
    public async Task A_round_sends_only_the_changed_blocks_and_loses_none_of_them(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, fileSystem);
        var (random, path) = (new Random(1), $"{lab.Home}/table");
        await File.WriteAllBytesAsync(path, RandomNumberGenerator.GetBytes(12 << 20));
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        using var map = MemoryMappedFile.CreateFromFile(file, null, 0, MemoryMappedFileAccess.ReadWrite, default, true);
        using var view = map.CreateViewAccessor(0, 1 << 20);
        await lab.RoundAsync();

        // These writes come after the last live pass.
        lab.Pause = work =>
        {
            Change();
            work(CancellationToken.None);
            return 1;
        };
        for (var round = 0; round < 8; round++)
        {
            Change();
            File.Move(path, path = round % 3 == 2 ? $"{path}+" : path, overwrite: true);

            await lab.RoundAsync();

            Assert.Equal("", lab.CompareWith(lab.Home));
            Assert.InRange(lab.SentBytes, Page, 2 * 16 * Page);
        }

        // Changes at most 13 blocks.
        void Change()
        {
            for (var count = 0; count < 10; count++)
            {
                RandomAccess.Write(file, RandomNumberGenerator.GetBytes(100), (long)random.Next(1_000) * Page);
            }

            view.Write(17, random.NextInt64());
            Punch(file, (long)random.Next(1_000) * Page);
            RandomAccess.SetLength(file, (10 << 20) + random.Next(1 << 20));
            RandomAccess.Write(file, [1], RandomAccess.GetLength(file));
        }
    }

    [DiskTheory]
    [InlineData("xfs")]
    [InlineData("btrfs")]
    public void Extents_show_which_blocks_were_written_since_a_clone(string fileSystem)
    {
        using var disk = new PrivateDisk(fileSystem);
        File.WriteAllBytes($"{disk.Folder}/table", RandomNumberGenerator.GetBytes(40 << 20));
        using var file = File.OpenHandle($"{disk.Folder}/table", FileMode.Open, FileAccess.ReadWrite);
        var tracker = new ReflinkTracker(Directory.CreateDirectory($"{disk.Folder}/clones").FullName);
        var known = new TreeEntry("table", DiskEntry.FileKind, default) { Length = 40 << 20 };
        Assert.Equal(40 << 20, Changed().Count * Page);

        // More extents than one request returns.
        var written = Enumerable.Range(0, 2_000).Select(number => (number * 2) + 500).ToList();
        written.ForEach(block => RandomAccess.Write(file, [1], (long)block * Page));
        Assert.Equal(written, Changed());
        Assert.Empty(Changed());

        RandomAccess.Write(file, [2], 7 * Page);
        tracker.IsPaused = true;
        Assert.Equal([7], Changed());

        List<int> Changed()
        {
            var blocks = tracker.FindChanged("table", file, DiskFolder.StatHandle(file), known)!;
            return
            [
                .. Enumerable.Range(0, (40 << 20) / Page).Where(block => ((blocks.MaskOf(block / 64) >> (block % 64)) & 1) == 1),
            ];
        }
    }

    [DiskTheory]
    [InlineData("none")]
    [InlineData("zlib")]
    public void Btrfs_snapshots_show_which_blocks_have_changed_even_in_compressed_files(string compression)
    {
        const int blocks = 5_000;
        using var disk = new PrivateDisk("btrfs");
        var home = $"{disk.Folder}/home";
        Subvolumes.CreateFolder(home);
        SnapshotLab.Run([.. disk.Enter, "btrfs", "property", "set", $"{disk.Shared}/../direct/home", "compression", compression]);
        File.WriteAllBytes($"{home}/table", [.. Enumerable.Range(0, blocks * Page).Select(offset => (byte)(offset % 251))]);
        using var file = File.OpenHandle($"{home}/table", FileMode.Open, FileAccess.ReadWrite);
        Assert.True(Subvolumes.TrySnapshot(home, $"{disk.Folder}/0"));

        // More extents than one request returns.
        var written = Enumerable.Range(0, 2_000).Select(number => (number * 2) + 500).ToList();
        written.ForEach(block => RandomAccess.Write(file, [1], (long)block * Page));
        Assert.Equal(written, ChangedInSnapshot(1));
        Assert.Empty(ChangedInSnapshot(2));

        // A hole has no extent, and a reflink moves old blocks to another offset.
        Assert.Equal(0, Libc.Allocate((int)file.DangerousGetHandle(), Libc.PunchHole, 3 * Page, Page));
        ReadOnlySpan<long> range = [file.DangerousGetHandle(), 9 * Page, Page, 7 * Page];
        const uint cloneRange = 0x4020940d;
        Assert.Equal(0, Libc.Ioctl(file, cloneRange, MemoryMarshal.AsBytes(range).ToArray()));
        Assert.Equal([3, 7], ChangedInSnapshot(3));

        // Zeros stay unchanged, also in preallocated space like that of MariaDB's redo log.
        Assert.Equal(0, Libc.Allocate((int)file.DangerousGetHandle(), 0, 3 * Page, Page));
        Assert.Empty(ChangedInSnapshot(4));
        RandomAccess.Write(file, [1], 3 * Page);
        Assert.Equal([3], ChangedInSnapshot(5));

        List<int> ChangedInSnapshot(int number)
        {
            Assert.True(Subvolumes.TrySnapshot(home, $"{disk.Folder}/{number}"));
            using var previous = DiskFolder.Open($"{disk.Folder}/{number - 1}");
            using var table = File.OpenHandle($"{disk.Folder}/{number}/table");
            var known = new TreeEntry("table", DiskEntry.FileKind, default);
            var changed = new SubvolumeTracker(previous).FindChanged("table", table, DiskFolder.StatHandle(table), known)!;
            return [.. Enumerable.Range(0, blocks).Where(block => ((changed.MaskOf(block / 64) >> (block % 64)) & 1) == 1)];
        }
    }

    [DiskTheory]
    [InlineData("xfs")]
    public async Task The_first_copy_clones_a_large_file_before_it_pauses(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, "ext4");
        using var file = File.OpenHandle($"{lab.Home}/table", FileMode.CreateNew, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.SetLength(file, 300 << 20);
        using var stop = new CancellationTokenSource();
        var writer = new Thread(() =>
        {
            while (!stop.IsCancellationRequested)
            {
                RandomAccess.Write(file, RandomNumberGenerator.GetBytes(100), 0);
            }
        });
        lab.Pause = work =>
        {
            stop.Cancel();
            writer.Join();
            Assert.Single(Directory.GetFiles(lab.State.Clones));
            work(CancellationToken.None);
            return 1;
        };

        writer.Start();
        try
        {
            await lab.RoundAsync();
        }
        finally
        {
            await stop.CancelAsync();
            writer.Join();
        }

        Assert.Equal(1, lab.Pauses);
        Assert.Equal("", lab.CompareWith(lab.Home));
    }

    [DiskTheory]
    [InlineData("ext4")]
    public async Task A_home_that_does_not_change_is_neither_paused_nor_copied_again(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, fileSystem);
        await File.WriteAllTextAsync($"{lab.Home}/data", "1");
        await lab.RoundAsync();
        for (var deadline = Deadline.In(Timeout); lab.Pauses > 0; )
        {
            Assert.False(deadline.IsExpired);
            Assert.False((await lab.RoundAsync()).IsNew);
        }

        Assert.InRange(lab.SentBytes, 1, 200);
        Assert.False(Directory.Exists(lab.Standby.TreeOf(lab.Standby.Next)));
    }

    [DiskTheory]
    [InlineData("ext4")]
    public async Task A_standby_that_was_changed_by_hand_is_repaired(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, fileSystem);
        await File.WriteAllTextAsync($"{lab.Home}/data", "right");
        await lab.RoundAsync();
        await File.WriteAllTextAsync($"{lab.CompleteTree}/data", "wrong");
        await File.WriteAllTextAsync($"{lab.CompleteTree}/extra", "");
        SnapshotLab.Run("touch", "-r", $"{lab.Home}/data", $"{lab.CompleteTree}/data");

        await lab.RoundAsync();

        Assert.Equal("", lab.CompareWith(lab.Home));
    }

    [DiskTheory]
    [InlineData("ext4")]
    public async Task An_interrupted_first_copy_resumes(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, fileSystem);
        for (var number = 0; number < 8; number++)
        {
            await File.WriteAllBytesAsync($"{lab.Home}/{number}", RandomNumberGenerator.GetBytes(1 << 20));
        }

        await Assert.ThrowsAnyAsync<IOException>(() => lab.RoundAsync(breakAfterBytes: 6 << 20));
        Assert.Null(lab.Standby.Complete);
        await lab.RoundAsync();

        Assert.InRange(lab.SentBytes, 2 << 20, 3 << 20);
        Assert.Equal("", lab.CompareWith(lab.Home));
    }

    /// <summary>A Btrfs snapshot shows a subvolume inside the home as an empty folder.</summary>
    [DiskTheory]
    [InlineData("btrfs")]
    public async Task A_subvolume_inside_a_home_is_copied_and_deleted_with_it(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, fileSystem);
        await lab.RoundAsync();
        Assert.True(Subvolumes.IsSubvolume(lab.State.PreviousSnapshot));
        Subvolumes.CreateFolder($"{lab.Home}/inner");
        await File.WriteAllTextAsync($"{lab.Home}/inner/data", "1");

        await lab.RoundAsync();

        Assert.Equal("1", await File.ReadAllTextAsync($"{lab.CompleteTree}/inner/data"));
        Assert.True(Subvolumes.IsSubvolume(lab.CompleteTree));
        DirectoryTree.Delete(lab.Home);
        DirectoryTree.Delete(lab.Standby.Path);
        Assert.False(Directory.Exists(lab.Home) || Directory.Exists(lab.Standby.Path));
    }

    [DiskTheory]
    [InlineData("ext4")]
    public void No_change_reaches_a_file_outside_the_copy(string fileSystem)
    {
        using var disk = new PrivateDisk(fileSystem);
        var (copy, outside) = (Directory.CreateDirectory($"{disk.Folder}/copy").FullName, $"{disk.Folder}/outside");
        File.WriteAllText(outside, "kept");
        using var patcher = new TreePatcher(copy);
        patcher.Apply(new TreeChange(ChangeKind.Create, "up", DiskEntry.LinkKind, Text: ".."));
        patcher.Apply(new TreeChange(ChangeKind.Create, "link", DiskEntry.LinkKind, Text: "../outside"));
        TreeChange[] changes =
        [
            new(ChangeKind.Remove, "../outside"),
            new(ChangeKind.Remove, outside),
            new(ChangeKind.Remove, "up/outside"),
            new(ChangeKind.Remove, ""),
            new(ChangeKind.Resize, "link"),
            new(ChangeKind.Link, "name", Text: "up/outside"),
            new(ChangeKind.Rename, "name", Text: "../outside"),
        ];

        Assert.All(changes, change => Assert.Throws<InvalidDataException>(() => patcher.Apply(change)));

        Assert.Equal("kept", File.ReadAllText(outside));
    }

    private static void Punch(SafeFileHandle file, long offset) =>
        Assert.Equal(0, Libc.Allocate((int)file.DangerousGetHandle(), Libc.PunchHole, offset, Page));

    private static async Task CopyChangingTreeAsync(string from, string to, int seed)
    {
        using var lab = new SnapshotLab(from, to);
        using (var making = SnapshotLab.StartScript("make", $"{seed}", lab.Home))
        {
            await making.WaitForExitAsync();
        }

        using var changing = SnapshotLab.StartScript("change", $"{seed}", lab.Home);
        var (random, round, expected) = (new Random(seed), 0, "");
        lab.Pause = work =>
        {
            Stop(changing);
            work(CancellationToken.None);
            SnapshotLab.Run("cp", "-a", "--reflink=never", lab.Home, $"{lab.Home}-{round}");
            SnapshotLab.Run("kill", "-CONT", $"{changing.Id}");
            return round % 5 == 3 && from != "btrfs" ? throw new SnapshotException("too slow") : 1;
        };
        try
        {
            for (round = 0; round < 12; round++)
            {
                var breakAfterBytes = round % 5 == 1 ? random.Next(300_000) : long.MaxValue;
                try
                {
                    await lab.RoundAsync(breakAfterBytes);
                    expected = lab.Pauses > 0 ? $"{lab.Home}-{round}" : "";
                }
                catch (IOException failure) when (round % 5 == 1 || failure.InnerException?.Message == "too slow")
                {
                    // The previous standby must still be intact.
                }

                var difference = expected.Length == 0 ? "" : lab.CompareWith(expected);
                Assert.True(difference.Length == 0, $"seed {seed}, round {round}:\n{difference}");
            }

            Assert.False(changing.HasExited, "the program that changes the home ended by itself");
        }
        finally
        {
            changing.Kill();
            await changing.WaitForExitAsync();
        }
    }

    private static void Stop(Process process)
    {
        SnapshotLab.Run("kill", "-STOP", $"{process.Id}");
        Assert.True(
            SpinWait.SpinUntil(
                () => File.ReadAllText($"/proc/{process.Id}/stat").Contains(") T ", StringComparison.Ordinal),
                Timeout
            )
        );
    }
}
