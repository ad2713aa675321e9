using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Storage;

/// <summary>
/// Copies a folder with homes and their other copies to another file system. A pass can be repeated, and
/// then reads only the files that have changed.
/// </summary>
internal sealed class HomesCopy(string from, string to) : IDisposable
{
    private readonly TreeReplica _copy = new(to, null, "");
    private TreeEntry _known = Manifests.Empty;

    /// <inheritdoc cref="TreeScanner.Excluded"/>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    /// <summary>Whether a folder is a home.</summary>
    /// <param name="folder">A path such as <c>shop/0</c>.</param>
    public static bool IsHome(string folder) => CopyCatalog.Classify(default, folder).Role == CopyRole.Home;

    /// <summary>Copies the record that says how long a folder is retained, which contains the folder's inode number.</summary>
    public static void CopyRetentionRecord(string original, string copy)
    {
        if (RetentionRecord.Read(original, FileStat.FromPath(original)!.Inode) is { } terms)
        {
            new RetentionRecord(FileStat.FromPath(copy)!.Inode, terms).Write(copy);
        }
    }

    /// <summary>Copies the changes since the previous pass, and reads them back.</summary>
    /// <returns>Whether nothing had changed.</returns>
    /// <exception cref="IOException">The copy failed, or differs from what was read.</exception>
    public bool RunPass(CancellationToken cancel)
    {
        using var root = DiskFolder.Open(from);
        var before = Manifests.Digest(_known, ManifestDetail.Content);
        var diff = new TreeDiff(_copy.Apply, new FlushTimes().Flush, cancel)
        {
            Excluded = Excluded,
            DirectWriters = new DirectWriters(),
        };
        _known = diff.Run(root, _known, _copy.Manifest).Manifest;
        _copy.Scan();
        var after = Manifests.Digest(_known, ManifestDetail.Content);
        if (after != Manifests.Digest(_copy.Manifest, ManifestDetail.Content))
        {
            _copy.Distrust();
            throw new IOException($"The copy differs from {from}, which was not changed. Check the disk.");
        }

        return before == after;
    }

    public void Dispose() => _copy.Dispose();
}
