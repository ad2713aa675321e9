using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pryvd.Cli.Folders;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// Packs a local folder or file into an archive for the nodes. The same content always produces the same archive, on any machine.
/// </summary>
internal static partial class LocalBundle
{
    /// <summary>Begins the name of the folder in which a download waits. It is never sent.</summary>
    public const string StagingPrefix = ".pryvd-pull-";

    /// <summary>Maximum size of a folder that a compose import uploads.</summary>
    private const long MaxImportedBytes = 2L << 30;

    private const int BufferBytes = 64 << 10;
    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;

    /// <summary>
    /// The file mode of all archive entries when packing on Windows, because Windows files have no execute permission bit.
    /// </summary>
    private const UnixFileMode DefaultMode = (UnixFileMode)0b111_101_101;

    /// <summary>Hashes the archive of a folder or file.</summary>
    public static async Task<Packed> PackAsync(string path, Selection selection, CancellationToken stop)
    {
        // The cluster usually has the archive already, so it is not stored.
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var size = 0L;
        await FileTransfer.ConnectAsync(
            output => Task.Run(() => Write(output, path, selection), stop),
            async input =>
            {
                var buffer = new byte[BufferBytes];
                for (int read; (read = await input.ReadAsync(buffer, stop)) > 0; size += read)
                {
                    hash.AppendData(buffer, 0, read);
                }
            }
        );
        return new Packed(Convert.ToHexStringLower(hash.GetHashAndReset()), size, () => Pack(path, selection));
    }

    /// <summary>Summarizes the content of a folder or file. Stops at the first problem found.</summary>
    public static LocalContent Inspect(string path) => Inspect(Path.Exists(path) ? Entries(path) : []);

    public static LocalContent Inspect(IEnumerable<(string Path, FileSystemInfo Entry)> entries)
    {
        var content = new LocalContent(0);
        var bytes = 0L;
        try
        {
            foreach (var (path, entry) in entries)
            {
                var size = entry is FileInfo { LinkTarget: null } file ? file.Length : 0;
                var isDatabase =
                    DatabasePaths.IsMarker(entry.Name) || (size > 0 && entry.Name.EndsWith("-wal", StringComparison.Ordinal));
                bytes += size;
                content = content with
                {
                    Files = content.Files + (entry is DirectoryInfo { LinkTarget: null } ? 0 : 1),
                    HasLinks = content.HasLinks || entry.LinkTarget is not null,
                    SecretFiles =
                        size > 0 && SecretFileName().IsMatch(entry.Name) ? [.. content.SecretFiles, path] : content.SecretFiles,
                    DatabaseFile = isDatabase ? entry.Name : content.DatabaseFile,
                };
                if (bytes > MaxImportedBytes)
                {
                    return content with { Obstacle = $"is larger than {MaxImportedBytes >> 30} GiB" };
                }
            }

            return content;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return content with { Obstacle = "cannot be read by this user" };
        }
    }

    /// <summary>Returns the archive as a temporary file that is deleted when it is closed.</summary>
    /// <exception cref="CliException">A file cannot be read.</exception>
    internal static FileStream Pack(string path, Selection selection)
    {
        var archive = new FileStream(
            Path.GetTempFileName(),
            FileMode.Open,
            FileAccess.ReadWrite,
            FileShare.None,
            BufferBytes,
            FileOptions.DeleteOnClose
        );
        try
        {
            Write(archive, path, selection);
            archive.Position = 0;
            return archive;
        }
        catch (CliException)
        {
            archive.Dispose();
            throw;
        }
    }

    public static CliException Unreadable(string path, Exception failure) =>
        CliException.Failed($"{path} cannot be packed for the nodes: {failure.Message}");

    private static void Write(Stream archive, string path, Selection selection)
    {
        try
        {
            using (var writer = new TarWriter(archive, TarEntryFormat.Gnu, leaveOpen: true))
            {
                foreach (var (name, entry) in Entries(path, selection.Included))
                {
                    using var content = selection.Hidden.Contains(name) ? null : OpenContent(entry);
                    var header = EntryOf(BundleSpec.RootEntry + name, entry);
                    if (content is not null)
                    {
                        header.DataStream = content;
                    }

                    writer.WriteEntry(header);
                }

                if (selection.Kept.Count > 0)
                {
                    var kept = selection.Kept.ToDictionary(name => name, _ => "");
                    WriteList(writer, BundleSpec.KeptEntry, Model.StringMapJson.Format(kept));
                }

                if (selection.Layer is not null)
                {
                    WriteList(writer, BundleLayer.Entry, new BundleIndex([], [], selection.Layer).Format());
                }
            }

            archive.Flush();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(path, failure);
        }
    }

