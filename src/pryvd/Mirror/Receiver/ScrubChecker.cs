using System.Collections.Concurrent;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>Compares the hashes of a scrub with the files as they are in the middle of a batch.</summary>
internal sealed class ScrubChecker(Descriptor tree)
{
    /// <summary>Further damage is left to the next scrub.</summary>
    private const int MaxUnsentRepairs = 32;

    private ScrubFindings _found = new(0, 0, 0);
    private string? _differingPath;

    /// <summary>The last scrub that has ended, or null.</summary>
    public ScrubFindings? Result { get; private set; }

    /// <summary>The first file that both sides could read and that differed in that scrub, or null.</summary>
    public string? DifferingPath { get; private set; }

    /// <summary>A promotion must not wait for the reads.</summary>
    public bool IsStopped { get; set; }

    /// <inheritdoc cref="ScrubRequest.Repairs"/>
    public bool Repairs { get; set; }

    public ConcurrentQueue<RangeRepair> UnsentRepairs { get; } = new();

    private byte[] Buffer => field ??= new byte[BlockHashes.RangeBytes];

    public void End(long id)
    {
        (DifferingPath, _differingPath) = (_differingPath, null);
        (Result, _found) = (_found with { Id = id }, new(0, 0, 0));
    }

    /// <param name="file">Null if the standby lacks the file.</param>
    public void Check(in Change change, BatchFile? file, Func<int, Descriptor> segments)
    {
        if (change.Data.IsEmpty)
        {
            _found = _found with { Unreadable = _found.Unreadable + 1 };
        }
        else if (!IsStopped)
        {
            var hash = file is null ? null : HashOf(file, change.Offset, segments);
            if (!change.Data.SequenceEqual(hash))
            {
                _found = _found with { Differences = _found.Differences + 1 };
                _differingPath ??= hash is [] ? null : change.Path;
                if (Repairs && hash is [_, ..] && file!.Kind.IsRegular && file.Size > change.Offset)
                {
                    AddRepair(change, file.Size);
                }
            }
        }
    }

    /// <summary>The buffer still has the range that was just hashed.</summary>
    private void AddRepair(in Change change, long size)
    {
        if (UnsentRepairs.Count < MaxUnsentRepairs)
        {
            var content = Buffer[..(int)Math.Min(size - change.Offset, Buffer.Length)];
            UnsentRepairs.Enqueue(new RangeRepair(change.Path, change.Offset, size, change.Data.ToArray(), content));
            _found = _found with { RepairedPath = _found.RepairedPath ?? change.Path };
        }
    }

    /// <summary>Returns no bytes if the standby's disk cannot read the range.</summary>
    private byte[] HashOf(BatchFile file, long offset, Func<int, Descriptor> segments)
    {
        try
        {
            var content = file.Kind.IsRegular ? HashRange(file, offset, segments) : ScrubHashes.HashNames(file.NamesIn(tree));
            return ScrubHashes.Combine(file.Kind, file.Metadata, file.Size, content);
        }
        catch (PosixException failure) when (failure.Error == Errno.InputOutput)
        {
            return [];
        }
    }

    private UInt128 HashRange(BatchFile file, long offset, Func<int, Descriptor> segments)
    {
        var range = Buffer.AsSpan(0, (int)Math.Clamp(file.Size - offset, 0, Buffer.Length));
        range.Clear();
        if (file.Original is { } original)
        {
            using var content = tree.OpenBelow(original.Path);
            content.DropCache(offset, Buffer.Length);
            content.Read(range, offset);
            content.DropCache(offset, Buffer.Length);
        }

        foreach (var extent in file.Extents.Within(offset, offset + range.Length))
        {
            var part = range.Slice((int)(extent.Start - offset), (int)extent.Length);
            part.Clear();
            if (extent.Source != Extent.Hole)
            {
                segments(extent.Source).ReadExactly(part, extent.SourceOffset);
            }
        }

        return BlockHashes.Hash(range);
    }
}
