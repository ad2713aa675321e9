using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Reads and changes the content and metadata of files. Different files proceed in parallel.</summary>
internal sealed class ContentOperations(NodeTable nodes, NameOperations names, Outbox outbox)
{
    /// <summary>Direct I/O with this alignment works on every disk.</summary>
    public const int Alignment = 4_096;

    /// <summary>The mount caches what it reads, so larger reads are dropped from the cache of the folder below it.</summary>
    private const int MinUncachedBytes = 64 << 10;

    public int Read(Node node, Span<byte> buffer, long offset, bool isDirect)
    {
        using var file = IsDirect(isDirect, offset, buffer.Length) ? nodes.OpenDirect(node) : nodes.Open(node);
        var count = file.Read(buffer, offset);
        if (!isDirect && count >= MinUncachedBytes)
        {
            file.DropCache(offset, count);
        }

        return count;
    }

    public int Write(Node node, ReadOnlySpan<byte> data, long offset, bool isDirect)
    {
        using var buffered = nodes.OpenForChange(node, offset, offset + data.Length);
        using var file = IsDirect(isDirect, offset, data.Length) ? nodes.OpenDirect(node) : buffered.Share();
        lock (node.Content)
        {
            // A write removes the file's capabilities. Before a direct write, the kernel sends no request for that.
            if (node.HasCapabilities ??= file.GetAttribute(ExtendedAttributes.Capabilities) is not null)
            {
                ChangeMetadata(node, same => same.RemoveAttribute(ExtendedAttributes.Capabilities));
            }

            var count = file.WriteSome(data, offset);
            Record(
                node,
                file,
                new Change(ChangeKind.Write)
                {
                    Offset = offset,
                    Data = data[..count],
                    Modified = file.Stat().Modified,
                }
            );
            return count;
        }
    }

    public void Resize(Node node, long size)
    {
        using var file = nodes.OpenForChange(node, size, long.MaxValue);
        lock (node.Content)
        {
            file.Resize(size);
            RecordSize(node, file);
        }
    }

    public void Allocate(Node node, int mode, long offset, long length)
    {
        const int keepSize = 0x01;
        const int punchHoleOrZeroRange = 0x12;
        if ((mode & ~(keepSize | punchHoleOrZeroRange)) != 0)
        {
            throw new PosixException(Errno.NotSupported, "fallocate");
        }

        using var file = nodes.OpenForChange(node, offset, offset + length);
        lock (node.Content)
        {
            try
            {
                Posix.Check(Posix.fallocate(file.Number, mode, offset, length), "fallocate");
                if ((mode & punchHoleOrZeroRange) != 0)
                {
                    Record(
                        node,
                        file,
                        new Change(ChangeKind.Zero)
                        {
                            Offset = offset,
                            Length = length,
                            Modified = file.Stat().Modified,
                        }
                    );
                }
            }
            finally
            {
                // A call that runs out of space may still have extended the file.
                RecordSize(node, file);
            }
        }
    }

    /// <summary>Queues the resulting metadata as a whole, which covers side effects and calls that fail halfway.</summary>
    public FileStatus ChangeMetadata(Node node, Action<Descriptor> change)
    {
        using var file = nodes.OpenForChange(node);
        lock (node.Content)
        {
            try
            {
                change(file);
                return file.Stat();
            }
            finally
            {
                (node.HasDefaultAcl, node.HasCapabilities) = (null, null);
                Record(node, file, new Change(ChangeKind.SetMetadata) { Data = Metadata.From(file).Encode() });
            }
        }
    }

    /// <summary>Queues a change under the file's current path. A deleted file does not exist on the standby.</summary>
    private void Record(Node node, Descriptor file, Change change)
    {
        using (names.EnterWithName(node, file))
        {
            if (nodes.PathOf(node) is { } path)
            {
                outbox.Append(change with { Path = path }, node.Kind.IsFolder ? null : node);
            }
        }
    }

    private void RecordSize(Node node, Descriptor file)
    {
        var status = file.Stat();
        Record(node, file, new Change(ChangeKind.Resize) { Offset = status.Size, Modified = status.Modified });
    }

    private static bool IsDirect(bool isWanted, long offset, int length) =>
        isWanted && offset % Alignment == 0 && length % Alignment == 0;
}
