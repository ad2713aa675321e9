using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Gives the standby the names and hard links of one folder after another, while the service changes them.</summary>
/// <param name="list">Returns the entries that a folder of the standby had before the catch-up.</param>
internal sealed class FolderComparison(NodeTable nodes, Outbox outbox, CatchUpPlan plan, Func<string, List<ListedFile>> list)
{
    private readonly NameStream _stream = new(nodes, outbox);

    /// <summary>Ends the wait of a pending folder, if nothing in it or below it has changed on either side.</summary>
    public bool TrySkip(FileToCompare folder)
    {
        using var file = nodes.TryOpen(folder.Node);
        if (
            file is null
            || plan.Filter is not { } filter
            || folder is not { IsReplaced: false, Counterpart: { Changes: null, Path.Length: > 0 } listed }
            || Metadata.ForCopyOf(file).Hash() != listed.MetadataHash
        )
        {
            return false;
        }

        using var table = nodes.Gate.EnterScope();
        if (plan.FindPending(folder.Node) != folder || !filter.TrySkip(file.Stat()))
        {
            return false;
        }

        plan.EndPending(folder.Node);
        return true;
    }

    /// <summary>Queues the differences of the names, and adds the entries to the plan.</summary>
    public void Compare(FileToCompare folder)
    {
        if (!IsPending(folder))
        {
            return;
        }

        var listed = folder.Counterpart is null ? [] : list(folder.Counterpart.Path);
        nodes.WithEntries(folder.Node, () =>
        {
            if (IsPending(folder))
            {
                outbox.AllowBurst(() => CompareEntries(folder, listed));
            }
        });
    }

    /// <summary>Gives each missing folder the surplus one that was created at the same time, so that a renamed folder is not sent again.</summary>
    public void ReuseSurplus()
    {
        List<FileToCompare> missing;
        ILookup<long, SurplusFolder> byBirth;
        lock (nodes.Gate)
        {
            (missing, byBirth) = ([.. plan.MissingFolders], plan.Surplus.ToLookup(surplus => surplus.Listed.Born));
        }

        foreach (var folder in missing)
        {
            using var file = nodes.TryOpen(folder.Node);
            var born = file is null ? 0 : Metadata.ForCopyOf(file).BornNs;
            using var table = nodes.Gate.EnterScope();
            if (born != 0 && IsPending(folder) && byBirth[born].FirstOrDefault(plan.Surplus.Remove) is { } surplus)
            {
                outbox.Append(new Change(ChangeKind.Rename, surplus.Path) { NewPath = _stream.PathOf(folder.Node)! });
                plan.Add(new FileToCompare(folder.Node, surplus.Listed) { IsReplaced = true });
            }
        }
    }

    /// <summary>Takes one step in the removal of a surplus folder.</summary>
    public void RemoveNext()
    {
        var folder = plan.Removing.Peek();
        var entries = folder.IsEmptied ? [] : list(folder.Listed.Path);
        using var table = nodes.Gate.EnterScope();
        if (folder.IsEmptied)
        {
            outbox.Append(new Change(ChangeKind.Remove, plan.Removing.Pop().Path));
        }

        folder.IsEmptied = true;
        outbox.AllowBurst(() =>
        {
            foreach (var entry in entries)
            {
                var path = TreePath.Join(folder.Path, entry.Name);
                if (entry.Kind.IsFolder)
                {
                    plan.Removing.Push(new SurplusFolder(path, entry));
                }
                else
                {
                    _stream.Discard(entry, path);
                }
            }
        });
    }

    private bool IsPending(FileToCompare folder)
    {
        using var table = nodes.Gate.EnterScope();
        return plan.FindPending(folder.Node) == folder;
    }

    private void CompareEntries(FileToCompare folder, List<ListedFile> listed)
    {
        var (path, ownPath) = (_stream.PathOf(folder.Node)!, nodes.PathOf(folder.Node)!);
        var isReplaced = folder.IsReplaced || plan.Filter?.IsReplacedAtOrAbove(ownPath) == true;
        var remaining = listed.DistinctBy(file => file.Name).ToDictionary(file => file.Name);

        // The folder is pending until the end, so the stream does not know the names that its files have got here, nor
        // the hard links in a parked folder that has returned here. Files therefore come before folders.
        var linkedHere = new Dictionary<Node, string>();
        foreach (var (name, node) in folder.Node.Entries!.OrderBy(entry => entry.Value.Kind.IsFolder))
        {
            var entryPath = TreePath.Join(path, name);
            var existing = node.HasLinks
                ? linkedHere.GetValueOrDefault(node) ?? _stream.PathOf(node)
                : plan.Parked.GetValueOrDefault(node);
            var matches = remaining.Remove(name, out var found) && Matches(node, found, isFurtherName: existing is not null);
            if (!matches)
            {
                if (found is not null)
                {
                    _stream.Discard(found, entryPath);
                }

                _stream.Add(node, entryPath, existing);
            }
            else if (existing is null)
            {
                var isOther = isReplaced || found!.IsReplaced || plan.Filter?.IsReplaced(TreePath.Join(ownPath, name)) == true;
                plan.Add(new FileToCompare(node, found) { IsReplaced = isOther });
            }

            if (node.HasLinks)
            {
                linkedHere[node] = entryPath;
                plan.Keep(node);
            }
        }

        foreach (var (name, file) in remaining)
        {
            _stream.Discard(file, TreePath.Join(path, name));
        }

        plan.EndPending(folder.Node);
    }

    /// <summary>Each inode of the standby goes to the first file that has one of its names.</summary>
    private bool Matches(Node node, ListedFile found, bool isFurtherName)
    {
        if (found.Kind != node.Kind || isFurtherName)
        {
            return found.Kind == node.Kind && plan.LinkedInodes.TryGetValue(node, out var inode) && inode == found.Inode;
        }

        if (found.HasLinks && !plan.ClaimedInodes.Add(found.Inode))
        {
            return false;
        }

        if (node.HasLinks)
        {
            plan.LinkedInodes[node] = found.Inode;
        }

        return true;
    }
}
