using System.Buffers.Binary;
using System.Text;
using static Pryvd.Mirror.Files.Posix;

namespace Pryvd.Mirror.Files;

/// <summary>Calls on the entries of an open folder. Each takes a single name, and none follows a symbolic link.</summary>
internal static unsafe class FolderCalls
{
    public const uint PrivateFile = 0b110_000_000;
    public const uint PrivateFolder = 0b111_000_000;

    public static Descriptor Open(this Descriptor folder, string name, int flags, uint mode = PrivateFile) =>
        new((int)Check(openat(folder.Number, Name(name), flags | NoFollow | NoAccessTime | CloseOnExec, mode), "open"));

    /// <summary>Returns null if the entry does not exist.</summary>
    public static Descriptor? TryOpen(this Descriptor folder, string name, int flags)
    {
        var number = openat(folder.Number, Name(name), flags | NoFollow | NoAccessTime | CloseOnExec, 0);
        return number < 0 && LastError == Errno.NoEntry ? null : new((int)Check(number, "open"));
    }

    /// <summary>Opens an entry of any type. A device or pipe is only referred to, because opening it would have effects.</summary>
    public static Descriptor Open(this Descriptor folder, string name, FileType type, int access = ReadOnly) =>
        folder.Open(
            name,
            type switch
            {
                FileType.Folder => Folder,
                FileType.Regular => access | NonBlocking,
                _ => PathOnly,
            }
        );

    /// <summary>Opens a folder below this one. The empty path is this folder.</summary>
    public static Descriptor OpenFolder(this Descriptor root, string path)
    {
        var current = root.Share();
        foreach (var name in TreePath.Names(path))
        {
            using var parent = current;
            current = parent.Open(name, Folder);
        }

        return current;
    }

    /// <summary>Opens an entry below this folder for reading.</summary>
    public static Descriptor OpenBelow(this Descriptor root, string path)
    {
        if (path.Length == 0)
        {
            return root.Share();
        }

        var (folder, name) = TreePath.Split(path);
        using var parent = root.OpenFolder(folder);
        return parent.Open(name, parent.Find(name)?.Type ?? throw new PosixException(Errno.NoEntry, "open"));
    }

    /// <summary>Opens a subfolder, and creates it durably if it is missing.</summary>
    public static Descriptor EnsureFolder(this Descriptor folder, string name)
    {
        if (!folder.Has(name))
        {
            folder.Make(name, new FileKind(FileType.Folder), PrivateFolder);
            folder.Flush();
        }

        return folder.Open(name, Folder);
    }

    public static FileStatus? Find(this Descriptor folder, string name)
    {
        const int noFollow = 0x100;
        FileStatus status;
        if (statx(folder.Number, Name(name), noFollow, Descriptor.StatusMask, &status) == 0)
        {
            return status;
        }

        return LastError == Errno.NoEntry ? null : throw new PosixException(LastError, "stat");
    }

    public static bool Has(this Descriptor folder, string name) => folder.Find(name) is not null;

    public static FileKind KindOf(this Descriptor folder, string name, in FileStatus status)
    {
        const int maxTargetBytes = 4_096;
        if (status.Type != FileType.Symlink)
        {
            return new FileKind(status.Type, status.Device);
        }

        var target = stackalloc byte[maxTargetBytes];
        var length = (int)Check(readlinkat(folder.Number, Name(name), target, maxTargetBytes), "readlink");
        return new FileKind(FileType.Symlink, Target: Encoding.Latin1.GetString(target, length));
    }

    public static void Make(this Descriptor folder, string name, FileKind kind, uint permissions)
    {
        var result = kind.Type switch
        {
            FileType.Folder => mkdirat(folder.Number, Name(name), permissions),
            FileType.Symlink => symlinkat(Name(kind.Target), folder.Number, Name(name)),
            _ => mknodat(folder.Number, Name(name), (uint)kind.Type | permissions, kind.Device),
        };
        Check(result, "create");
    }

    /// <summary>Creates and opens an entry that only its owner can use.</summary>
    public static Descriptor Create(this Descriptor folder, string name, FileKind kind)
    {
        if (kind.IsRegular)
        {
            return folder.Open(name, ReadWrite | Posix.Create | Exclusive);
        }

        folder.Make(name, kind, PrivateFolder);
        return folder.Open(name, kind.Type);
    }

