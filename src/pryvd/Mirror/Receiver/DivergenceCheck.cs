using System.Numerics;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Looks in the catch-up of a new sender for content that no write explains: it differs from the standby's, although the file has
/// the same size and modification time.
/// </summary>
/// <param name="tree">The standby's files from before the catch-up.</param>
/// <param name="treeTimeMs">The time of the standby's last contact with the previous sender.</param>
internal sealed class DivergenceCheck(Descriptor tree, long treeTimeMs)
{
    /// <summary>A power cut can keep the time of a write and lose its data, but only until the kernel has written that data back.</summary>
    private const long MaxWritebackMs = 10 * 60_000;

    /// <summary>The files that the catch-up changes without a new time, and whether a lost write can explain that.</summary>
    private readonly Dictionary<string, bool> _isExplained = new(StringComparer.Ordinal);

    private readonly ByteWriter _block = new();
    private (string? Path, FileStatus? Status) _last;

    /// <summary>The first file whose difference nothing explains, or null.</summary>
    public string? DivergedPath => _isExplained.FirstOrDefault(file => !file.Value).Key;

    public void Add(ReadOnlySpan<byte> changes)
    {
        for (var reader = new ByteReader(changes); !reader.Rest.IsEmpty; )
        {
            var change = Change.Decode(ref reader);
            if (
                change.Kind is ChangeKind.Write or ChangeKind.Zero or ChangeKind.Resize
                && !_isExplained.GetValueOrDefault(change.Path)
                && Find(change.Path) is { Type: FileType.Regular } status
                && status.Modified == change.Modified
            )
            {
                Check(change, status);
            }
        }
    }

    private void Check(in Change change, in FileStatus status)
    {
        if (change.Kind == ChangeKind.Resize)
        {
            if (change.Offset != status.Size)
            {
                _isExplained[change.Path] = true;
            }
        }
        else if (CountDifferingBits(change) is > 0 and var bits)
        {
            // A lost write changes more than a single bit of a block.
            var isRecent = status.Changed.Seconds * 1_000 > treeTimeMs - MaxWritebackMs;
            _isExplained[change.Path] = isRecent && bits > 1;
        }
    }

    private long CountDifferingBits(in Change change)
    {
        var length = change.Kind == ChangeKind.Write ? change.Data.Length : (int)Math.Min(change.Length, BlockHashes.BlockBytes);
        var block = _block.Clear().Extend(length);
        using var file = tree.OpenBelow(change.Path);
        if (BlockHashes.TryRead(file, block, change.Offset) is not (>= 0 and var count))
        {
            return 0;
        }

        block[count..].Clear();
        long bits = 0;
        for (var index = 0; index < length; index++)
        {
            bits += BitOperations.PopCount((uint)(block[index] ^ (change.Data.IsEmpty ? 0 : change.Data[index])));
        }

        return bits;
    }

    private FileStatus? Find(string path)
    {
        if (path == _last.Path)
        {
            return _last.Status;
        }

        try
        {
            var (parent, name) = TreePath.Split(path);
            using var folder = tree.OpenFolder(parent);
            _last = (path, folder.Find(name));
        }
        catch (PosixException failure) when (failure.Error is Errno.NoEntry or Errno.NotFolder or Errno.Loop)
        {
            _last = (path, null);
        }

        return _last.Status;
    }
}
