using System.Globalization;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Earlier states of the tree, on any file system. Each point is a folder with an <see cref="UndoRecord"/>. Its state is the
/// tree with that record and all later ones applied.
/// </summary>
internal sealed class History(Descriptor folder) : IDisposable
{
    public const string FolderName = "history";

    /// <summary>The daemon keeps the history of an ended standby below this folder for as long as it is valid.</summary>
    public const string FormerParentName = ".history";

    private const string TreeName = "tree";
    private const string DeletedName = "deleted";

    /// <summary>Marks the files in a trash that had further names.</summary>
    private const string LinkedPrefix = "0";

    /// <summary>A pinned point gives way just before the standby would refuse changes, which is at one reserve.</summary>
    private const double PinnedReserves = 1.25;

    /// <summary>A standby that has grown refuses changes half a reserve before the history of any other gives way.</summary>
    private const double GrownReserves = 1.5;

    private readonly Descriptor _folder = folder;
    private string? _damage;

    public Descriptor Folder => _folder;

    public PointPins Pins { get; } = new();

    /// <inheritdoc cref="Control.ReceiverRequest.HasGrown"/>
    public bool HasGrown { get; set; }

    /// <summary>Raises the limits at which this history gives way, and at which its standby refuses changes.</summary>
    public double ExtraReserves => HasGrown ? GrownReserves : 0;

    /// <summary>The ids of the points, oldest first.</summary>
    public List<long> Points =>
        [
            .. _folder
                .Names()
                .Where(name => name.All(char.IsAsciiDigit))
                .Select(name => long.Parse(name, CultureInfo.InvariantCulture))
                .Order(),
        ];

    /// <param name="work">The folder beside a tree.</param>
    public static History OpenIn(string work) => new(Descriptor.OpenPath($"{work}/{FolderName}", Posix.Folder));

    /// <summary>Returns the paths below the history's folder that a deleted file may have.</summary>
    public static string[] TrashedPaths(long point, ulong inode)
    {
        var (trash, name) = ($"{NameOf(point)}/{UndoRecord.TrashName}", UndoRecord.TrashedName(inode));
        return [$"{trash}/{name}", $"{trash}/{LinkedPrefix}{name}"];
    }

    public static string IdentityOf(Descriptor file)
    {
        var status = file.Stat();
        return $"{status.Inode} {status.Created.Seconds} {status.Created.Nanoseconds}";
    }

    /// <summary>Inodes mean nothing for another tree, or after the files were copied to another disk.</summary>
    public bool BelongsTo(Descriptor tree) =>
        CheckedFile.Read(_folder, TreeName, (ref reader) => reader.ReadText()) == IdentityOf(tree);

    /// <summary>Whether the history has been neither moved nor deleted.</summary>
    public bool IsIn(string work) => Descriptor.FindCachedId($"{work}/{FolderName}") == _folder.Stat().Id;

    /// <summary>Whether the history has moved to <c>.history/NAME/WORK/history</c>, as it does at a promotion.</summary>
    public bool IsFormer() =>
        new FileInfo($"/proc/self/fd/{_folder.Number}").LinkTarget?.Split('/') is [.., FormerParentName, _, _, FolderName];

    /// <summary>Whether a sender is adding to the newest record.</summary>
    public bool HasWriter()
    {
        using var log = OpenLog();
        return log?.HasWriter == true;
    }

    /// <summary>Whether the newest record may lack changes, which makes all points useless.</summary>
    public bool IsInterrupted()
    {
        using var log = OpenLog();
        return log?.IsInterrupted() == true;
    }

    /// <summary>Completes the newest record if its sender has crashed.</summary>
    /// <returns>False if the record may lack changes.</returns>
    public bool TryRecover()
    {
        using var log = OpenLog();
        if (log is null)
        {
            return true;
        }

        if (log.HasWriter || log.IsInterrupted())
        {
            return false;
        }

        try
        {
            using var record = OpenNewest()!;
            log.ReadNew().ForEach(record.Index.AddLogged);
            UnlinkLiveFiles(isAfterCrash: true);
            record.EndLog();
            return true;
        }
        catch (InvalidDataException damage)
        {
            _damage = damage.Message;
            return false;
        }
    }

    /// <summary>Deletes the points of any other tree, and those that lack changes of this one.</summary>
    public void AttachTo(Descriptor tree)
    {
        _folder.RemoveAll(DeletedName);
        if (!BelongsTo(tree) || !TryRecover())
        {
            Clear();
            CheckedFile.Write(_folder, TreeName, new ByteWriter().WriteText(IdentityOf(tree)));
        }
    }