    /// <summary>Gives an open file a further name in this folder.</summary>
    public static void Link(this Descriptor folder, string name, Descriptor file)
    {
        const int followProcPath = 0x400;
        Check(linkat(CurrentFolder, file.ProcPath, folder.Number, Name(name), followProcPath), "link");
    }

    public static void Rename(this Descriptor folder, string name, Descriptor newFolder, string newName, uint flags = 0) =>
        Check(renameat2(folder.Number, Name(name), newFolder.Number, Name(newName), flags), "rename");

    public static void Remove(this Descriptor folder, string name, bool isFolder = false)
    {
        const int removeFolder = 0x200;
        Check(unlinkat(folder.Number, Name(name), isFolder ? removeFolder : 0), "unlink");
    }

    /// <summary>Deletes an entry with everything below it, if it exists.</summary>
    public static void RemoveAll(this Descriptor folder, string name)
    {
        if (folder.Find(name) is not { } status)
        {
            return;
        }

        if (status.Type == FileType.Folder)
        {
            using var inner = folder.Open(name, Folder);
            inner.Names().ForEach(inner.RemoveAll);
        }

        folder.Remove(name, status.Type == FileType.Folder);
    }

    public static List<string> Names(this Descriptor folder) => folder.Entries().ConvertAll(entry => entry.Name);

    public static List<(string Name, ulong Inode, bool MayBeFolder)> Entries(this Descriptor folder)
    {
        const byte unknownType = 0;
        const byte folderType = 4;
        using var listing = folder.Reopen(Folder);
        Span<byte> buffer = stackalloc byte[16 << 10];
        var found = new List<(string Name, ulong Inode, bool MayBeFolder)>();
        for (var entries = listing.ReadEntries(buffer); !entries.IsEmpty; entries = listing.ReadEntries(buffer))
        {
            while (!entries.IsEmpty)
            {
                var entry = FolderEntry.Take(ref entries);
                found.Add((Encoding.Latin1.GetString(entry.Name), entry.Inode, entry.Type is unknownType or folderType));
            }
        }

        found.RemoveAll(entry => entry.Name is "." or "..");
        return found;
    }

    /// <summary>Reads the next entries for <see cref="FolderEntry.Take"/>. A deleted folder has none.</summary>
    public static ReadOnlySpan<byte> ReadEntries(this Descriptor folder, Span<byte> buffer)
    {
        fixed (byte* start = buffer)
        {
            var count = Posix.ReadEntries(folder.Number, start, buffer.Length);
            return count < 0 && LastError == Errno.NoEntry ? [] : buffer[..(int)Check(count, "readdir")];
        }
    }

    /// <summary>Lists everything below a folder that does not change meanwhile, with parents before their entries.</summary>
    public static IEnumerable<(string Path, Descriptor Parent, string Name, FileStatus Status)> Walk(this Descriptor root)
    {
        var pending = new Stack<string>([""]);
        while (pending.TryPop(out var path))
        {
            using var folder = root.OpenFolder(path);
            foreach (var name in folder.Names())
            {
                var status = folder.Find(name) ?? throw new PosixException(Errno.NoEntry, "stat");
                yield return (TreePath.Join(path, name), folder, name, status);
                if (status.Type == FileType.Folder)
                {
                    pending.Push(TreePath.Join(path, name));
                }
            }
        }
    }
}

/// <summary>The kernel's struct linux_dirent64.</summary>
internal readonly ref struct FolderEntry(ReadOnlySpan<byte> record)
{
    private readonly ReadOnlySpan<byte> _record = record;

    public ulong Inode => BinaryPrimitives.ReadUInt64LittleEndian(_record);

    public long NextOffset => BinaryPrimitives.ReadInt64LittleEndian(_record[8..]);

    public byte Type => _record[18];

    public ReadOnlySpan<byte> Name => _record.Slice(19, _record[19..].IndexOf((byte)0));

    public static FolderEntry Take(scoped ref ReadOnlySpan<byte> entries)
    {
        var length = BinaryPrimitives.ReadUInt16LittleEndian(entries[16..]);
        var entry = new FolderEntry(entries[..length]);
        entries = entries[length..];
        return entry;
    }
}
