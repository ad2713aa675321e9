using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;

namespace Pryvd.Mirror.Views;

/// <summary>A file of a point, with one of the names that it had then.</summary>
/// <param name="Parent">Null for the root.</param>
internal sealed record PointFile(ulong Inode, PointFile? Parent, string Name)
{
    public string Path => Parent is null ? "" : $"{Parent.Path}/{Name}";
}

/// <summary>The file as it is now, wherever it has moved.</summary>
/// <param name="handle">Opened with O_PATH.</param>
internal sealed class PresentFile(Descriptor handle, bool isInTrash) : IDisposable
{
    private Descriptor? _content;

    public Descriptor Handle => handle;

    public bool IsInTrash => isInTrash;

    public Descriptor Content => _content ??= handle.Reopen(Posix.ReadOnly);

    public void Dispose()
    {
        _content?.Dispose();
        handle.Dispose();
    }
}

/// <summary>
/// Finds the files of a point by inode: under their old name, in a trash, or else by listing all folders once. The history keeps
/// deleted files, so an inode never stands for another file.
/// </summary>
/// <param name="roots">The tree, and the folder in which a batch keeps files between two names.</param>
internal sealed class FileLocator(List<Descriptor> roots, PointRecords records) : IDisposable
{
    private const int MaxOpenFiles = 256;

    /// <summary>A search misses a file that moves meanwhile.</summary>
    private const int MaxSearches = 8;

    private readonly Dictionary<ulong, PresentFile> _open = [];
    private readonly Queue<ulong> _openOrder = [];
    private readonly Dictionary<ulong, (Descriptor Root, string Path)> _moved = [];

    /// <summary>The result is valid until the next call.</summary>
    public PresentFile Open(PointFile file)
    {
        if (_open.TryGetValue(file.Inode, out var present))
        {
            return present;
        }

        present = Find(file);
        if (_openOrder.Count == MaxOpenFiles && _open.Remove(_openOrder.Dequeue(), out var oldest))
        {
            oldest.Dispose();
        }

        _openOrder.Enqueue(file.Inode);
        return _open[file.Inode] = present;
    }

    public void Dispose()
    {
        _open.Values.ToList().ForEach(file => file.Dispose());
        roots.ForEach(root => root.Dispose());
    }

    private static PresentFile? TryOpen(Descriptor folder, string name, ulong inode, bool isInTrash = false)
    {
        using var handle = folder.TryOpen(name, Posix.PathOnly);
        return handle?.Stat().Inode == inode ? new PresentFile(handle.Share(), isInTrash) : null;
    }

    private static Descriptor? TryOpenFolder(Descriptor root, string path)
    {
        try
        {
            return root.OpenFolder(path);
        }
        catch (PosixException failure) when (failure.Error is Errno.NoEntry or Errno.NotFolder or Errno.Loop)
        {
            return null;
        }
    }

    private PresentFile Find(PointFile file)
    {
        if (roots is [var tree, ..])
        {
            var inPlace = file.Parent is null
                ? TryOpen(tree, ".", file.Inode)
                : TryOpen(Open(file.Parent).Handle, file.Name, file.Inode);
            if (inPlace is not null)
            {
                return inPlace;
            }
        }

        for (var searches = 0; searches <= MaxSearches; searches++)
        {
            records.Refresh();
            var likely = records.All.Where(record => record.LostNames.ContainsKey(file.Inode)).Select(record => record.Point);
            var found = FindMoved(file.Inode)
                ?? FindTrashed(file.Inode, likely)
                ?? FindTrashed(file.Inode, records.History.Points)
                ?? Search(file.Inode);
            if (found is not null)
            {
                return found;
            }
        }

        throw new InvalidDataException("a file of the standby's history is missing");
    }

    private PresentFile? FindMoved(ulong inode)
    {
        if (!_moved.TryGetValue(inode, out var place))
        {
            return null;
        }

        var (parent, name) = TreePath.Split(place.Path);
        using var folder = TryOpenFolder(place.Root, parent);
        return folder is null ? null : TryOpen(folder, name, inode);
    }

    /// <summary>A merge moves deleted files to an older point, so the newest is tried first.</summary>
    private PresentFile? FindTrashed(ulong inode, IEnumerable<long> points) =>
        points
            .Reverse()
            .SelectMany(point => History.TrashedPaths(point, inode))
            .Select(path => TryOpen(records.History.Folder, path, inode, isInTrash: true))
            .FirstOrDefault(found => found is not null);

    /// <summary>Reads only names, and notes the places of all files that have lost a name.</summary>
    private PresentFile? Search(ulong wanted)
    {
        var moved = records.All.SelectMany(record => record.LostNames.Keys).ToHashSet();
        PresentFile? found = null;
        var pending = new Stack<(Descriptor Root, string Path)>(roots.Select(root => (root, "")).Reverse());
        while (pending.TryPop(out var item))
        {
            using var folder = TryOpenFolder(item.Root, item.Path);
            foreach (var (name, inode, mayBeFolder) in folder?.Entries() ?? [])
            {
                if (inode == wanted)
                {
                    found ??= TryOpen(folder!, name, inode);
                }

                if (moved.Contains(inode))
                {
                    _moved[inode] = (item.Root, TreePath.Join(item.Path, name));
                }

                if (mayBeFolder)
                {
                    pending.Push((item.Root, TreePath.Join(item.Path, name)));
                }
            }
        }

        return found;
    }
}
