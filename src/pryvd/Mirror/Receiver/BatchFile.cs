using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>A file of the tree as it is before a batch.</summary>
internal sealed record OriginalFile(string Path, ulong Inode, uint Links, long Size, Metadata Metadata);

/// <summary>A file that a batch refers to, as it will be after the batch.</summary>
/// <param name="number">Unique within the batch.</param>
/// <param name="original">Null if the batch creates the file.</param>
internal sealed class BatchFile(int number, FileKind kind, OriginalFile? original)
{
    public int Number => number;

    public FileKind Kind => kind;

    public OriginalFile? Original => original;

    public required Metadata Metadata { get; set; }

    public long Size { get; set; } = original?.Size ?? 0;

    /// <summary>The ranges that differ from the original. A part that was cut off is a hole.</summary>
    public ExtentMap Extents => field ??= new();

    public SpaceChange Space => field ??= new();

    /// <summary>The entries of a folder that the batch has looked up. Null stands for a name that does not exist.</summary>
    public Dictionary<string, (BatchFile? Before, BatchFile? After)> Entries => field ??= new(StringComparer.Ordinal);

    /// <summary>The number of names in the tree. The history's links to an original also count.</summary>
    public long Links { get; set; } = kind.IsFolder && original is not null ? 1 : original?.Links ?? 0;

    /// <summary>Whether the content, the metadata or the entries were touched.</summary>
    public bool IsChanged { get; set; }

    /// <summary>Returns all names in a folder, and none for other files.</summary>
    public IEnumerable<string> NamesIn(Descriptor tree)
    {
        using var folder = kind.IsFolder && original is not null ? tree.OpenFolder(original.Path) : null;
        var untouched = (folder?.Names() ?? []).Except(Entries.Keys);
        return untouched.Concat(Entries.Where(entry => entry.Value.After is not null).Select(entry => entry.Key));
    }
}
