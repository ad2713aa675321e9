using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>Identifies a Btrfs subvolume and its state. A generation is the number of a transaction of the file system.</summary>
/// <param name="Origin">The subvolume of which this one is a snapshot.</param>
/// <param name="Changed">The last committed generation that changed the subvolume.</param>
/// <param name="Created">The generation that created the subvolume.</param>
[SupportedOSPlatform("linux")]
internal sealed record SubvolumeVersion(Guid Id, Guid Origin, long Changed, long Created)
{
    // BTRFS_IOC_GET_SUBVOL_INFO and the layout of its result, from linux/btrfs.h.
    private const uint Request = 0x81f8943c;
    private const int ResultBytes = 504;
    private const int ChangedOffset = 280;
    private const int IdOffset = 296;
    private const int OriginOffset = 312;
    private const int CreatedOffset = 352;
    private const int IdBytes = 16;

    /// <summary>Returns null if the folder is no subvolume.</summary>
    public static SubvolumeVersion? Read(string folder)
    {
        using var handle = Libc.Open(folder, Libc.CloseOnExec);
        return Subvolumes.IsSubvolume(folder) ? Read(handle) : null;
    }

    /// <summary>Commits all pending writes first, so that the result covers them.</summary>
    /// <exception cref="IOException">The flush failed.</exception>
    public static SubvolumeVersion? ReadFlushed(string folder)
    {
        if (!Subvolumes.IsSubvolume(folder))
        {
            return null;
        }

        DurableFile.FlushAll(folder);
        return Read(folder);
    }

    /// <summary>Whether this is a snapshot of a subvolume that has not changed since.</summary>
    public bool IsCurrentSnapshotOf(SubvolumeVersion origin) => Origin == origin.Id && origin.Changed <= Created;

    private static SubvolumeVersion? Read(SafeFileHandle folder)
    {
        var result = new byte[ResultBytes];
        return folder.IsInvalid || Libc.Ioctl(folder, Request, result) != 0
            ? null
            : new SubvolumeVersion(
                new Guid(result.AsSpan(IdOffset, IdBytes)),
                new Guid(result.AsSpan(OriginOffset, IdBytes)),
                BitConverter.ToInt64(result, ChangedOffset),
                BitConverter.ToInt64(result, CreatedOffset)
            );
    }
}
