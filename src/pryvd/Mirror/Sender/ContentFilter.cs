using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Decides what a catch-up must read, if both trees have had a common state. In doubt, a file is read as a whole.</summary>
/// <param name="own">The changes of this tree since that state. The log adds those that follow, while it holds the lock.</param>
internal sealed class ContentFilter(ChangeLog log, ChangeSet own, Lock gate)
{
    public ChangeSet Changes => own;

    /// <summary>Whether a folder was left out. Guarded by the log's lock.</summary>
    public bool HasSkipped { get; private set; }

    public bool IsReplaced(string path)
    {
        using var changes = gate.EnterScope();
        return own.IsReplaced(path);
    }

    public bool IsReplacedAtOrAbove(string path)
    {
        while (path.Length > 0 && !IsReplaced(path))
        {
            path = TreePath.Split(path).Folder;
        }

        return path.Length > 0;
    }

    /// <summary>Whether this tree has changed nothing in a folder or below it.</summary>
    public bool TrySkip(in FileStatus folder)
    {
        using var changes = gate.EnterScope();
        var isUnchanged = !own.MayHaveChangedBelow(folder);
        HasSkipped |= isUnchanged;
        return isUnchanged;
    }

    /// <summary>Called when the names of a file with hard links differ. Its other names may be in any folder.</summary>
    public void RequireAllFolders() => log.RequireAllFolders(HasSkipped, "a file with hard links has changed its names");

    /// <summary>Returns the file with the ranges to compare, or null if it is equal on both sides.</summary>
    /// <param name="start">The position at which the catch-up began.</param>
    public FileToCompare? Narrow(FileToCompare compared, Descriptor file, long start)
    {
        var narrowed = FindRanges(compared, file, start);
        if (narrowed is { Ranges: null, Counterpart: { } listed } && (listed.HasLinks || compared.Node.HasLinks))
        {
            RequireAllFolders();
        }

        return narrowed;
    }

    private FileToCompare? FindRanges(FileToCompare compared, Descriptor file, long start)
    {
        if (compared is not { Counterpart: { } listed, Node: var node, IsReplaced: false })
        {
            return compared;
        }

        using var content = node.Content.Enter();
        var (status, metadata) = (file.Stat(), Metadata.ForCopyOf(file));
        var hasSameMetadata = metadata.Hash() == listed.MetadataHash;
        if (!node.Kind.IsRegular)
        {
            return hasSameMetadata ? null : compared;
        }

        using var changes = gate.EnterScope();
        var isSameFile = hasSameMetadata || (listed.Born != 0 && listed.Born == metadata.BornNs);
        if (!isSameFile || own.IsWhollyChanged(status))
        {
            return compared;
        }

        var (ours, theirs) = (own.Find(status.Inode), listed.Changes);
        if (ours is null && theirs is null && node.ChangedAt < start)
        {
            if (status.Size != listed.Size || (!hasSameMetadata && status.Modified != listed.Modified))
            {
                return compared;
            }

            if (hasSameMetadata)
            {
                return null;
            }
        }

        var ranges = new ChangedRanges();
        ranges.Add(ours ?? new ChangedRanges());
        ranges.Add(theirs ?? new ChangedRanges());
        if (status.Size != listed.Size)
        {
            ranges.Add(Math.Min(status.Size, listed.Size), long.MaxValue);
        }

        return compared with
        {
            Ranges = ranges,
        };
    }
}
