namespace Pryvd.Snapshots;

/// <summary>
/// Describes a file, or a folder with all its contents. The description of a root folder is called a manifest. These objects are
/// immutable, so a new manifest shares the unchanged ones with the previous manifest.
/// </summary>
/// <param name="Name">The file name, with one character per byte. Empty for the top folder.</param>
/// <param name="Kind">The file type bits of the mode.</param>
internal sealed record TreeEntry(string Name, uint Kind, FileMetadata Metadata)
{
    /// <summary>The file length, or the device number for a device file.</summary>
    public long Length { get; init; }

    /// <summary>The target of a symbolic link.</summary>
    public string Target { get; init; } = "";

    /// <summary>
    /// If this entry is an additional hard link, the path of the file's first link. The entry at that path describes the content.
    /// </summary>
    public string FirstPath { get; init; } = "";

    /// <summary>
    /// The hashes of a file's blocks, with one array per chunk. The array is null for a chunk that contains only zeros.
    /// </summary>
    public ulong[]?[] Hashes
    {
        get => field ?? StoredHashes?.Value ?? [];
        init;
    }

    /// <summary>Loads the hashes of a large file when they are first needed, unless <see cref="Hashes"/> is set.</summary>
    public Lazy<ulong[]?[]>? StoredHashes { private get; init; }

    /// <summary>The entries of a folder, sorted by name.</summary>
    public TreeEntry[] Children { get; init; } = [];

    public ulong Inode { get; init; }

    /// <summary>
    /// The change time (ctime) in nanoseconds. 0 if the file was read right after a change, because a second change might get the
    /// same ctime.
    /// </summary>
    public long Changed { get; init; }

    /// <summary>
    /// Whether a direct write may have been in flight when the file was read. The change time is then not saved, so the next
    /// transfer reads the file again.
    /// </summary>
    public bool IsProvisional { get; init; }

    /// <summary>Whether an <see cref="IFileSharer"/> created the destination file. It has no hashes, and is never written.</summary>
    public bool IsShared { get; init; }

    public bool IsFolder => Kind == DiskEntry.FolderKind;

    /// <summary>Whether this is a regular file and not an additional hard link to an earlier entry.</summary>
    public bool HasContent => Kind == DiskEntry.FileKind && FirstPath.Length == 0;

    /// <summary>Whether the file or folder has certainly not changed since this entry was read.</summary>
    public bool IsCurrent(DiskEntry stat) =>
        Changed != 0 && Changed == stat.Changed && Inode == stat.Inode && Kind == (stat.Mode & DiskEntry.KindBits);

    /// <summary>Whether the change time is known for this entry and for everything below it.</summary>
    public bool HasAllChangeTimes() => Changed != 0 && Array.TrueForAll(Children, child => child.HasAllChangeTimes());

    public TreeEntry? Child(string name)
    {
        var index = Children.AsSpan().BinarySearch(new NameKey(name));
        return index >= 0 ? Children[index] : null;
    }

    /// <summary>Returns the entry at a path below this folder, or null.</summary>
    public TreeEntry? Find(string path) => path.Split('/').Aggregate((TreeEntry?)this, (folder, name) => folder?.Child(name));

    /// <summary>Lists the files with content below this folder.</summary>
    public IEnumerable<(string Path, TreeEntry File)> Files(string prefix = "") =>
        Children
            .Where(child => child.IsFolder || child.HasContent)
            .SelectMany(child => child.IsFolder ? child.Files($"{prefix}{child.Name}/") : [(prefix + child.Name, child)]);

    private readonly struct NameKey(string name) : IComparable<TreeEntry>
    {
        public int CompareTo(TreeEntry? other) => string.CompareOrdinal(name, other!.Name);
    }
}
