using System.Formats.Tar;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Client;

/// <summary>Converts between local files and the tar archives of <c>pryvd cp</c>, and counts the files.</summary>
/// <param name="reportSkipped">Receives the names of devices, pipes and markers that are left out.</param>
internal sealed class FileArchive(Action<string> reportSkipped, CancellationToken cancel)
{
    private const UnixFileMode Permissions = (UnixFileMode)0x1ff;
    private const UnixFileMode OwnerAccess = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private static readonly EnumerationOptions AllEntries = new() { AttributesToSkip = 0, IgnoreInaccessible = false };

    private readonly byte[] _buffer = new byte[256 << 10];

    /// <summary>The folders that were checked and created. No later entry can replace one.</summary>
    private readonly HashSet<string> _folders = [];

    public int Files { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>Includes the part of the current file that has been written.</summary>
    public long Position { get; private set; }

    /// <summary>The paths that were unpacked, relative to the target. Each is empty or begins with a separator.</summary>
    public Dictionary<string, TarEntry> Unpacked { get; } = [];

    /// <param name="name">The name of the source in the archive, or empty for only the content of a folder.</param>
    public void Pack(string source, string name, Stream output)
    {
        var archive = new TarOutput(output);
        (Files, Bytes) = (0, 0);
        RequireNoMarker(name);
        Add(Directory.Exists(source) ? new DirectoryInfo(source) : new FileInfo(source), name);
        archive.Complete();

        void Add(FileSystemInfo item, string path)
        {
            cancel.ThrowIfCancellationRequested();
            TarOutput.RequireText(path);
            if (path == HomePath.MarkerName)
            {
                reportSkipped(path);
                return;
            }

            if (item is FileInfo { LinkTarget: null, Length: > 0 } file)
            {
                var entry = new GnuTarEntry(TarEntryType.RegularFile, path) { ModificationTime = file.LastWriteTimeUtc };
                entry.Mode = OperatingSystem.IsWindows() ? entry.Mode : file.UnixFileMode;
                using var content = file.OpenRead();
                archive.Add(entry, content, file.Length);
            }
            else if (path.Length > 0)
            {
                archive.Add(item.FullName, path);
            }

            if (item is FileInfo { LinkTarget: null } counted)
            {
                Count(counted.Length);
            }
            else if (item is DirectoryInfo folder && (folder.LinkTarget is null || path.Length == 0))
            {
                foreach (var child in folder.EnumerateFileSystemInfos("*", AllEntries))
                {
                    Add(child, path.Length == 0 ? child.Name : $"{path}/{child.Name}");
                }
            }
        }
    }

    /// <summary>Turns a download from a copy into an upload with the same owners.</summary>
    /// <param name="name">The new name of the source, or empty for only the content of a folder.</param>
    public void Repack(FilesHeader header, Stream input, string name, Stream output)
    {
        var archive = new TarOutput(output);
        (Files, Bytes) = (0, 0);
        RequireNoMarker(name);
        var entry = new GnuTarEntry(header.PlainFile ? TarEntryType.RegularFile : TarEntryType.Directory, $"./{name}")
        {
            Mode = (UnixFileMode)header.Mode,
            Uid = (int)header.User,
            Gid = (int)header.Group,
            ModificationTime = DateTimeOffset.FromUnixTimeMilliseconds(header.WrittenMs),
        };
        if (header.PlainFile)
        {
            archive.Add(entry, input, header.Bytes);
            Count(header.Bytes);
        }
        else
        {
            // The archive of a backup does not contain the folder itself.
            if (header.HasBytes)
            {
                archive.Add(entry);
            }

            Rename(input, HomePath.Split(header.Root), name, archive);
        }

        // The download may still fail after its last entry.
        input.CopyTo(Stream.Null);
        archive.Complete();
    }

    /// <summary>Unpacks all of an archive or nothing. A container made it, so nothing is written outside the target.</summary>
    /// <param name="root">The name in the archive that becomes the target.</param>
    /// <exception cref="IOException">A file cannot be written, or the archive is incomplete.</exception>
    /// <exception cref="InvalidDataException">The archive is invalid.</exception>
    public async Task UnpackAsync(Stream input, string root, string target)
    {
        // The target may be a mount point, or the only folder that the user may write to.
        var staging = Path.Combine(
            IsFolder(target) ? target : Path.GetDirectoryName(target)!,
            $".pryvd-{Path.GetRandomFileName()}"
        );
        Directory.CreateDirectory(staging);
        try
        {
            var staged = Path.Combine(staging, "new");
            await ExtractAsync(input, root, staged);
            foreach (var (from, to) in PlanMoves(staged, target).ToList())
            {
                Replace(from, to);
            }
        }
        finally
        {
            DeleteStaging(staging);
        }
    }

    private static void RequireNoMarker(string name)
    {
        if (name == HomePath.MarkerName)
        {
            throw new InvalidDataException($"pryvd uses the name {name} for the marker of a data folder. Choose another name");
        }
    }

    /// <summary>Whether an entry would be the marker if the copied folder is a data folder, or becomes the content of one.</summary>
    private static bool IsMarker(TarEntry entry, string[] prefix) =>
        entry.EntryType != TarEntryType.Directory && HomePath.Split(entry.Name).SequenceEqual([.. prefix, HomePath.MarkerName]);

    /// <summary><see cref="DirectoryTree"/> needs Linux. Only this process writes here, and all names are text.</summary>
    public static void DeleteStaging(string path)
    {
        if (!IsFolder(path))
        {
            File.Delete(path);
            return;
        }

        Array.ForEach(Directory.GetFileSystemEntries(path, "*", AllEntries), DeleteStaging);
        Directory.Delete(path);
    }

    private static bool IsFolder(string path) => Directory.Exists(path) && !IsLink(path);

    /// <summary>Returns the renames that merge a new entry into the target.</summary>
    private static IEnumerable<(string From, string To)> PlanMoves(string from, string to)
    {
        if (IsFolder(from) && IsFolder(to))
        {
            return Directory
                .EnumerateFileSystemEntries(from, "*", AllEntries)
                .SelectMany(child => PlanMoves(child, Path.Combine(to, Path.GetFileName(child))));
        }

        return Path.Exists(to) && IsFolder(from) != IsFolder(to)
            ? throw new IOException($"{to} is a folder on one side, and a file or a link on the other")
            : [(from, to)];
    }

    private static void Replace(string from, string to)
    {
        if (IsLink(to) || IsLink(from))
        {
            File.Delete(to);
        }

        if (new FileInfo(from).LinkTarget is { } link)
        {
            File.CreateSymbolicLink(to, link);
        }
        else if (Directory.Exists(from))
        {
            Directory.Move(from, to);
        }
        else
        {
            File.Move(from, to, overwrite: true);
        }
    }

    private void Rename(Stream input, string[] prefix, string name, TarOutput archive)
    {
        using var filter = new PaxFilter(input);
        using var reader = new TarReader(filter, leaveOpen: true);
        while (filter.Complete(reader.GetNextEntry()) is { } old)
        {
            if (IsMarker(old, prefix))
            {
                reportSkipped(HomePath.MarkerName);
                continue;
            }

            var entry = new GnuTarEntry(old.EntryType, NameOf(old.Name))
            {
                Mode = old.Mode,
                Uid = old.Uid,
                Gid = old.Gid,
                ModificationTime = old.ModificationTime,
            };
            if (old.EntryType == TarEntryType.RegularFile)
            {
                archive.Add(entry, old.DataStream ?? Stream.Null, old.Length);
                Count(old.Length);
                continue;
            }

            if (old.LinkName.Length > 0)
            {
                entry.LinkName = old.EntryType == TarEntryType.HardLink ? NameOf(old.LinkName) : old.LinkName;
            }

            archive.Add(entry);
        }

        string NameOf(string path) =>
            string.Join('/', HomePath.Split(path).Skip(prefix.Length).Prepend(name.Length == 0 ? "." : name));
    }

    /// <param name="target">A new path in a folder that only this process writes to.</param>
    public Task ExtractAsync(Stream input, string root, string target) => Task.Run(() => Extract(input, root, target));

    /// <summary>Synchronous, because each asynchronous file operation would wait for another thread.</summary>
    private void Extract(Stream input, string root, string target)
    {
        var prefix = HomePath.Split(root);
        _folders.Clear();
        using var filter = new PaxFilter(input);
        using var reader = new TarReader(filter, leaveOpen: true);
        while (filter.Complete(reader.GetNextEntry()) is { } entry)
        {
            cancel.ThrowIfCancellationRequested();
            var path = PathOf(TarOutput.RequireText(entry.Name), prefix, target);
            if (IsMarker(entry, prefix))
            {
                reportSkipped(HomePath.MarkerName);
                continue;
            }

            if (path != target && Path.Exists(path))
            {
                throw new InvalidDataException(
                    $"two files would get the name '{entry.Name}' here; this disk may ignore the case of names"
                );
            }

            switch (entry.EntryType)
            {
                case TarEntryType.Directory:
                    CreateFolder(path, entry.Mode);
                    break;
                case TarEntryType.RegularFile or TarEntryType.V7RegularFile:
                    Create(entry.DataStream ?? Stream.Null, path, entry.Mode, entry.ModificationTime);
                    break;
                case TarEntryType.SymbolicLink when path == target:
                    // The next copy to this destination would follow the link.
                    throw new InvalidDataException($"'{entry.Name}' is a link; copy its target {entry.LinkName} instead");
                case TarEntryType.SymbolicLink:
                    File.CreateSymbolicLink(path, TarOutput.RequireText(entry.LinkName));
                    break;
                case TarEntryType.HardLink when PathOf(entry.LinkName, prefix, target) is var first && !IsLink(first):
                    using (var content = File.OpenRead(first))
                    {
                        Create(content, path, entry.Mode, entry.ModificationTime);
                    }

                    break;
                default:
                    reportSkipped(entry.Name);
                    continue;
            }

            Unpacked[path[target.Length..]] = entry;
        }

        input.CopyTo(Stream.Null);
    }

    /// <summary>Replaces a file, or the link in its place, once all content has arrived.</summary>
    public async Task WriteAsync(Stream content, string path, UnixFileMode mode, DateTimeOffset written)
    {
        var partial = Path.Combine(Path.GetDirectoryName(path)!, $".pryvd-{Path.GetRandomFileName()}");
        try
        {
            await Task.Run(() => Create(content, partial, mode, written));
            Replace(partial, path);
        }
        finally
        {
            File.Delete(partial);
        }
    }

    private void Create(Stream content, string path, UnixFileMode mode, DateTimeOffset written)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode & Permissions;
        }

