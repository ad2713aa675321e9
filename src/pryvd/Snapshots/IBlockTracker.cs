using Microsoft.Win32.SafeHandles;

namespace Pryvd.Snapshots;

/// <summary>Determines which blocks of a changed file must be read.</summary>
internal interface IBlockTracker
{
    /// <param name="path">The file's path below the top folder.</param>
    /// <param name="known">The file's entry in the previous manifest, or null. After a rename it has the old name.</param>
    /// <returns>The blocks that may differ from <paramref name="known"/>, or null if any block may.</returns>
    BlockSet? FindChanged(string path, SafeFileHandle file, DiskEntry stat, TreeEntry? known);
}
