using Microsoft.Win32.SafeHandles;

namespace Pryvd.Snapshots;

/// <summary>Creates files of a destination on the same machine without reading them, as hard links or reflinks.</summary>
internal interface IFileSharer
{
    /// <summary>Replaces the destination at a path by a file that shares the content of the source, and has its metadata.</summary>
    /// <param name="folder">The source folder that contains the file.</param>
    /// <param name="entry">The file as it was scanned.</param>
    /// <returns>The entry for the manifest, or null if the file must be copied.</returns>
    TreeEntry? TryShare(DiskFolder folder, string path, TreeEntry entry, SafeFileHandle file);
}