        using var file = new FileStream(path, options);
        for (int read; (read = content.Read(_buffer, 0, _buffer.Length)) > 0; Position += read)
        {
            cancel.ThrowIfCancellationRequested();
            file.Write(_buffer, 0, read);
        }

        Count(file.Position);
        File.SetLastWriteTimeUtc(file.SafeFileHandle, written.UtcDateTime);
    }

    private static bool IsLink(string path) => new FileInfo(path).LinkTarget is not null;

    /// <summary>Returns the local path of an entry, and creates the folders above it.</summary>
    private string PathOf(string name, string[] prefix, string target)
    {
        var names = HomePath.Split(name);
        var isForeign = OperatingSystem.IsWindows() && name.AsSpan().ContainsAny('\\', ':');
        if (isForeign || !HomePath.IsValid(name) || !names.AsSpan().StartsWith(prefix))
        {
            throw new InvalidDataException($"the name '{name}' is not below the requested path");
        }

        var path = target;
        foreach (var next in names[prefix.Length..])
        {
            if (_folders.Add(path))
            {
                if (IsLink(path))
                {
                    throw new InvalidDataException($"'{name}' would be written through the link {path}");
                }

                Directory.CreateDirectory(path);
            }

            path = Path.Combine(path, next);
        }

        return path;
    }

    private static void CreateFolder(string path, UnixFileMode mode)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path);
        }
        else
        {
            Directory.CreateDirectory(path, (mode & Permissions) | OwnerAccess);
        }
    }

    private void Count(long bytes)
    {
        Files++;
        Bytes += bytes;
    }
}
