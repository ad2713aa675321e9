using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Makes the standby equal to the folder while the service writes. Once the names are equal, the service's changes are streamed
/// as usual, and the differing blocks go between them. One pass is therefore enough under any load.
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
    /// <summary>How many ranges the receiver hashes in advance.</summary>
    private const int MaxRequests = 16;

    /// <summary>Leaves most of the queue to the service.</summary>
    private const long MaxUnreceivedBytes = FlowControl.MaxUnreceivedBytes / 4;

    private const int PollIntervalMs = 2;

    private readonly BlockHashes _blocks = new();
    private readonly NameOperations _names = new(nodes, outbox);

    /// <summary>The end of the last block of the current file that is not all zeros.</summary>
    private long _dataEnd;

    /// <summary>The offsets of the current file's unreadable blocks. The standby keeps what it has there.</summary>
    private readonly List<long> _unreadable = [];

    /// <summary>Receives the changes of a former home since this tree's promotion. They are complete when the list is.</summary>
    public required ByteWriter StandbyChanges { get; init; }

    /// <summary>Set while the names are equal and files remain to be compared.</summary>
    public CatchUpPlan? Plan { get; set; }

    /// <param name="place">The state of the standby's data, if it knows one.</param>
    public void Run(StreamPlace place)
    {
        var request = Link.Begin(MessageKind.ListFiles);
        link.Send(nodes.Log.FindOrigin() is { } origin ? request.Write(origin) : request);
        nodes.Log.FlushEarlierWrites();
        nodes.WithAllNames(() => SendNames(new NameDiff(ReceiveList()), place), cancel);
        Finish();
    }

    /// <summary>Compares the remaining files of the plan.</summary>
    public void Finish()
    {
        var files = Plan!.Remaining();
        outbox.Progress = new CatchUpProgress(Plan.TotalFiles - files.Count, Plan.TotalFiles, Bytes: 0);
        using var hashes = RequestHashes(files).GetEnumerator();
        foreach (var file in files)
        {
            SendFile(file, hashes);
            Plan.FinishFile();
            outbox.Progress = outbox.Progress with { Files = outbox.Progress.Files + 1 };
        }

        WaitUntilReceived(outbox.End);
        link.Send(Link.Begin(MessageKind.EndCatchUp).Write(nodes.Log.Intents));
        outbox.Progress = null;
        Plan.Dispose();
        Plan = null;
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

    private List<ListedFile> ReceiveList()
    {
        var files = new List<ListedFile>();
        while (replies.Take(cancel) is { Length: > 0 } reply)
        {
            files.AddRange(ListedFile.DecodeAll(new ByteReader(reply)));
        }

        return files;
    }

    private ContentFilter? CreateFilter(StreamPlace place)
    {
        if (StandbyChanges.Length == 0)
        {
            return nodes.Log.Since(place) is { } changes ? new ContentFilter(changes, standby: null) : null;
        }

        var reader = new ByteReader(StandbyChanges.Written);
        return nodes.Log.SinceOrigin() is { } own ? new ContentFilter(own, ChangeSet.Decode(ref reader)) : null;
    }

    private IEnumerable<FileToCompare> Narrow(List<FileToCompare> files, ContentFilter filter, long start)
    {
        foreach (var compared in files)
        {
            cancel.ThrowIfCancellationRequested();
            using var file = nodes.TryOpen(compared.Node);
            if (file is not null && filter.Narrow(compared, file, start) is { } narrowed)
            {
                yield return narrowed;
            }
        }
    }

    private void SendNames(NameDiff diff, StreamPlace place)
    {
        long start;
        ContentFilter? filter;
        HashSet<FileId>? changed;
        lock (nodes.Gate)
        {
            (filter, changed) = (CreateFilter(place), place.Stream == outbox.Stream ? outbox.ChangedSince(place.Position) : null);
            diff.Compare(nodes.Root, changed, filter);
            start = outbox.Restart(diff.AddChanges);
        }

        MirrorLog.Write(
            $"The standby needs a catch-up. Comparing {(filter is null && changed is null ? "all" : "the changed")} files."
        );
        link.Send(
            Link.Begin(MessageKind.BeginCatchUp)
                .Write(outbox.Stream)
                .Write(start)
                .Write(diff.Files.Exists(file => file.StandbyBytes > 0))
        );
        outbox.StartSending(start);
        outbox.Progress = new CatchUpProgress(Files: 0, diff.Files.Count, Bytes: 0);
        Plan = new CatchUpPlan(
            nodes,
            start,
            filter is null ? diff.Files : [.. Narrow(diff.Files, filter, start)],
            diff.Files.Count
        );
    }

    /// <summary>Yields the standby's hashes for each range of each file.</summary>
    private IEnumerable<byte[]> RequestHashes(List<FileToCompare> files)
    {
        var outstanding = 0;
        foreach (var file in files)
        {
            foreach (var offset in RangesOf(file))
            {
                link.Send(Link.Begin(MessageKind.HashRange).WriteText(file.Counterpart!.Path).Write(offset));
                if (++outstanding == MaxRequests)
                {
                    outstanding--;
                    yield return replies.Take(cancel);
                }
            }
        }

        for (; outstanding > 0; outstanding--)
        {
            yield return replies.Take(cancel);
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
            outbox.Progress = outbox.Progress! with { Bytes = outbox.Progress.Bytes + range.Length };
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
            Plan!.Offset = offset + BlockHashes.RangeBytes;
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
