using Pryvd.Hosting;
using Pryvd.Store;
using Pryvd.Tests.Store;

namespace Pryvd.Tests.Hosting;

/// <summary>M14: a node can still write its essential state on a disk that other programs have filled.</summary>
[Collection(nameof(Reserve))]
public sealed class ReserveTests : IDisposable
{
    private readonly Folder _disk = new();
    private readonly Reserve _reserve;

    public ReserveTests()
    {
        SmallDisk.Run("mount", "-t", "tmpfs", "-o", "size=80m", "tmpfs", _disk.Path);
        Reserve.Own = _reserve = Reserve.In(_disk.Path);
    }

    public void Dispose()
    {
        Reserve.Own = null;
        SmallDisk.Run("umount", _disk.Path);
        _disk.Dispose();
    }

    [SmallDiskFact]
    public void Files_and_databases_are_written_on_a_full_disk()
    {
        using var store = LocalStore.Open(Path.Combine(_disk.Path, "local.db"));
        _reserve.Fill();
        Assert.Equal(Reserve.Pieces, _reserve.Left);
        Fill();

        for (var number = 0; number < 20; number++)
        {
            DurableFile.Write(Path.Combine(_disk.Path, $"file{number}"), new byte[10_000], UnixFileMode.UserRead);
            store.Put($"{number}", new byte[100_000]);
            Fill();
        }

        Assert.Equal(100_000, store.Get("19")!.Length);
        Assert.InRange(_reserve.Left, 1, Reserve.Pieces - 1);
    }

    [SmallDiskFact]
    public void What_can_wait_leaves_the_last_of_it_to_what_cannot()
    {
        _reserve.Fill();
        while (_reserve.GiveUp(Reserve.Urgency.CanWait))
        {
        }

        Assert.Equal(Reserve.LastPieces, _reserve.Left);
        Assert.True(_reserve.GiveUp(Reserve.Urgency.Now));
    }

    [SmallDiskFact]
    public void It_is_filled_again_when_there_is_room_and_leaves_room_to_others()
    {
        _reserve.Fill();
        Fill();
        _reserve.GiveUp(Reserve.Urgency.CanWait);
        _reserve.Fill();
        Assert.Equal(Reserve.Pieces - 1, _reserve.Left);

        File.Delete(Path.Combine(_disk.Path, "filler"));
        Reserve.In(_disk.Path).Fill();
        Assert.Equal(Reserve.Pieces, Reserve.In(_disk.Path).Left);
    }

    /// <summary>Fills the disk, as a service that never stops writing would.</summary>
    private void Fill() => SmallDisk.Run("dd", "if=/dev/zero", $"of={Path.Combine(_disk.Path, "filler")}", "bs=4k", "oflag=append", "conv=notrunc");
}
