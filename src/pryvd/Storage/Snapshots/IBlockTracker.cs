using Microsoft.Win32.SafeHandles;

namespace Pryvd.Snapshots;

/// <summary>Determines which blocks of a changed file must be read.</summary>
internal interface IBlockTracker
{
    /// <param name="path">The file's path, relative to the root of the folder being copied.</param>
    /// <param name="known">
    /// The file's entry in the previous manifest, or null. If the file was renamed, the entry has the old name.
    /// </param>
    /// <returns>
    /// The blocks that may have changed since the previous scan (<paramref name="known"/>), or null if all blocks must be
    /// compared.
    /// </returns>
    BlockSet? FindChanged(string path, SafeFileHandle file, DiskEntry stat, TreeEntry? known);
}
