using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Data;

/// <summary>A file in the data that an instance left behind at a failover.</summary>
/// <param name="Path">Relative to the data folder, with one character per byte.</param>
/// <param name="Written">The modification time in nanoseconds.</param>
/// <param name="IsMissing">Whether the live data has neither this path nor a database that the file belongs to.</param>
internal sealed record LostFile(string Path, long Length, long Written, bool IsMissing = false)
{
    public string DisplayPath => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(Path));

    public static void WriteAll(Stream output, IEnumerable<LostFile> files)
    {
        using var writer = new BinaryWriter(new BufferedStream(output));
        foreach (var file in files)
        {
            writer.Write(true);
            writer.Write(file.Path);
            writer.Write(file.Length);
            writer.Write(file.Written);
            writer.Write(file.IsMissing);
        }

        writer.Write(false);
    }

    /// <exception cref="IOException">The list is incomplete.</exception>
    public static List<LostFile> ReadAll(Stream input)
    {
        var (reader, files) = (new BinaryReader(new BufferedStream(input)), new List<LostFile>());
        while (reader.ReadBoolean())
        {
            files.Add(new LostFile(reader.ReadString(), reader.ReadInt64(), reader.ReadInt64(), reader.ReadBoolean()));
        }

        return files;
    }
}

/// <summary>
/// Finds the files that an instance wrote shortly before a failover, and adds chosen ones to its live data. The instance runs
/// meanwhile and may be hostile, so no link is followed, and nothing that exists is changed.
/// </summary>
internal static class LostFiles
{
    /// <summary>The most files that one listing may have, which bounds the memory of the daemon that passes it on.</summary>
    public const int MaxFiles = 100_000;

    private const string OwnPrefix = ".pryvd";
    private const string TemporaryName = ".pryvd-recovering";
    private const long NanosPerMs = 1_000_000;
    private const int BufferBytes = 1 << 20;
    private const int EmptyPath = 0x1000;
    private const uint PermissionBits = 0xfff;

    /// <summary>Lists the regular files of a retired folder that changed at or after the given time.</summary>
    public static List<LostFile> List(string folder, long sinceMs)
    {
        using var root = DiskFolder.Open(folder);
        var files = new List<LostFile>();
        Visit(root, "", depth: 0);
        return files;

        void Visit(DiskFolder parent, string prefix, int depth)
        {
            foreach (var name in parent.Names().Where(name => depth > 0 || !IsOwn(name)).Order(StringComparer.Ordinal))
            {
                var stat = parent.Stat(name);
                if (stat is { IsFile: true } && stat.Changed / NanosPerMs >= sinceMs)
                {
                    files.Add(new LostFile(prefix + name, stat.Length, stat.Written));
                }

                if (files.Count > MaxFiles || depth > Manifests.MaxDepth)
                {
                    throw new IOException($"more than {MaxFiles} files have changed, or the folders are nested too deeply");
                }

                using var inner = stat is { IsFolder: true } ? parent.OpenFolder(name) : null;
                if (inner is not null)
                {
                    Visit(inner, $"{prefix}{name}/", depth + 1);
                }
            }
        }
    }

    /// <summary>Returns the files that the live data lacks, or has with another size or modification time.</summary>
    public static IEnumerable<LostFile> Compare(string home, IEnumerable<LostFile> files)
    {
        foreach (var file in files)
        {
            var names = NamesOf(file.Path);
            using var parent = OpenFolder(home, names[..^1], create: null);
            var live = parent?.Stat(names[^1]);
            if (live is null || (live.Length, live.Written / NanosPerMs) != (file.Length, file.Written / NanosPerMs))
            {
                yield return file with
                {
                    IsMissing = live is null && !BelongsToDatabase(home, names),
                };
            }
        }
    }

    /// <summary>Writes each file with the owners and modes of the folders above it.</summary>
    public static void Send(string folder, IEnumerable<LostFile> files, Stream output)
    {
        using var writer = new BinaryWriter(new BufferedStream(output, BufferBytes));
        using var root = DiskFolder.Open(folder);
        foreach (var file in files)
        {
            var names = NamesOf(file.Path);
            using var content = new FileStream(
                root.OpenBelow(names) ?? throw new IOException("a file has disappeared"),
                FileAccess.Read
            );
            writer.Write(true);
            writer.Write(file.Path);
            for (var depth = 0; depth < names.Length; depth++)
            {
                using var parent = OpenFolder(folder, names[..depth], create: null)!;
                Ownership.From(DiskFolder.StatHandle(parent.Handle)).Write(writer);
            }

            var stat = DiskFolder.StatHandle(content.SafeFileHandle);
            Ownership.From(stat).Write(writer);
            writer.Write(stat.Written);
            writer.Write(stat.Length);
            Copy(content, writer.BaseStream, stat.Length);
        }

        writer.Write(false);
    }

