using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>A file whose content or metadata may differ on the standby.</summary>
/// <param name="Counterpart">The standby's file, or null if the catch-up has created an empty one.</param>
internal readonly record struct FileToCompare(Node Node, ListedFile? Counterpart)
{
    /// <summary>Whether a rename or a link may have brought another file to this path, on either side.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>The only parts that may differ, or null for all.</summary>
    public ChangedRanges? Ranges { get; init; }

    /// <summary>The offset before which an earlier connection has sent the differences.</summary>
    public long From { get; init; }

    public long StandbyBytes => Node.Kind.IsRegular ? Counterpart?.Size ?? 0 : 0;
}

/// <summary>Finds the changes that give the standby the names and hard links of a complete node table. It reads no disk.</summary>
/// <param name="listed">The standby's files, with parents before their entries.</param>
internal sealed class NameDiff(List<ListedFile> listed)
{
    /// <summary>The standby's names that have not been found to be right.</summary>
    private readonly Dictionary<string, ListedFile> _surplus = listed
        .DistinctBy(file => file.Path)
        .ToDictionary(file => file.Path);

    private readonly Dictionary<Node, (string Path, ulong? StandbyInode)> _linked = [];
    private readonly HashSet<ulong> _matchedInodes = new(listed.Count);
    private readonly List<(string Path, FileKind Kind, string? LinkTo)> _missing = [];

    public List<FileToCompare> Files { get; } = [];

    /// <param name="changed">The files that changed since the standby's state, or null if any file may differ.</param>
    public void Compare(Node root, HashSet<FileId>? changed, ContentFilter? filter)
    {
        var pending = new Stack<(Node Node, string Path, bool HasMoved, bool IsReplaced)>([(root, "", changed is null, false)]);
        while (pending.TryPop(out var item))
        {
            var mayDiffer = item.HasMoved || changed!.Contains(item.Node.Id);
            var isReplaced = item.IsReplaced || filter?.IsReplaced(item.Path) == true;
            Match(item.Node, item.Path, mayDiffer, isReplaced);
            foreach (var (name, entry) in item.Node.Entries ?? Enumerable.Empty<KeyValuePair<string, Node>>())
            {
                pending.Push((entry, TreePath.Join(item.Path, name), mayDiffer, isReplaced));
            }
        }
    }

    public void AddChanges(ChangeQueue queue)
    {
        foreach (var file in Enumerable.Reverse(listed).Where(file => _surplus.ContainsKey(file.Path)))
        {
            queue.Append(new Change(ChangeKind.Remove, file.Path));
        }

        foreach (var (path, kind, linkTo) in _missing)
        {
            queue.Append(
                linkTo is null
                    ? Change.Create(path, kind, Metadata.Placeholder)
                    : new Change(ChangeKind.Link, linkTo) { NewPath = path }
            );
        }
    }

    private void Match(Node node, string path, bool mayDiffer, bool isReplaced)
    {
        var found = _surplus.GetValueOrDefault(path);
        var isFurtherName = _linked.TryGetValue(node, out var first);
        var matches =
            found?.Kind == node.Kind && (isFurtherName ? found.Inode == first.StandbyInode : _matchedInodes.Add(found.Inode));
        if (matches)
        {
            _surplus.Remove(path);
        }
        else
        {
            _missing.Add((path, node.Kind, first.Path));
        }

        if (isFurtherName)
        {
            return;
        }

        var counterpart = matches ? found : null;
        if (node.Names.Count > 1)
        {
            _linked[node] = (path, counterpart?.Inode);
        }

        if (mayDiffer || !matches || node.Kind.IsFolder)
        {
            Files.Add(new FileToCompare(node, counterpart) { IsReplaced = isReplaced });
        }
    }
}
