using Pryvd.Hosting;
using Pryvd.Store;
using Pryvd.Tests.Store;

namespace Pryvd.Tests.Hosting;

/// <summary>M14: a node can still write its essential state on a disk that other programs have filled.</summary>
[Collection(nameof(DiskReserve))]
public sealed class DiskReserveTests : IDisposable
{
    private readonly Folder _disk = new();
    private readonly DiskReserve _reserve;

    public DiskReserveTests()
    {
        SmallDisk.Run("mount", "-t", "tmpfs", "-o", "size=80m", "tmpfs", _disk.Path);
        DiskReserve.Current = _reserve = DiskReserve.In(_disk.Path);
    }

    public void Dispose()
    {
        DiskReserve.Current = null;
        SmallDisk.Run("umount", "--lazy", _disk.Path);
        _disk.Dispose();
    }

    [SmallDiskFact]
    public void Files_and_databases_are_written_on_a_full_disk()
    {
        using var store = LocalStore.Open(Path.Combine(_disk.Path, "local.db"));
        _reserve.Fill();
        Assert.Equal(DiskReserve.ChunkCount, _reserve.RemainingChunks);
        FillDisk();

        for (var number = 0; number < 20; number++)
        {
            DurableFile.Write(Path.Combine(_disk.Path, $"file{number}"), new byte[10_000], UnixFileMode.UserRead);
            store.Put($"{number}", new byte[100_000]);
            FillDisk();
        }

        Assert.Equal(100_000, store.Get("19")!.Length);
        Assert.InRange(_reserve.RemainingChunks, 1, DiskReserve.ChunkCount - 1);
    }

    [SmallDiskFact]
    public void The_last_of_the_reserve_is_kept_for_urgent_writes()
    {
        _reserve.Fill();
        while (_reserve.TryRelease(DiskReserve.Urgency.CanWait)) { }

        Assert.Equal(DiskReserve.UrgentChunks, _reserve.RemainingChunks);
        Assert.True(_reserve.TryRelease(DiskReserve.Urgency.Now));
    }

    [SmallDiskFact]
    public void The_reserve_is_refilled_only_when_there_is_enough_free_space()
    {
        _reserve.Fill();
        FillDisk();
        _reserve.TryRelease(DiskReserve.Urgency.CanWait);
        _reserve.Fill();
        Assert.Equal(DiskReserve.ChunkCount - 1, _reserve.RemainingChunks);

        File.Delete(Path.Combine(_disk.Path, "filler"));
        DiskReserve.In(_disk.Path).Fill();
        Assert.Equal(DiskReserve.ChunkCount, DiskReserve.In(_disk.Path).RemainingChunks);
    }

    /// <summary>Fills the disk, as a service that never stops writing would.</summary>
    private void FillDisk() =>
        SmallDisk.Run("dd", "if=/dev/zero", $"of={Path.Combine(_disk.Path, "filler")}", "bs=4k", "oflag=append", "conv=notrunc");
}