    /// <summary>Adds the files of <see cref="Send"/> to the live data. Each appears complete or not at all.</summary>
    public static void Receive(string home, Stream input)
    {
        using var reader = new BinaryReader(new BufferedStream(input, BufferBytes));
        var liveRoot = FileStat.FromPath(home) ?? throw new IOException($"{home} does not exist");
        while (reader.ReadBoolean())
        {
            var names = NamesOf(reader.ReadString());

            // The user of a program may have another id on this node.
            var read = Enumerable.Range(0, names.Length + 1).Select(_ => Ownership.Read(reader)).ToList();
            var owners = read.ConvertAll(item => item.User == read[0].User ? item with { User = liveRoot.Owner } : item);
            var (written, length) = (reader.ReadInt64(), reader.ReadInt64());
            using var parent = OpenFolder(home, names[..^1], create: depth => owners[depth + 1])
                ?? throw new IOException("the live data has a file or a link in the place of a folder");
            if (parent.Stat(TemporaryName) is not null)
            {
                parent.Remove(TemporaryName, isFolder: false);
            }

            using var content = new FileStream(parent.Write(TemporaryName, isNew: true), FileAccess.Write, bufferSize: 0);
            try
            {
                Copy(reader.BaseStream, content, length);
                owners[^1].Apply(content.SafeFileHandle);
                File.SetLastWriteTimeUtc(content.SafeFileHandle, FileTime.ToDate(written).UtcDateTime);
                DurableFile.Flush(content.SafeFileHandle, home);
                if (!parent.TryLink(TemporaryName, parent, names[^1]))
                {
                    throw new IOException($"a file could not be added: {Libc.LastError()}");
                }
            }
            finally
            {
                parent.Remove(TemporaryName, isFolder: false);
            }
        }

        DurableFile.FlushAll(home);
    }

    private static bool BelongsToDatabase(string home, string[] names)
    {
        for (var depth = 0; depth < names.Length; depth++)
        {
            using var folder = OpenFolder(home, names[..depth], create: null);
            if (folder is null)
            {
                return false;
            }

            var isParent = depth == names.Length - 1;
            if (DatabaseFiles.IsDatabaseFolder(folder) || (isParent && DatabaseFiles.WouldJoinDatabase(folder, names[^1])))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsOwn(string name) => name.StartsWith(OwnPrefix, StringComparison.Ordinal);

    private static string[] NamesOf(string path)
    {
        var names = path.Split('/');
        var isValid =
            !IsOwn(names[0])
            && Array.TrueForAll(names, name =>
                name is not ("" or "." or "..") && !name.Any(letter => letter is '\0' or > '\xff')
            );
        return isValid ? names : throw new InvalidDataException("A file has an invalid name.");
    }

    /// <param name="create">Returns the owner of the missing folder at a depth. If null, no folder is created.</param>
    /// <returns>Null if a name is missing or is no folder.</returns>
    private static DiskFolder? OpenFolder(string root, string[] names, Func<int, Ownership>? create)
    {
        var folder = DiskFolder.Open(root);
        for (var depth = 0; depth < names.Length && folder is not null; depth++)
        {
            using var parent = folder;
            var isNew = create is not null && parent.Stat(names[depth]) is null;
            if (isNew)
            {
                parent.MakeFolder(names[depth]);
            }

            folder = parent.Stat(names[depth]) is { IsFolder: true } ? parent.OpenFolder(names[depth]) : null;
            if (isNew && folder is not null && DiskFolder.StatHandle(folder.Handle).IsFolder)
            {
                create!(depth).Apply(folder.Handle);
            }
        }

        return folder;
    }

    private static void Copy(Stream from, Stream to, long length)
    {
        var buffer = new byte[Math.Min(BufferBytes, length)];
        for (var remaining = length; remaining > 0; remaining -= buffer.Length)
        {
            var part = buffer.AsSpan(0, (int)Math.Min(buffer.Length, remaining));
            from.ReadExactly(part);
            to.Write(part);
        }
    }

    private readonly record struct Ownership(uint User, uint Group, uint Mode)
    {
        public static Ownership From(DiskEntry stat) => new(stat.User, stat.Group, stat.Mode & PermissionBits);

        public static Ownership Read(BinaryReader reader) =>
            new(reader.ReadUInt32(), reader.ReadUInt32(), reader.ReadUInt32() & PermissionBits);

        public void Write(BinaryWriter writer)
        {
            writer.Write(User);
            writer.Write(Group);
            writer.Write(Mode);
        }

        public void Apply(SafeFileHandle file)
        {
            if (Libc.ChangeOwnerIn(file, [0], User, Group, EmptyPath) != 0)
            {
                throw new IOException($"the owner of a file could not be set: {Libc.LastError()}");
            }

            File.SetUnixFileMode(file, (UnixFileMode)Mode);
        }
    }
}
