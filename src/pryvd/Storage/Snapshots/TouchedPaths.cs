namespace Pryvd.Snapshots;

/// <summary>Records where a pass changes the destination, so that the manifest can be corrected if the pass is interrupted.</summary>
internal sealed class TouchedPaths
{
    // A trailing slash means that only the metadata was set.
    private readonly HashSet<string> _paths = [];

    public void Add(TreeChange change)
    {
        _paths.Add(change.Kind == ChangeKind.SetMetadata ? $"{change.Path}/".TrimStart('/') : change.Path);
        if (change.Kind == ChangeKind.Rename)
        {
            _paths.Add(change.Path[..(change.Path.LastIndexOf('/') + 1)] + change.Text);
        }
    }

    /// <summary>Returns the manifest from before the pass, changed so that the next pass replaces or removes each touched path.</summary>
    public TreeEntry Invalidate(TreeEntry manifest) =>
        Invalidate(manifest, [.. _paths.Select(path => path.Split('/'))], depth: 0);

    /// <summary>No file is of this kind, so the entry matches nothing.</summary>
    private static TreeEntry Unknown(string name) => new(name, Kind: 0, default);

    private static TreeEntry Invalidate(TreeEntry entry, List<string[]> paths, int depth)
    {
        if (!entry.IsFolder || paths.Exists(names => names.Length == depth))
        {
            return Unknown(entry.Name);
        }

        var children = new SortedDictionary<string, TreeEntry>(
            entry.Children.ToDictionary(child => child.Name),
            StringComparer.Ordinal
        );
        foreach (var below in paths.GroupBy(names => names[depth]).Where(below => below.Key.Length > 0))
        {
            children[below.Key] = Invalidate(entry.Child(below.Key) ?? Unknown(below.Key), [.. below], depth + 1);
        }

        return entry with
        {
            Changed = 0,
            Metadata = default,
            Children = [.. children.Values],
        };
    }
}
