using System.Formats.Tar;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Client;

/// <summary>Converts between local files and the tar archives of <c>pryvd cp</c>, and counts the files.</summary>
/// <param name="reportSkipped">Receives the names of devices and pipes in an archive.</param>
internal sealed class FileArchive(Action<string> reportSkipped, CancellationToken cancel)
{
    private const UnixFileMode Permissions = (UnixFileMode)0x1ff;
    private const UnixFileMode OwnerAccess = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private static readonly EnumerationOptions AllEntries = new() { AttributesToSkip = 0, IgnoreInaccessible = false };

    public int Files { get; private set; }

    public long Bytes { get; private set; }

    /// <param name="name">The name of the source in the archive, or empty for only the content of a folder.</param>
    public async Task PackAsync(string source, string name, Stream output)
    {
        await using var writer = new TarWriter(output, TarEntryFormat.Gnu, leaveOpen: true);
        await AddAsync(Directory.Exists(source) ? new DirectoryInfo(source) : new FileInfo(source), name);

        async Task AddAsync(FileSystemInfo item, string path)
        {
            if (path.Length > 0)
            {
                await writer.WriteEntryAsync(item.FullName, path, cancel);
            }

            if (item is FileInfo { LinkTarget: null } file)
            {
                Count(file.Length);
            }
            else if (item is DirectoryInfo folder && (folder.LinkTarget is null || path.Length == 0))
            {
                foreach (var child in folder.EnumerateFileSystemInfos("*", AllEntries))
                {
                    await AddAsync(child, path.Length == 0 ? child.Name : $"{path}/{child.Name}");
                }
            }
        }
    }

    /// <summary>Unpacks an archive. A container made it, so nothing is written outside the target or through a link.</summary>
    /// <param name="root">The name in the archive that becomes the target.</param>
    /// <exception cref="IOException">A file cannot be written, or the archive is incomplete.</exception>
    /// <exception cref="InvalidDataException">The archive is invalid.</exception>
    public async Task UnpackAsync(Stream input, string root, string target)
    {
        var prefix = HomePath.Split(root);
        await using var reader = new TarReader(input, leaveOpen: true);
        while (await reader.GetNextEntryAsync(copyData: false, cancel) is { } entry)
        {
            var path = PathOf(entry.Name, prefix, target);
            switch (entry.EntryType)
            {
                case TarEntryType.Directory:
                    CreateFolder(path, entry.Mode);
                    break;
                case TarEntryType.RegularFile or TarEntryType.V7RegularFile:
                    await WriteAsync(entry.DataStream ?? Stream.Null, path, entry.Mode, entry.ModificationTime);
                    break;
                case TarEntryType.SymbolicLink when path == target:
                    // The next copy to this destination would follow the link.
                    throw new InvalidDataException($"'{entry.Name}' is a link; copy its target {entry.LinkName} instead");
                case TarEntryType.SymbolicLink:
                    File.Delete(path);
                    File.CreateSymbolicLink(path, entry.LinkName);
                    break;
                case TarEntryType.HardLink when PathOf(entry.LinkName, prefix, target) is var first && !IsLink(first):
                    await using (var content = File.OpenRead(first))
                    {
                        await WriteAsync(content, path, entry.Mode, entry.ModificationTime);
                    }

                    break;
                default:
                    reportSkipped(entry.Name);
                    break;
            }
        }

        await input.CopyToAsync(Stream.Null, cancel);
    }

    /// <summary>Replaces a file, or the link in its place, once all content has arrived.</summary>
    public async Task WriteAsync(Stream content, string path, UnixFileMode mode, DateTimeOffset written)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode & Permissions;
        }

        var partial = Path.Combine(Path.GetDirectoryName(path)!, $".pryvd-{Path.GetRandomFileName()}");
        try
        {
            await using (var file = new FileStream(partial, options))
            {
                await content.CopyToAsync(file, cancel);
                Count(file.Position);
            }

            File.SetLastWriteTimeUtc(partial, written.UtcDateTime);
            if (IsLink(path))
            {
                File.Delete(path);
            }

            File.Move(partial, path, overwrite: true);
        }
        finally
        {
            File.Delete(partial);
        }
    }

    private static bool IsLink(string path) => new FileInfo(path).LinkTarget is not null;

    /// <summary>Returns the local path of an entry, and creates the folders above it.</summary>
    private static string PathOf(string name, string[] prefix, string target)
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
            if (IsLink(path))
            {
                throw new InvalidDataException($"'{name}' would be written through the link {path}");
            }

            Directory.CreateDirectory(path);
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
