using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Reads the folder from the disk, and puts its hashes into the stream. The receiver checks each one at the same position, so
/// nothing is paused and the standby stays in sync.
/// </summary>
internal sealed class Scrub(NodeTable nodes, Outbox outbox, long bytesPerSecond, CancellationToken cancel)
{
    /// <summary>A small file costs a seek, and counts as this much for the rate.</summary>
    private const int MinBytesPerRead = 32 << 10;

    private readonly NameOperations _names = new(nodes, outbox);
    private readonly BlockHashes _blocks = new();
    private double _delayMs;

    public void Run(long id)
    {
        // Each node on the stack has a reference, which keeps it in the table.
        var open = new Stack<(Node Node, Queue<string> Names)>([(nodes.Root, new(Check(nodes.Root)))]);
        try
        {
            while (open.TryPeek(out var current))
            {
                if (!current.Names.TryDequeue(out var name))
                {
                    _names.Forget(open.Pop().Node, 1);
                }
                else if (nodes.Lookup(current.Node, name, references: 1, out _) is { } entry)
                {
                    open.Push((entry, []));
                    Check(entry).ForEach(open.Peek().Names.Enqueue);
                }
            }
        }
        finally
        {
            open.ToList().ForEach(item => _names.Forget(item.Node, 1));
        }

        _names.AppendIfNamed(nodes.Root, new Change(ChangeKind.EndScrub) { Offset = id });
    }

    /// <returns>The names in a folder.</returns>
    private List<string> Check(Node node)
    {
        using var file = nodes.Open(node);
        if (node.Kind.IsRegular)
        {
            for (
                long offset = 0, size = file.Stat().Size;
                offset == 0 || offset < size;
                offset = file.NextData(offset + BlockHashes.RangeBytes)
            )
            {
                Throttle(CheckRange(node, file, offset));
            }

            return [];
        }

        // The first listing fills the cache, so that the lock is not held while the disk is read.
        Throttle(node.Kind.IsFolder ? file.Names().Count : 0);
        using var content = node.Content.Enter();
        using var table = nodes.Gate.EnterScope();
        var names = node.Kind.IsFolder ? file.Names() : [];
        var hash = ScrubHashes.Combine(node.Kind, Metadata.WithoutAttributes(file.Stat()), size: 0, ScrubHashes.HashNames(names));
        _names.AppendIfNamed(node, new Change(ChangeKind.Check) { Data = hash });
        return names;
    }

    /// <returns>The number of bytes that were read.</returns>
    private int CheckRange(Node node, Descriptor file, long offset)
    {
        file.DropCache(offset, BlockHashes.RangeBytes);
        using (node.Content.Enter())
        {
            try
            {
                var range = _blocks.Read(file, offset);
                var status = file.Stat();
                var hash = ScrubHashes.Combine(
                    node.Kind,
                    Metadata.WithoutAttributes(status),
                    status.Size,
                    BlockHashes.Hash(range)
                );
                _names.AppendIfNamed(node, new Change(ChangeKind.Check) { Offset = offset, Data = hash });
                return range.Length;
            }
            catch (PosixException failure) when (failure.Error == Errno.InputOutput)
            {
                _names.AppendIfNamed(node, new Change(ChangeKind.Check) { Offset = offset });
                return 0;
            }
        }
    }

    private void Throttle(int bytes)
    {
        _delayMs += 1_000.0 * Math.Max(bytes, MinBytesPerRead) / bytesPerSecond;
        cancel.WaitHandle.WaitOne((int)_delayMs);
        cancel.ThrowIfCancellationRequested();
        _delayMs %= 1;
    }
}
