using System.Security.Cryptography;
using System.Text;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Storage;

/// <summary>Hashes of the metadata of everything in a folder. No file content is read.</summary>
/// <param name="Attributes">Covers what a copy preserves: names, types, lengths, owners, modes, times and attributes.</param>
/// <param name="Versions">Covers inodes and change times, so it differs after any change to the folder.</param>
/// <param name="Bytes">The disk space of the files.</param>
internal readonly record struct FolderFingerprint(string Attributes, string Versions, long Bytes)
{
    /// <exception cref="IOException">The folder cannot be read, has too many entries, or contains a mount.</exception>
    public static FolderFingerprint Read(string path, int maxEntries)
    {
        using var attributes = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var versions = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var root = DiskFolder.Open(path);
        var (device, entries, bytes) = (DiskFolder.StatHandle(root.Handle).Device, 0, 0L);
        Add(root, ".", depth: 0);
        return new FolderFingerprint(
            Convert.ToHexString(attributes.GetHashAndReset()),
            Convert.ToHexString(versions.GetHashAndReset()),
            bytes
        );

        void Add(DiskFolder parent, string name, int depth)
        {
            var stat = parent.Stat(name) ?? throw new IOException("a file was deleted meanwhile");
            if (++entries > maxEntries || depth > Manifests.MaxDepth)
            {
                throw new IOException($"it has more than {maxEntries:N0} files, or its folders are nested too deeply");
            }

            if (stat.Device != device)
            {
                throw new IOException("it contains a mount or a subvolume");
            }

            var (length, target) = (stat.IsFile ? stat.Length : 0, stat.IsLink ? parent.ReadLink(name) : "");
            var metadata = FileMetadata.Read(parent, name, stat);
            attributes.AppendData(Encoding.UTF8.GetBytes($"{depth}\0{name}\0{stat.Mode}\0{length}\0{target}\0{metadata}\0"));
            versions.AppendData(Encoding.UTF8.GetBytes($"{stat.Inode} {stat.Changed}\0"));
            bytes += stat.Bytes;
            using var folder = stat.IsFolder ? parent.OpenFolder(name) : null;
            foreach (var child in (folder?.Names() ?? []).Order(StringComparer.Ordinal))
            {
                Add(folder!, child, depth + 1);
            }
        }
    }
}
