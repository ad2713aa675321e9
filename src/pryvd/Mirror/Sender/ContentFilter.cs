using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Decides what a catch-up must read, if both trees have had a common state. In doubt, a file is read as a whole.</summary>
/// <param name="own">The changes of this tree since that state.</param>
/// <param name="standby">Those of the standby's tree, by its own inodes. Null unless it is a former home.</param>
internal sealed class ContentFilter(ChangeSet own, ChangeSet? standby)
{
    public bool IsReplaced(string path) => own.IsReplaced(path) || standby?.IsReplaced(path) == true;

    /// <summary>Returns the file with the ranges to compare, or null if it is equal on both sides.</summary>
    /// <param name="start">The position at which the catch-up began. Later changes are streamed.</param>
    public FileToCompare? Narrow(FileToCompare compared, Descriptor file, long start)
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

        var isSameFile = hasSameMetadata || (listed.Times is { Born: not 0 } times && times.Born == metadata.BornNs);
        if (!isSameFile || own.IsWhollyChanged(status) || node.WasChangedBehindMount)
        {
            return compared;
        }

        var (ours, theirs) = (own.Find(status.Inode), standby?.Find(listed.Inode));
        if (ours is null && theirs is null && node.ChangedAt < start)
        {
            var isWritten = status.Size != listed.Size || (!hasSameMetadata && status.Modified != listed.Times?.Modified);
            if (isWritten)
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
