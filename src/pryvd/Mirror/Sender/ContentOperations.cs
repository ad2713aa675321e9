using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Reads and changes the content and metadata of files. Different files proceed in parallel.</summary>
internal sealed class ContentOperations(NodeTable nodes, NameOperations names)
{
    /// <summary>Direct I/O with this alignment works on every disk.</summary>
    public const int Alignment = 4_096;

    /// <summary>The mount caches what it reads, so larger reads are dropped from the cache of the folder below it.</summary>
    private const int MinUncachedBytes = 64 << 10;

    public int Read(Node node, Span<byte> buffer, long offset, bool isDirect)
    {
        if (IsDirect(isDirect, offset, buffer.Length))
        {
            using var direct = nodes.OpenDirect(node);
            return direct.ReadSome(buffer, offset);
        }

        using var file = nodes.Open(node);
        var count = file.Read(buffer, offset);
        if (!isDirect && count >= MinUncachedBytes)
        {
            file.DropCache(offset, count);
        }

        return count;
    }

    /// <summary>Direct writes wait for the disk, so those to different ranges proceed in parallel.</summary>
    public int Write(Node node, ReadOnlySpan<byte> data, long offset, bool isDirect)
    {
        isDirect = IsDirect(isDirect, offset, data.Length);
        using var buffered = nodes.OpenForChange(node, offset, offset + data.Length);
        using var intent = Announce(node, buffered, offset, offset + data.Length);
        using var file = isDirect ? nodes.OpenDirect(node) : buffered.Share();
        using var range = EnterForWrite(node, file, isDirect ? offset : 0, isDirect ? offset + data.Length : long.MaxValue);
        var count = file.WriteSome(data, offset);
        Record(node, file, new Change(ChangeKind.Write) { Offset = offset, Data = data[..count] });
        return count;
    }

    /// <summary>The repair travels in the stream like any write, so both sides agree afterwards.</summary>
    /// <returns>False if the range has changed since it was checked, or if the content does not differ.</returns>
    public bool TryRepair(Node node, RangeRepair repair)
    {
        var (offset, present) = (repair.Offset, new byte[repair.Content.Length]);
        using var file = nodes.OpenForChange(node, offset, offset + present.Length);
        using var intent = Announce(node, file, offset, offset + present.Length);
        using var content = node.Content.Enter();
        var metadata = Metadata.From(file);
        if (
            file.Read(present, offset) != present.Length
            || !ScrubHashes
                .Combine(node.Kind, metadata, repair.FileSize, BlockHashes.Hash(present))
                .SequenceEqual(repair.DamagedHash)
            || present.SequenceEqual(repair.Content)
        )
        {
            return false;
        }

        for (var start = 0; start < present.Length; start += BlockHashes.BlockBytes)
        {
            var block = BlockHashes.BlockAt(repair.Content, start);
            if (!block.SequenceEqual(BlockHashes.BlockAt(present, start)))
            {
                file.Write(block, offset + start);
                metadata.ApplyTo(file);
                Record(node, file, new Change(ChangeKind.Write) { Offset = offset + start, Data = block });
            }
        }

        return true;
    }

    public void Resize(Node node, long size)
    {
        using var file = nodes.OpenForChange(node, size, long.MaxValue);
        using var intent = Announce(node, file, size, long.MaxValue);
        using (node.Content.Enter())
        {
            file.Resize(size);
            Record(node, file, new Change(ChangeKind.Resize) { Offset = size });

            // The last page keeps its space, even if all that was written to it is cut off.
            RecordReserved(node, file, size & -Alignment, size);
        }
    }

    public void Allocate(Node node, int mode, long offset, long length)
    {
        const int punchHoleOrZeroRange = 0x12;
        if ((mode & ~(Allocation.KeepSize | punchHoleOrZeroRange)) != 0)
        {
            throw new PosixException(Errno.NotSupported, "fallocate");
        }

        using var file = nodes.OpenForChange(node, offset, offset + length);
        using var intent = Announce(node, file, offset, offset + length);
        using (node.Content.Enter())
        {
            var size = file.Stat().Size;
            try
            {
                Posix.Check(Posix.fallocate(file.Number, mode, offset, length), "fallocate");
                if ((mode & punchHoleOrZeroRange) != 0)
                {
                    Record(node, file, new Change(ChangeKind.Zero) { Offset = offset, Length = length });
                }
            }
            finally
            {
                // The disk tells the result, because a call that runs out of space keeps what it has allocated.
                var grown = file.Stat().Size;
                Record(
                    node,
                    file,
                    grown > size ? new Change(ChangeKind.Resize) { Offset = grown } : new Change(ChangeKind.Touch)
                );
                RecordReserved(node, file, offset, offset + length);
            }
        }
    }

    /// <summary>Queues the resulting metadata as a whole, which covers side effects and calls that fail halfway.</summary>
    public FileStatus ChangeMetadata(Node node, Action<Descriptor> change)
    {
        using var file = nodes.OpenForChange(node);
        using var intent = Announce(node, file, 0, 0);
        using (node.Content.Enter())
        {
            try
            {
                change(file);
                return file.Stat();
            }
            finally
            {
                (node.HasDefaultAcl, node.LacksCapabilities) = (null, false);
                RecordMetadata(node, file);
            }
        }
    }

    private ChangeLog.Intent Announce(Node node, Descriptor file, long start, long end)
    {
        var intent = nodes.Log.Begin();
        try
        {
            nodes.Announce(intent, node, file, start, end);
            return intent;
        }
        catch
        {
            intent.Dispose();
            throw;
        }
    }

    /// <summary>Queues a change under the file's current path. A deleted file does not exist on the standby.</summary>
    private void Record(Node node, Descriptor file, Change change)
    {
        using (names.EnterWithName(node, file))
        {
            // The time is read under the table's lock, so that the last of several parallel writes has the latest.
            names.AppendChange(node, change with { Modified = file.Stat().Modified });
        }
    }

    /// <summary>A write removes the file's capabilities. Before a direct write, the kernel sends no request for that.</summary>
    private IDisposable EnterForWrite(Node node, Descriptor file, long start, long end)
    {
        while (true)
        {
            var range = node.Content.Enter(start, end);
            if (node.LacksCapabilities)
            {
                return range;
            }

            range.Dispose();
            using (node.Content.Enter())
            {
                if (file.GetAttribute(ExtendedAttributes.Capabilities) is not null)
                {
                    file.RemoveAttribute(ExtendedAttributes.Capabilities);
                    RecordMetadata(node, file);
                }

                node.LacksCapabilities = true;
            }
        }
    }

    private void RecordReserved(Node node, Descriptor file, long from, long to)
    {
        foreach (var (start, end) in file.AllocatedIn(from, to))
        {
            Record(node, file, Change.Reserve(start, end));
        }
    }

    /// <summary>The modification time of a folder changes under the table's lock, so the metadata is read under it too.</summary>
    private void RecordMetadata(Node node, Descriptor file)
    {
        using (names.EnterWithName(node, file))
        {
            Record(node, file, new Change(ChangeKind.SetMetadata) { Data = Metadata.ForCopyOf(file).Encode() });
        }
    }

    private static bool IsDirect(bool isWanted, long offset, int length) =>
        isWanted && offset % Alignment == 0 && length % Alignment == 0;
}
