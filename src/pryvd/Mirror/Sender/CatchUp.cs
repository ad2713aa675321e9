using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Makes the standby equal to the folder while the service writes. Once the names in a folder are equal, the service's changes
/// there are streamed as usual, and the differing blocks go between them. One pass is therefore enough under any load.
/// </summary>
/// <param name="replies">The bodies of the receiver's replies, in order.</param>
internal sealed class CatchUp(
    NodeTable nodes,
    Outbox outbox,
    Link link,
    BlockingCollection<byte[]> replies,
    BlockRepair repair,
    CancellationToken cancel
)
{
    /// <summary>How much the receiver hashes in advance.</summary>
    private const long MaxRequestedBytes = 16 << 20;

    /// <summary>A small file costs a seek, and counts as this much.</summary>
    private const long MinBytesPerRequest = 128 << 10;

    /// <summary>Leaves most of the queue to the service.</summary>
    private const long MaxUnreceivedBytes = FlowControl.MaxUnreceivedBytes / 4;

    /// <summary>Comparing the holes of a smaller file costs less than a further round trip.</summary>
    private const long MinSparseBytes = 256 << 20;

    private const int PollIntervalMs = 2;

    private readonly BlockHashes _blocks = new();
    private readonly NameOperations _names = new(nodes, outbox);

    /// <summary>The end of the last block of the current file that is not all zeros.</summary>
    private long _dataEnd;

    /// <summary>The offsets of the current file's unreadable blocks. The standby keeps what it has there.</summary>
    private readonly List<long> _unreadable = [];

    private CatchUpPlan Plan => nodes.Plan!;

    /// <param name="place">The state of the standby's data, if it knows one.</param>
    /// <param name="pins">Whether the standby keeps that state as a point.</param>
    public void Begin(StreamPlace place, bool pins)
    {
        var root = StandbyListing.Open(link, Receive, nodes.Log.FindOrigin());
        nodes.Log.FlushEarlierWrites();
        lock (nodes.Gate)
        {
            nodes.Plan = new CatchUpPlan(nodes, outbox.Stream, outbox.Restart())
            {
                Filter = nodes.Log.Watch(root.Changes is null ? place : null),
            };
            Plan.Add(new FileToCompare(nodes.Root, root));
        }

        MirrorLog.Write($"The standby needs a catch-up. Comparing {(Plan.Filter is null ? "all" : "the changed")} files.");
        link.Send(Link.Begin(MessageKind.BeginCatchUp).Write(outbox.Stream).Write(Plan.Start).Write(true).Write(pins));
        outbox.StartSending(Plan.Start);
    }

    /// <summary>Works through the plan, which an earlier connection may have begun.</summary>
    public void Finish()
    {
        var folders = new FolderComparison(nodes, outbox, Plan, path => StandbyListing.List(path, link, Receive));
        for (var holdsTree = true; ; )
        {
            outbox.Progress = Plan.Progress;
            WaitUntilReceived(outbox.End - MaxUnreceivedBytes);
            if (holdsTree && !Locked(() => Plan.NeedsPreviousTree))
            {
                link.Send(Link.Begin(MessageKind.ReleaseTree));
                holdsTree = false;
            }

            if (Plan.Removing.Count > 0)
            {
                folders.RemoveNext();
            }
            else if (Locked(() => Plan is { Surplus.Count: > 0, HasComparisons: false, Current.Count: 0 }))
            {
                folders.ReuseSurplus();
                Locked(Plan.BeginRemoval);
            }
            else if (Locked(Plan.Advance))
            {
                SendCurrent(folders);
            }
            else
            {
                break;
            }
        }

        WaitUntilReceived(outbox.End);
        link.Send(Link.Begin(MessageKind.EndCatchUp).Write(nodes.Log.Intents));
        outbox.Progress = null;
        Plan.Dispose();
    }

    private static IEnumerable<long> RangesOf(FileToCompare file)
    {
        for (var offset = file.From; offset < file.StandbyBytes; offset += BlockHashes.RangeBytes)
        {
            if (file.Ranges?.Contains(offset) != false)
            {
                yield return offset;
            }
        }
    }

    private byte[] Receive() => replies.Take(cancel);

    private bool Locked(Func<bool> use)
    {
        using var table = nodes.Gate.EnterScope();
        return use();
    }

    private void SendCurrent(FolderComparison folders)
    {
        var files = Plan.Current.Select(file => file.Node.Kind.IsFolder ? Visit(folders, file) : Narrow(file)).ToList();
        using var hashes = RequestHashes(files.OfType<FileToCompare>()).GetEnumerator();
        foreach (var file in files)
        {
            if (file is not null)
            {
                SendFile(file, hashes);
            }

            using var table = nodes.Gate.EnterScope();
            Plan.FinishFile();
        }
    }

    /// <returns>The folder, if its metadata may differ.</returns>
    private static FileToCompare? Visit(FolderComparison folders, FileToCompare folder)
    {
        if (folders.TrySkip(folder))
        {
            return null;
        }

        folders.Compare(folder);
        return folder;
    }

    private FileToCompare? Narrow(FileToCompare compared)
    {
        var isLarge = compared.StandbyBytes >= MinSparseBytes;
        using var file = Plan.Filter is not null || isLarge ? nodes.TryOpen(compared.Node) : null;
        if (file is null)
        {
            return compared;
        }

        var narrowed = Plan.Filter is { } filter ? filter.Narrow(compared, file, Plan.Start) : compared;
        return isLarge && narrowed is not null ? WithoutCommonHoles(narrowed, file) : narrowed;
    }

    /// <summary>Data that the service writes into a hole from now on is streamed.</summary>
    private FileToCompare WithoutCommonHoles(FileToCompare compared, Descriptor file)
    {
        if (DataMap.Read(file) is not { } own)
        {
            return compared;
        }

        link.Send(
            Link.Begin(MessageKind.HashRange).WriteText(compared.Counterpart!.Path).Write(compared.StandbyBytes).Write(true)
        );
        var reply = new ByteReader(Receive());
        if (reply.Rest.IsEmpty)
        {
            return compared;
        }

        var ranges = new ChangedRanges();
        foreach (var offset in own.Concat(reply.ReadList((ref item) => item.Read<long>())))
        {
            if (compared.Ranges?.Contains(offset) != false)
            {
                ranges.Add(offset, offset + BlockHashes.RangeBytes);
            }
        }

        return compared with
        {
            Ranges = ranges,
        };
    }

    /// <summary>Yields the standby's hashes for each range of each file.</summary>
    private IEnumerable<byte[]> RequestHashes(IEnumerable<FileToCompare> files)
    {
        var (requests, bytes) = (new Queue<long>(), 0L);
        foreach (var file in files)
        {
            foreach (var offset in RangesOf(file))
            {
                link.Send(Link.Begin(MessageKind.HashRange).WriteText(file.Counterpart!.Path).Write(offset));
                var size = Math.Clamp(file.StandbyBytes - offset, MinBytesPerRequest, BlockHashes.RangeBytes);
                requests.Enqueue(size);
                for (bytes += size; bytes >= MaxRequestedBytes; bytes -= requests.Dequeue())
                {
                    yield return Receive();
                }
            }
        }

        while (requests.TryDequeue(out _))
        {
            yield return Receive();
        }
    }

    private void SendFile(FileToCompare compared, IEnumerator<byte[]> hashes)
    {
        using var file = nodes.TryOpen(compared.Node);
        var size = file is null ? 0 : SendMetadata(compared, file);
        _dataEnd = 0;
        foreach (var offset in RangesOf(compared))
        {
            hashes.MoveNext();
            if (offset < size)
            {
                SendRange(compared.Node, file!, offset, MemoryMarshal.Cast<byte, UInt128>(hashes.Current));
            }
        }

        // Beyond the end of the standby's file, holes are equal already. Data that is appended from now on is streamed.
        var next = Math.Max(compared.From, (compared.StandbyBytes + BlockHashes.RangeBytes - 1) & -BlockHashes.RangeBytes);
        while (next < size && file!.NextData(next) is var offset && offset < size)
        {
            SendRange(compared.Node, file, offset, []);
            next = offset + BlockHashes.RangeBytes;
        }

        if (_unreadable.Count > 0)
        {
            var repaired = _unreadable.Count(offset => repair.TryRepair(compared, file!, offset));
            repair.Report(PathOf(compared.Node), isRepaired: repaired == _unreadable.Count);
            _unreadable.Clear();
        }

        if (file is not null && compared.Node.Kind.IsRegular)
        {
            using var content = compared.Node.Content.Enter();
            var nextPage = (_dataEnd + ContentOperations.Alignment - 1) & -ContentOperations.Alignment;
            SendReserved(compared.Node, file, nextPage, long.MaxValue);
        }
    }

    private string PathOf(Node node)
    {
        using var table = nodes.Gate.EnterScope();
        return nodes.PathOf(node) ?? "";
    }

    /// <summary>Zeros are not sent, but the space that the file has for them must be reserved. The caller has locked the file.</summary>
    private void SendReserved(Node node, Descriptor file, long from, long to)
    {
        foreach (var (start, end) in from < to ? file.AllocatedIn(from, to) : [])
        {
            _names.AppendIfNamed(node, Change.Reserve(start, end) with { Modified = file.Stat().Modified });
        }
    }

    /// <returns>The size of a regular file, or else 0.</returns>
    private long SendMetadata(FileToCompare compared, Descriptor file)
    {
        WaitUntilReceived(outbox.End - MaxUnreceivedBytes);
        using var content = compared.Node.Content.Enter();

        // The modification time of a folder changes under the table's lock.
        using var names = nodes.Gate.EnterScope();
        var (metadata, size) = (Metadata.ForCopyOf(file), compared.Node.Kind.IsRegular ? file.Stat().Size : 0);
        if (size != compared.StandbyBytes)
        {
            _names.AppendIfNamed(compared.Node, new Change(ChangeKind.Resize) { Offset = size, Modified = metadata.Modified });
        }

        if (metadata.Hash() != compared.Counterpart?.MetadataHash)
        {
            _names.AppendIfNamed(compared.Node, new Change(ChangeKind.SetMetadata) { Data = metadata.Encode() });
        }

        return size;
    }

    /// <summary>
    /// The hashes describe the standby before the catch-up. A block with the same hash needs nothing: each of its bytes was
    /// either written on both sides since then, or is still the same on both.
    /// </summary>
    private void SendRange(Node node, Descriptor file, long offset, ReadOnlySpan<UInt128> standbyHashes)
    {
        WaitUntilReceived(outbox.End - MaxUnreceivedBytes);
        using (node.Content.Enter())
        {
            var range = _blocks.Read(file, offset, out var unreadable);
            outbox.Progress = Plan.Progress = Plan.Progress with { Bytes = Plan.Progress.Bytes + range.Length };
            var modified = file.Stat().Modified;
            for (var index = 0; index < standbyHashes.Length || index * BlockHashes.BlockBytes < range.Length; index++)
            {
                var start = index * BlockHashes.BlockBytes;
                if (BlockHashes.IsUnreadable(unreadable, start))
                {
                    _unreadable.Add(offset + start);
                    continue;
                }

                var block = BlockHashes.BlockAt(range, start);
                var hash = BlockHashes.Hash(block);
                if (hash != (index < standbyHashes.Length ? standbyHashes[index] : 0))
                {
                    var change =
                        hash == 0
                            ? new Change(ChangeKind.Zero) { Length = BlockHashes.BlockBytes }
                            : new Change(ChangeKind.Write) { Data = block };
                    _names.AppendIfNamed(node, change with { Offset = offset + start, Modified = modified });
                }

                if (hash != 0)
                {
                    SendReserved(node, file, _dataEnd, offset + start);
                    _dataEnd = offset + start + block.Length;
                }
            }
        }

        // Unreadable blocks are repaired at the end of their file, so another connection must find them again.
        if (_unreadable.Count == 0)
        {
            Plan.Current.Peek().From = offset + BlockHashes.RangeBytes;
        }
    }

    private void WaitUntilReceived(long position)
    {
        while (outbox.Received < position && !cancel.IsCancellationRequested)
        {
            cancel.WaitHandle.WaitOne(PollIntervalMs);
        }

        cancel.ThrowIfCancellationRequested();
    }
}