    /// <summary>Makes the present state of the tree a point, which copies nothing.</summary>
    /// <returns>The point's id: the given time, unless an earlier point has a later one.</returns>
    public long Add(long timeMs)
    {
        var id = Math.Max(timeMs, Points.LastOrDefault() + 1);
        _folder.EnsureFolder(NameOf(id)).Dispose();
        return id;
    }

    public UndoRecord? OpenNewest() => Points is [.., var newest] ? Open(newest) : null;

    public UndoRecord Open(long point) => new(_folder, NameOf(point));

    public Descriptor OpenTrash(long point)
    {
        using var folder = _folder.OpenFolder(NameOf(point));
        return folder.EnsureFolder(UndoRecord.TrashName);
    }

    public bool HasInTrash(ulong inode) => Points.SelectMany(point => TrashedPaths(point, inode)).Any(_folder.Has);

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
                var prefix = status is { Type: not FileType.Folder, Links: > 1 } ? LinkedPrefix : "";
                staging.Rename(name, trash, prefix + UndoRecord.TrashedName(status.Inode));
            }
        }
    }

    /// <summary>
    /// Removes the history's names of files that are still in the tree, because a service would count them as hard links. Points
    /// find those files in the tree.
    /// </summary>
    /// <param name="isAfterCrash">Whether a sender may have put a file into the trash, and not removed its name.</param>
    public void UnlinkLiveFiles(bool isAfterCrash = false)
    {
        var linked = new Dictionary<ulong, List<(long Point, string Name)>>();
        foreach (var point in Points)
        {
            using var trash = OpenTrash(point);
            foreach (var name in trash.Names())
            {
                var inode = ulong.Parse(name, CultureInfo.InvariantCulture);
                if (
                    name.StartsWith(LinkedPrefix, StringComparison.Ordinal)
                    || (isAfterCrash && trash.Find(name) is { Type: not FileType.Folder, Links: > 1 })
                )
                {
                    linked.TryAdd(inode, []);
                }

                linked.GetValueOrDefault(inode)?.Add((point, name));
            }
        }

        // A deleted file keeps all its names, because the points that have them expire at different times.
        foreach (var names in linked.Values.Where(IsInTree))
        {
            foreach (var (point, name) in names)
            {
                using var trash = OpenTrash(point);
                trash.Remove(name);
            }
        }

        bool IsInTree(List<(long Point, string Name)> names)
        {
            using var trash = OpenTrash(names[0].Point);
            return trash.Find(names[0].Name)?.Links > names.Count;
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

    /// <summary>Deletes the oldest point if the disk is short of space.</summary>
    /// <param name="bytes">The bytes that are about to be written.</param>
    /// <param name="inodes">The files that are about to be created.</param>
    public bool TryGiveWay(long bytes = 0, long inodes = 0)
    {
        if (
            Points is not [var oldest, ..]
            || !DiskSpace.IsShort(_folder, ExtraReserves + (Pins.Contains(oldest) ? PinnedReserves : 2), bytes, inodes)
        )
        {
            return false;
        }

        Pins.FailReaders(point => point == oldest, "the standby's disk has no space for the changes since the reading began");
        Delete(oldest);
        return true;
    }

    public void Clear() => Points.ForEach(Delete);

    /// <summary>Deletes all points, because keeping them would block a batch.</summary>
    public void Abandon(Exception cause)
    {
        if (Points.Count == 0)
        {
            return;
        }

        MirrorLog.Write($"Deleting the history, which blocks a batch: {cause.Message}.");
        Clear();
        if (cause is InvalidDataException or PosixException { Error: Errno.InputOutput })
        {
            _damage = cause.Message;
        }
    }

    /// <summary>Returns the damage that has ended the history since the last call, or null.</summary>
    public string? TakeDamage() => Interlocked.Exchange(ref _damage, null);

    public void Dispose() => _folder.Dispose();

    private static string NameOf(long point) => point.ToString(CultureInfo.InvariantCulture);

    private UndoLog? OpenLog()
    {
        using var record = Points is [.., var newest] ? _folder.TryOpen(NameOf(newest), Posix.Folder) : null;
        return record is null ? null : UndoLog.TryOpen(record);
    }

    private void Delete(long point)
    {
        _folder.RemoveAll(DeletedName);
        _folder.Rename(NameOf(point), _folder, DeletedName);
        _folder.Flush();
        Pins.FailReaders(other => other == point, "that point of the history was deleted");
        _folder.RemoveAll(DeletedName);
    }
}
