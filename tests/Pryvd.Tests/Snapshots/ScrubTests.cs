using System.Security.Cryptography;
using Pryvd.Agent.Data;
using Pryvd.Agent.Storage;
using Pryvd.Guard.Native;
using Pryvd.Snapshots;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Snapshots;

/// <summary>Bits rot below the file system. Plain Btrfs has checksums, and answers with a read error.</summary>
[Trait("Length", "Slow")]
public sealed class ScrubTests
{
    private const int Middle = (2 << 20) + 100;

    private readonly byte[] _table = RandomNumberGenerator.GetBytes((5 << 20) + 3_000);

    [DiskTheory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    [InlineData("btrfs")]
    public async Task A_rotten_standby_is_repaired_and_the_history_that_shares_the_block_is_marked(string fileSystem)
    {
        using var lab = new SnapshotLab("ext4", fileSystem);
        await File.WriteAllBytesAsync($"{lab.Home}/table", RandomNumberGenerator.GetBytes(_table.Length));
        var earlier = await SyncToHistoryAsync(lab, 1);
        await File.WriteAllBytesAsync($"{lab.Home}/table", _table);
        await SyncToHistoryAsync(lab, 2);
        var sharing = await SyncToHistoryAsync(lab, 3);
        Assert.Equal(0, ScrubStandby(lab));

        lab.TargetDisk.Rot(_table.AsSpan(Middle, 32));
        lab.TargetDisk.Rot(_table.AsSpan(^32));

        Assert.InRange(ScrubStandby(lab), 2, 4);
        Assert.False(CopyChecksum.Read(earlier) is { IsDamaged: true });
        Assert.Equal(fileSystem != "ext4", CopyChecksum.Read(sharing) is { IsDamaged: true });
        foreach (var number in new[] { 4, 5 })
        {
            await SyncToHistoryAsync(lab, number);
            Assert.Equal("", lab.CompareWith(lab.Home));
            Assert.InRange(lab.SentBytes, 1, 1 << 20);
        }

        Assert.Equal(0, ScrubStandby(lab));
    }

    [DiskTheory]
    [InlineData("btrfs")]
    public async Task A_sync_after_a_reboot_repairs_unreadable_blocks(string fileSystem)
    {
        using var lab = new SnapshotLab("ext4", fileSystem);
        await File.WriteAllBytesAsync($"{lab.Home}/table", _table);
        await lab.RoundAsync();
        lab.TargetDisk.Rot(_table.AsSpan(Middle, 32));
        lab.TargetDisk.Rot(_table.AsSpan(^32));
        File.Delete(lab.Standby.ManifestOf(lab.Standby.Complete!.Tree));
        await File.AppendAllTextAsync($"{lab.Home}/table", "more");

        await lab.RoundAsync();

        Assert.Equal("", lab.CompareWith(lab.Home));
    }

    [DiskTheory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    [InlineData("btrfs,nodatacow")]
    public async Task A_change_of_the_home_that_no_sync_would_see_is_found_and_a_write_is_not_reported(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, "ext4");
        using var file = File.OpenHandle($"{lab.Home}/table", FileMode.CreateNew, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, _table, 0);
        await lab.RoundAsync();
        RandomAccess.Write(file, "first write"u8, 0);
        Assert.Equal(0, ScrubHome(lab));
        await DriverLab.Until("the change time is trusted", () =>
            File.GetLastWriteTimeUtc(file).AddSeconds(0.3) < DateTime.UtcNow
        );
        await lab.RoundAsync();

        lab.SourceDisk.Rot(_table.AsSpan(Middle, 32));
        if (fileSystem != "ext4")
        {
            // With shared blocks, a sync reads only the written part of a busy file.
            RandomAccess.Write(file, "second write"u8, 0);
        }

        Assert.Equal(1, ScrubHome(lab));
        await lab.RoundAsync();
        Assert.Equal("", lab.CompareWith(lab.Home));
        Assert.Equal(0, ScrubHome(lab));
    }

    [DiskTheory]
    [InlineData("ext4")]
    [InlineData("btrfs")]
    public async Task An_idle_sync_writes_no_manifest(string fileSystem)
    {
        using var lab = new SnapshotLab(fileSystem, fileSystem);
        await File.WriteAllBytesAsync($"{lab.Home}/table", _table);
        SnapshotLab.Run("ln", $"{lab.Home}/table", $"{lab.Home}/link");
        await DriverLab.Until("the change time is trusted", () =>
            File.GetLastWriteTimeUtc(lab.Home).AddSeconds(0.3) < DateTime.UtcNow
        );
        await lab.RoundAsync();
        var source = await File.ReadAllBytesAsync(lab.State.ManifestFile);

        // The standby reads the files that it has just written once more.
        await lab.RoundAsync();
        var standbyManifest = lab.Standby.ManifestOf(lab.Standby.Complete!.Tree);
        var standby = await File.ReadAllBytesAsync(standbyManifest);
        await lab.RoundAsync();

        Assert.Equal(source, await File.ReadAllBytesAsync(lab.State.ManifestFile));
        Assert.Equal(standby, await File.ReadAllBytesAsync(standbyManifest));
    }

    [DiskTheory]
    [InlineData("ext4")]
    public async Task A_retired_copy_is_damaged_by_rot_but_not_by_an_edit(string fileSystem)
    {
        using var disk = new PrivateDisk(fileSystem);
        var copy = Directory.CreateDirectory($"{disk.Folder}/0.moved-1").FullName;
        await File.WriteAllTextAsync($"{copy}/table", "before the edit");
        Assert.False(await IsDamagedAsync());
        await File.WriteAllBytesAsync($"{copy}/table", _table);
        Assert.False(await IsDamagedAsync());

        disk.Rot(_table.AsSpan(Middle, 32));

        Assert.True(await IsDamagedAsync());

        async Task<bool> IsDamagedAsync()
        {
            await DriverLab.Until("the change time is trusted", () =>
                File.GetLastWriteTimeUtc($"{copy}/table").AddSeconds(0.3) < DateTime.UtcNow
            );
            CopyChecksum.Verify(copy, nowMs: 1, bytesPerSecond: 100 << 20);
            return CopyChecksum.Read(copy)!.IsDamaged;
        }
    }

    private static int ScrubStandby(SnapshotLab lab) => Scrub(ProcessTable.BootId, slice => slice.ScrubStandby(lab.Standby.Path));

    private static int ScrubHome(SnapshotLab lab) => Scrub("boot", slice => slice.ScrubHome(lab.Home, lab.State));

    /// <summary>Scrubs in slices of one chunk, and returns the number of damaged blocks.</summary>
    private static int Scrub(string bootId, Func<ScrubSlice, ScrubResult> run)
    {
        var damaged = 0;
        for (var position = 0L; position < TreeScrub.End; )
        {
            var result = run(new ScrubSlice(position, bytesPerSecond: 1 << 30, bootId) { Duration = TimeSpan.Zero });
            Assert.True(result.Next > position);
            (position, damaged) = (result.Next, damaged + result.Damaged);
        }

        return damaged;
    }

    private static async Task<string> SyncToHistoryAsync(SnapshotLab lab, int number)
    {
        await File.WriteAllTextAsync($"{lab.Home}/log", $"{number}");
        var (received, history) = (await lab.RoundAsync(), $"{lab.Standby.Path}-{number}");
        if (await SharedCopy.TryCreateAsync(driver: null, lab.CompleteTree, history, default))
        {
            new CopyChecksum(received.Content.Digest).Write(history);
        }

        return history;
    }
}