    private static void WriteList(TarWriter writer, string name, byte[] list)
    {
        using var content = new MemoryStream(list);
        writer.WriteEntry(
            new GnuTarEntry(TarEntryType.RegularFile, name) { ModificationTime = DateTimeOffset.UnixEpoch, DataStream = content }
        );
    }

    public static UnixFileMode ModeOf(FileSystemInfo source) =>
        OperatingSystem.IsWindows() || source.LinkTarget is not null ? DefaultMode : source.UnixFileMode & Permissions;

    /// <summary>A pipe or a socket has no length and is packed as an empty file, because opening it could block.</summary>
    public static FileStream? OpenContent(FileSystemInfo source) =>
        source is FileInfo { LinkTarget: null, Length: > 0 } file ? file.OpenRead() : null;

    public static GnuTarEntry EntryOf(string name, FileSystemInfo source)
    {
        var type = source switch
        {
            { LinkTarget: not null } => TarEntryType.SymbolicLink,
            DirectoryInfo => TarEntryType.Directory,
            _ => TarEntryType.RegularFile,
        };
        var entry = new GnuTarEntry(type, name) { Mode = ModeOf(source), ModificationTime = DateTimeOffset.UnixEpoch };
        if (source.LinkTarget is { } target)
        {
            entry.LinkName = ComposeFolder.ToComposePath(target);
        }

        return entry;
    }

    public static void Add(TarOutput archive, TarEntry entry, FileSystemInfo source)
    {
        using var content = OpenContent(source);
        if (content is null)
        {
            archive.Add(entry);
        }
        else
        {
            archive.Add(entry, content, content.Length);
        }
    }

    /// <summary>
    /// Lists the files and folders below a path in a deterministic order. If the path itself is a symbolic link, it is followed.
    /// Links below the path are not followed, which matches the behavior of a bind mount.
    /// </summary>
    /// <param name="included">The paths to list, with the folders above them. Null for all.</param>
    public static IEnumerable<(string Path, FileSystemInfo Entry)> Entries(string path, IReadOnlySet<string>? included = null)
    {
        FileSystemInfo top = Directory.Exists(path)
            ? new DirectoryInfo(Path.TrimEndingDirectorySeparator(path))
            : new FileInfo(path);
        var pending = new Stack<(string Path, FileSystemInfo Entry)>();
        pending.Push(("", top.ResolveLinkTarget(returnFinalTarget: true) ?? top));
        while (pending.TryPop(out var next))
        {
            yield return next;
            var children = next.Entry is DirectoryInfo { LinkTarget: null } folder ? folder.GetFileSystemInfos() : [];
            foreach (
                var child in children
                    .Where(child =>
                        child.Name != FetchRecord.FolderName && !child.Name.StartsWith(StagingPrefix, StringComparison.Ordinal)
                    )
                    .OrderByDescending(child => child.Name, StringComparer.Ordinal)
            )
            {
                var name = $"{next.Path}/{child.Name}";
                if (included?.Contains(name) != false)
                {
                    pending.Push((name, child));
                }
            }
        }
    }

    [GeneratedRegex(
        @"(\.(key|p12|pfx|jks|env)|key[0-9]*\.pem|^acme\.json|^id_(rsa|ecdsa|ed25519))\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex SecretFileName();

    /// <param name="Open">Packs the archive again. Null if the cluster already has it.</param>
    internal sealed record Packed(string Sha256, long Size, Func<FileStream>? Open)
    {
        /// <inheritdoc cref="BundleSpec.BaseSha256"/>
        public string BaseSha256 { get; init; } = "";

        public long BaseSize { get; init; }

        public static Packed From(BundleSpec deployed) =>
            new(deployed.Sha256, deployed.Size, Open: null) { BaseSha256 = deployed.BaseSha256, BaseSize = deployed.BaseSize };
    }

    /// <param name="Included">The paths to pack, or null for all.</param>
    /// <param name="Kept">The paths that are left out, but not deleted.</param>
    /// <param name="Hidden">The files that are packed without their content, because other files are mounted over them.</param>
    internal sealed record Selection(
        IReadOnlySet<string>? Included,
        IReadOnlyList<string> Kept,
        IReadOnlyList<string> Hidden,
        BundleLayer? Layer = null
    );
}
