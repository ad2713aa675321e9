using System.Diagnostics;
using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Writes the <see cref="HistoryBase"/> of a promoted tree while the service runs. A thread copies all files, and each change first
/// saves what it would overwrite. A failure costs the history, but never fails a call of the service.
/// </summary>
/// <param name="earlier">The bases of earlier failovers.</param>
internal sealed class BaseWriter(HistoryBase saved, List<Descriptor> earlier)
{
    private const int ChunkBytes = HistoryBase.ChunkBytes;

    /// <summary>The thread works for this long at a time, and then leaves the disk to the service for a longer pause.</summary>
    private static readonly TimeSpan WorkTime = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PauseTime = TimeSpan.FromMilliseconds(60);

    /// <summary>No other lock is taken while this one is held.</summary>
    private readonly Lock _gate = new();
    private readonly HashSet<ulong> _createdLater = [];
    private readonly Dictionary<Node, Descriptor> _deleted = [];
    private readonly BlockHashes _buffer = new();
    private readonly ManualResetEventSlim _ended = new();
    private long _resumedAt = Stopwatch.GetTimestamp();

    /// <param name="works">The work folder that the tree had as a standby, and then those of earlier failovers.</param>
    /// <returns>Null if the history belongs to another tree, or cannot be saved.</returns>
    public static BaseWriter? TryCreate(Descriptor root, string[] works)
    {
        try
        {
            using var work = Descriptor.OpenPath(works[0], Posix.Folder);
            using var history = new History(work.OpenFolder(History.FolderName));
            using var folder = work.EnsureFolder($"{HistoryBase.FolderName}.new");
            folder.WaitForLock();
            if (work.Has(HistoryBase.FolderName))
            {
                throw new IOException("an earlier process had begun to save it");
            }

            work.Rename($"{HistoryBase.FolderName}.new", work, HistoryBase.FolderName);
            work.Flush();
            if (!history.BelongsTo(root))
            {
                return null;
            }

            var earlier = works[1..]
                .Select(path => Descriptor.OpenPath($"{path}/{HistoryBase.FolderName}", Posix.Folder))
                .ToList();
            return new BaseWriter(new HistoryBase(folder.Share(), root.Stat().Inode, []), earlier);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            LogLoss(failure);
            return null;
        }
    }

    /// <summary>Saves a file's metadata and entries, and the content in a range.</summary>
    public void BeforeChange(Node node, Descriptor file, long start = 0, long end = 0)
    {
        lock (_gate)
        {
            try
            {
                Save(node, file, start, end);
            }
            catch (IOException failure)
            {
                LogLoss(failure);
                _ended.Set();
            }
        }
    }

    /// <summary>A large file stays open until the thread has copied it.</summary>
    public void BeforeRemove(Node node, Descriptor file)
    {
        lock (_gate)
        {
            BeforeChange(node, file, 0, ChunkBytes);
            if (!_ended.IsSet && SizeOf(node) > ChunkBytes && !_deleted.ContainsKey(node))
            {
                _deleted[node] = file.Share();
            }
        }
    }

    public void OnCreated(Node node)
    {
        lock (_gate)
        {
            _createdLater.Add(node.Id.Inode);
        }
    }

    public void Run(NodeTable nodes)
    {
        try
        {
            nodes.WithAllNames(() => nodes.All().ForEach(node => Copy(node, nodes.TryOpen(node))), CancellationToken.None);
            List<KeyValuePair<Node, Descriptor>> deleted;
            lock (_gate)
            {
                deleted = [.. _deleted];
            }

            deleted.ForEach(item => Copy(item.Key, item.Value.Share()));
            if (End())
            {
                saved.Store();
                MirrorLog.Write("The history from before the failover is saved.");
            }
        }
        catch (IOException failure)
        {
            LogLoss(failure);
            End();
        }

        // Closing would not release the lock, because the writeback thread has a copy of the descriptor.
        saved.Folder.Unlock();
        nodes.Base = null;
        _deleted.Values.Concat(earlier).Append(saved.Folder).ToList().ForEach(file => file.Dispose());
    }

    private static void LogLoss(Exception failure) =>
        MirrorLog.Write($"The history from before the failover is lost: {failure.Message}.");

    /// <returns>False if a failure has ended the work before.</returns>
    private bool End()
    {
        lock (_gate)
        {
            var isIntact = !_ended.IsSet;
            _ended.Set();
            return isIntact;
        }
    }

    private long SizeOf(Node node)
    {
        lock (_gate)
        {
            return _createdLater.Contains(node.Id.Inode) ? 0 : saved.Files.GetValueOrDefault(node.Id.Inode)?.Size ?? 0;
        }
    }

    private void Copy(Node node, Descriptor? opened)
    {
        using var file = opened;
        for (long offset = 0; file is not null && !_ended.IsSet && (offset == 0 || offset < SizeOf(node)); offset += ChunkBytes)
        {
            file.Prefetch(offset + ChunkBytes, ChunkBytes);
            BeforeChange(node, file, offset, offset + 1);
            if (Stopwatch.GetElapsedTime(_resumedAt) > WorkTime)
            {
                _ended.Wait(PauseTime);
                _resumedAt = Stopwatch.GetTimestamp();
            }
        }
    }

    private void Save(Node node, Descriptor file, long start, long end)
    {
        if (_ended.IsSet || _createdLater.Contains(node.Id.Inode))
        {
            return;
        }

        if (!saved.Files.TryGetValue(node.Id.Inode, out var state))
        {
            saved.Files[node.Id.Inode] = state = BaseFile.From(file, node.Kind);
        }

        for (var offset = start - (start % ChunkBytes); offset < Math.Min(end, state.Size); offset += ChunkBytes)
        {
            if (!state.Chunks.ContainsKey(offset))
            {
                var content = _buffer.Read(file, offset).TrimEnd((byte)0);
                state.Chunks[offset] = content.IsEmpty ? 0 : StoreChunk(content);
            }
        }
    }

    private UInt128 StoreChunk(ReadOnlySpan<byte> content)
    {
        var hash = XxHash128.HashToUInt128(content);
        var name = HistoryBase.NameOf(hash);
        if (saved.Folder.Has(name) || earlier.Exists(folder => folder.TryLink(name, saved.Folder)))
        {
            return hash;
        }

        if (DiskSpace.IsShort(saved.Folder, reserves: 2))
        {
            throw new IOException("the disk has no space for it");
        }

        using var chunk = saved.Folder.Create(name, new FileKind(FileType.Regular));
        chunk.Write(content, 0);
        if (content.Length > ChunkBytes / 2)
        {
            // This starts the writeback, so that the service's flushes never wait behind many dirty pages.
            chunk.DropCache(0, 0);
        }

        return hash;
    }
}
