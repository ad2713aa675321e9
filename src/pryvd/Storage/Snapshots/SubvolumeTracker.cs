using Microsoft.Win32.SafeHandles;

namespace Pryvd.Snapshots;

/// <summary>Finds the changed blocks of large files in a Btrfs snapshot by comparing it with the previous snapshot.</summary>
/// <param name="previous">The previous Btrfs snapshot, to compare against.</param>
internal sealed class SubvolumeTracker(DiskFolder previous) : IBlockTracker
{
    /// <summary>Minimum size of a file whose changed blocks are tracked. Smaller files are read completely.</summary>
    private const long MinFileBytes = 1 << 20;

    public BlockSet? FindChanged(string path, SafeFileHandle file, DiskEntry stat, TreeEntry? known)
    {
        if (known is null || stat.Length < MinFileBytes)
        {
            return null;
        }

        var names = path.Split('/');
        names[^1] = known.Name;
        using var reference = previous.OpenBelow(names);
        if (reference is null)
        {
            return null;
        }

        return new BlockSet(
            BtrfsExtents.AreReadable(file)
                ? Extents.FindUnshared(BtrfsExtents.Read(file), BtrfsExtents.Read(reference), new ByteRange(0, stat.Length))
                : Reflinks.FindUnshared(file, reference, stat.Length)
        );
    }
}
