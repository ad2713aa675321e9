using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>Describes the files of a held tree for a catch-up.</summary>
/// <param name="changes">Those of a former home since the sender's promotion. Null for any other standby, or if they are unknown.</param>
internal sealed class TreeListing(Descriptor tree, ChangeSet? changes)
{
    public ListedFile Root => Describe("", new FileKind(FileType.Folder), tree);

    public IEnumerable<ListedFile> EntriesOf(string path)
    {
        using var folder = tree.OpenFolder(path);
        foreach (var name in folder.Names())
        {
            yield return Describe(TreePath.Join(path, name), folder, name);
        }
    }

    private ListedFile Describe(string path, Descriptor folder, string name)
    {
        using var file = folder.Open(name, Posix.PathOnly);
        return Describe(path, folder.KindOf(name, file.Stat()), file);
    }

    private ListedFile Describe(string path, FileKind kind, Descriptor file)
    {
        var (status, metadata) = (file.Stat(), Metadata.ForCopyOf(file));

        // The sender knows neither this disk's times nor its inodes.
        var isChanged =
            changes is not null
            && (kind.IsFolder ? path.Length == 0 || changes.MayHaveChangedBelow(status) : changes.IsWhollyChanged(status));
        return new ListedFile(path, kind, status.Inode, status.Size, metadata.Hash())
        {
            Born = metadata.BornNs,
            Modified = status.Modified,
            HasLinks = !kind.IsFolder && status.Links > 1,
            IsReplaced = changes?.IsReplaced(path) == true,
            Changes = isChanged ? ChangedRanges.Everything() : changes?.Find(status.Inode),
        };
    }
}
