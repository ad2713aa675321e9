using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Applies changes to a folder that no other process writes to, and remembers which blocks it has written. No change can affect
/// anything outside the folder: paths are resolved name by name, and symbolic links are never followed.
/// </summary>
internal sealed class TreePatcher(string root) : IBlockTracker, IDisposable
{
    private readonly Dictionary<ulong, BlockSet> _written = [];

    // The most recently used folder and file stay open, because consecutive changes usually affect the same ones.
    private (string Path, DiskFolder Handle)? _parent;
    private (string Path, SafeFileHandle Handle, BlockSet Written)? _file;

    /// <exception cref="IOException">A disk operation failed.</exception>
    /// <exception cref="InvalidDataException">The change cannot be applied to the folder's current contents.</exception>
    public void Apply(TreeChange change)
    {
        if (change.Kind is ChangeKind.Resize or ChangeKind.Write or ChangeKind.Zero)
        {
            ApplyToContent(change);
            return;
        }

        CloseFile();
        var (parent, name) = change is { Kind: ChangeKind.SetMetadata, Path.Length: 0 }
            ? (OpenParent(""), ".")
            : Resolve(change.Path);
        switch (change.Kind)
        {
            case ChangeKind.Remove:
                Remove(parent, name);
                break;
            case ChangeKind.Create:
                Remove(parent, name);
                Create(parent, name, change);
                break;
            case ChangeKind.Link:
                Remove(parent, name);
                Link(parent, name, change.Text);
                break;
            case ChangeKind.Rename:
                parent.Rename(RequireName(change.Text), name);
                break;
            case ChangeKind.SetMetadata:
                var stat = parent.Stat(name) ?? throw Mismatch();
                _ = WrittenOf(stat);
                change.Metadata.Apply(parent, name, stat.IsLink);
                break;
            default:
                throw Mismatch();
        }
    }

    public BlockSet? FindChanged(string path, SafeFileHandle file, DiskEntry stat, TreeEntry? known) =>
        known?.Inode == stat.Inode ? _written.GetValueOrDefault(stat.Inode) : null;

    public void Dispose()
    {
        CloseFile();
        _parent?.Handle.Dispose();
        _parent = null;
    }

    private static InvalidDataException Mismatch() => new("A received change does not match the files of the copy.");

    private static string RequireName(string name) =>
        name is "" or "." or ".." || name.Any(letter => letter is '/' or '\0' or > '\xff')
            ? throw new InvalidDataException("A change has an invalid file name.")
            : name;

    private static (string Folder, string Name) Split(string path)
    {
        var slash = path.LastIndexOf('/');
        return slash <= 0 ? ("", RequireName(path)) : (path[..slash], RequireName(path[(slash + 1)..]));
    }

    private static void Remove(DiskFolder parent, string name)
    {
        if (parent.Stat(name) is not { } stat)
        {
            return;
        }

        if (stat.IsFolder)
        {
            using var folder = parent.OpenFolder(name) ?? throw Mismatch();
            foreach (var child in folder.Names())
            {
                Remove(folder, child);
            }
        }

        parent.Remove(name, stat.IsFolder);
    }

    private void ApplyToContent(TreeChange change)
    {
        if (_file?.Path != change.Path)
        {
            CloseFile();
            var (parent, name) = Resolve(change.Path);
            var stat = parent.Stat(name) is { IsFile: true } found ? found : throw Mismatch();
            _file = (change.Path, parent.Write(name, isNew: false), WrittenOf(stat));
        }

        var (_, file, written) = _file!.Value;
        try
        {
            Modify(file, written, change);
        }
        catch (IOException failure) when (DiskException.IsDamage(failure))
        {
            // The kernel reads a page before it changes a part of it, so a damaged page must be cut off first. If that loses more
            // than the change restores, the verification fails and the next transfer sends the rest.
            var length = RandomAccess.GetLength(file);
            var offset = Math.Min(length, change.Kind == ChangeKind.Resize ? change.Length : change.Offset);
            Modify(
                file,
                written,
                new TreeChange(ChangeKind.Resize, change.Path, Length: offset - (offset % BlockSet.BlockBytes))
            );
            RandomAccess.SetLength(file, length);
            Modify(file, written, change);
        }
    }

    private static void Modify(SafeFileHandle file, BlockSet written, TreeChange change)
    {
        if (change.Kind == ChangeKind.Resize)
        {
            written.AddFrom(Math.Min(RandomAccess.GetLength(file), change.Length));
            RandomAccess.SetLength(file, change.Length);
            return;
        }

        if (change.Length > BlockSet.ChunkBytes)
        {
            throw Mismatch();
        }

        written.Add(new ByteRange(change.Offset, change.Offset + change.Length));
        Write(file, change);
    }

    private static void Write(SafeFileHandle file, TreeChange change)
    {
        if (change.Kind == ChangeKind.Write)
        {
            RandomAccess.Write(file, change.Data.Span, change.Offset);
        }
        else if (Libc.Allocate((int)file.DangerousGetHandle(), Libc.PunchHole, change.Offset, change.Length) != 0)
        {
            RandomAccess.Write(file, new byte[change.Length], change.Offset);
        }
    }

    private void Create(DiskFolder parent, string name, TreeChange change)
    {
        switch (change.Offset)
        {
            case DiskEntry.FolderKind:
                parent.MakeFolder(name);
                break;
            case DiskEntry.FileKind:
                // Create the file and mark all its blocks as written. The new file may reuse the inode of a deleted file, and
                // must not inherit that file's block hashes.
                var file = parent.Write(name, isNew: true);
                _file = (change.Path, file, WrittenOf(DiskFolder.StatHandle(file)));
                _file.Value.Written.AddFrom(0);
                break;
            case DiskEntry.LinkKind:
                parent.MakeLink(name, change.Text);
                break;
            default:
                parent.MakeNode(name, (uint)change.Offset & DiskEntry.KindBits, (ulong)change.Length);
                break;
        }
    }

    private void Link(DiskFolder parent, string name, string firstPath)
    {
        var (firstFolder, firstName) = Split(firstPath);
        using var folder = OpenFolder(firstFolder);
        if (!folder.TryLink(firstName, parent, name))
        {
            throw new IOException($"A hard link could not be created: {Libc.LastError()}.");
        }
    }

    private BlockSet WrittenOf(DiskEntry stat)
    {
        if (!_written.TryGetValue(stat.Inode, out var blocks))
        {
            _written[stat.Inode] = blocks = new BlockSet();
        }

        return blocks;
    }

    /// <summary>Returns the folder that contains a path. It stays open until the next call or change.</summary>
    public (DiskFolder Parent, string Name) Resolve(string path)
    {
        var (folder, name) = Split(path);
        return (OpenParent(folder), name);
    }

    private DiskFolder OpenParent(string path)
    {
        if (_parent?.Path != path)
        {
            var folder = OpenFolder(path);
            _parent?.Handle.Dispose();
            _parent = (path, folder);
        }

        return _parent!.Value.Handle;
    }

    private DiskFolder OpenFolder(string path)
    {
        var folder = DiskFolder.Open(root);
        foreach (var name in path.Length == 0 ? [] : path.Split('/'))
        {
            using var parent = folder;
            var isFolder = parent.Stat(RequireName(name)) is { IsFolder: true };
            folder = (isFolder ? parent.OpenFolder(name) : null) ?? throw Mismatch();
        }

        return folder;
    }

    private void CloseFile()
    {
        _file?.Handle.Dispose();
        _file = null;
    }
}
