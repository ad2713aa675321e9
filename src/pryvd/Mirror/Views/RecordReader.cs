using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>Reads an <see cref="UndoRecord"/> that a batch, a merge or a sender may be extending. It writes nothing.</summary>
internal sealed class RecordReader : IDisposable
{
    private readonly Descriptor _folder;
    private readonly UndoLog? _log;

    /// <summary>Stays open, so that the index that replaces it has another inode.</summary>
    private readonly Descriptor? _indexFile;

    private readonly UndoIndex _index = new();
    private readonly HashSet<int> _verifiedParts = [];
    private readonly (ulong Folder, ulong? Log, ulong? Index) _inodes;
    private Descriptor? _blocks;

    /// <param name="folder">The record's folder.</param>
    public RecordReader(Descriptor folder, long point)
    {
        (_folder, Point) = (folder.Share(), point);
        try
        {
            // A sender replaces the index before it deletes its log.
            _log = UndoLog.TryOpen(folder);
            _indexFile = folder.TryOpen(UndoIndex.FileName, Posix.ReadOnly);
            _blocks = folder.TryOpen(UndoRecord.BlocksName, Posix.ReadOnly);
            _inodes = (folder.Stat().Inode, _log?.Inode, _indexFile?.Stat().Inode);
            if (_indexFile is not null)
            {
                CountLostNames(CheckedFile.Decode(_indexFile, UndoIndex.FileName, _index.Decode));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public long Point { get; }

    public Dictionary<ulong, SavedFile> Files => _index.Files;

    /// <summary>How many names each file has lost through a removal or a rename.</summary>
    public Dictionary<ulong, uint> LostNames { get; } = [];

    /// <summary>Reads what a sender has added.</summary>
    /// <returns>False if the record must be opened again.</returns>
    public bool TryRefresh(Descriptor history)
    {
        var additions = _log?.ReadNew() ?? [];
        var isInterrupted = _log?.IsInterrupted() == true;
        var found = (
            history.Find($"{Point}")?.Inode ?? 0,
            _folder.Find(UndoLog.FileName)?.Inode,
            _folder.Find(UndoIndex.FileName)?.Inode
        );
        if (found != _inodes)
        {
            return false;
        }

        if (isInterrupted)
        {
            throw new IOException(UndoLog.InterruptedMessage);
        }

        foreach (var addition in additions)
        {
            Add(addition);
        }

        return true;
    }

    /// <summary>Reads saved blocks, and verifies each of their parts once.</summary>
    public void ReadBlocks(Span<byte> buffer, long offset, Span<byte> scratch)
    {
        var blocks = _blocks ??= _folder.Open(UndoRecord.BlocksName, Posix.ReadOnly);
        var found = _index.Parts.BinarySearch((offset + 1, 0));
        for (var part = found < 0 ? ~found : found; part < _index.Parts.Count; part++)
        {
            if (!_verifiedParts.Contains(part))
            {
                _index.VerifyPart(blocks, part, scratch);
                _verifiedParts.Add(part);
            }

            if (_index.Parts[part].End >= offset + buffer.Length)
            {
                break;
            }
        }

        blocks.ReadExactly(buffer, offset);
    }

    public void Dispose()
    {
        _blocks?.Dispose();
        _indexFile?.Dispose();
        _log?.Dispose();
        _folder.Dispose();
    }

    private void Add(byte[] addition)
    {
        var reader = new ByteReader(addition);
        CountLostNames(new UndoIndex().Decode(ref reader));
        _index.AddLogged(addition);
    }

    private void CountLostNames(UndoIndex index)
    {
        foreach (var inode in index.Files.Values.SelectMany(file => file.Entries.Values).Where(inode => inode != 0))
        {
            LostNames[inode] = LostNames.GetValueOrDefault(inode) + 1;
        }
    }
}
