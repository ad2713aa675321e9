using System.Globalization;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Earlier states of the tree, on any file system. Each point is a folder with an <see cref="UndoRecord"/>. Its state is the
/// tree with that record and all later ones applied.
/// </summary>
internal sealed class History : IDisposable
{
    private const string TreeName = "tree";
    private const string DeletedName = "deleted";

    private readonly Descriptor _folder;
    private bool _isAbandoned;

    public History(Descriptor folder, Descriptor tree)
    {
        _folder = folder;
        folder.RemoveAll(DeletedName);

        // Inodes mean nothing after the files were copied to another disk.
        var status = tree.Stat();
        var identity = $"{status.Inode} {status.Created.Seconds} {status.Created.Nanoseconds}";
        if (CheckedFile.Read(folder, TreeName, (ref reader) => reader.ReadText()) != identity)
        {
            Clear();
            CheckedFile.Write(folder, TreeName, new ByteWriter().WriteText(identity));
        }
    }

    /// <summary>The ids of the points, oldest first.</summary>
    public List<long> Points =>
        [
            .. _folder
                .Names()
                .Where(name => name.All(char.IsAsciiDigit))
                .Select(name => long.Parse(name, CultureInfo.InvariantCulture))
                .Order(),
        ];

    /// <summary>Makes the present state of the tree a point, which copies nothing.</summary>
    /// <returns>The point's id: the given time, unless an earlier point has a later one.</returns>
    public long Add(long timeMs)
    {
        var id = Math.Max(timeMs, Points.LastOrDefault() + 1);
        _folder.EnsureFolder(NameOf(id)).Dispose();
        return id;
    }

    public UndoRecord? OpenNewest() => !_isAbandoned && Points is [.., var newest] ? Open(newest) : null;

    public UndoRecord Open(long point) => new(_folder, NameOf(point));

    public Descriptor OpenTrash(long point)
    {
        using var folder = _folder.OpenFolder(NameOf(point));
        return folder.EnsureFolder(UndoRecord.TrashName);
    }

    /// <summary>Stops recording, and leaves the slow deletion of all points to a later start or to the daemon.</summary>
    public void Abandon()
    {
        _folder.RemoveAll(TreeName);
        _folder.Flush();
        _isAbandoned = true;
    }

    public void MoveToTrash(Descriptor staging, List<string> names)
    {
        if (names.Count == 0 || Points is not [.., var newest])
        {
            return;
        }

        using var trash = OpenTrash(newest);
        foreach (var name in names)
        {
            if (staging.Find(name) is { } status)
            {
                staging.Rename(name, trash, UndoRecord.TrashedName(status.Inode));
            }
        }
    }

    /// <summary>Deletes a point. The one before it takes over the records that it needs.</summary>
    public void Remove(long point, CancellationToken cancel)
    {
        var older = Points.FindAll(other => other < point);
        try
        {
            if (older is [.., var previous])
            {
                using var kept = Open(previous);
                using var removed = Open(point);
                kept.Absorb(removed, cancel);
            }
        }
        catch (InvalidDataException damage)
        {
            MirrorLog.Write($"Deleting {older.Count} points of the history, because {damage.Message}.");
            older.ForEach(Delete);
        }

        Delete(point);
    }

    public void Clear() => Points.ForEach(Delete);

    public void Dispose() => _folder.Dispose();

    private static string NameOf(long point) => point.ToString(CultureInfo.InvariantCulture);

    private void Delete(long point)
    {
        _folder.RemoveAll(DeletedName);
        _folder.Rename(NameOf(point), _folder, DeletedName);
        _folder.Flush();
        _folder.RemoveAll(DeletedName);
    }
}
