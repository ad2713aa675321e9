using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// Packs a local folder or file into an archive for the nodes. The same content always produces the same archive, on any machine.
/// </summary>
internal static partial class LocalBundle
{
    /// <summary>Maximum size of a folder that a compose import uploads.</summary>
    private const long MaxImportedBytes = 2L << 30;

    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;

    /// <summary>
    /// The file mode of all archive entries when packing on Windows, because Windows files have no execute permission bit.
    /// </summary>
    private const UnixFileMode DefaultMode = (UnixFileMode)0b111_101_101;

    private static readonly string[] DatabaseFiles =
    [
        "PG_VERSION",
        "ibdata1",
        "aria_log_control",
        "WiredTiger",
        "dump.rdb",
        "appendonly.aof",
        "appendonlydir",
        "node.lock",
    ];

    /// <summary>
    /// Hashes a bundle (a local folder or file that is packed into an archive) and schedules its upload. A missing bundle is
    /// skipped here, and the daemon later reports it with its line number in the component file.
    /// </summary>
    public static async Task<Packed?> AddAsync(
        ComponentFile file,
        string name,
        string path,
        FetchRecord? record,
        Dictionary<string, string> uploads,
        CancellationToken stop
    )
    {
        if (!Path.Exists(path))
        {
            return null;
        }

        await using var archive = Pack(path, record);
        var sha256 = Convert.ToHexStringLower(await SHA256.HashDataAsync(archive, stop));
        file.Artifacts[name] = new ArtifactContent { Sha256 = sha256, Size = archive.Length };
        uploads[sha256] = $"{ContentReference.BundlePrefix}{record?.Owner}:{path}";
        return new Packed(path, sha256, record);
    }

    /// <summary>
    /// Opens the content of a pending upload. A plain file is opened directly. A bundle (a folder or file that the nodes unpack)
    /// is packed into an archive first.
    /// </summary>
    public static FileStream OpenUpload(string upload) =>
        upload.StartsWith(ContentReference.BundlePrefix, StringComparison.Ordinal)
        && upload.Split(':', 3) is [_, var owner, var path]
            ? Pack(path, owner.Length > 0 ? new FetchRecord(owner) : null)
            : File.OpenRead(upload);

    /// <summary>Lists the content of a bundle as the node will see it.</summary>
    public static IEnumerable<BundleFile> FilesOf(Packed bundle)
    {
        var fetched = bundle.Record?.Read(bundle.Path) ?? [];
        return from item in Entries(bundle.Path).Skip(1)
            let path = item.Name[BundleSpec.RootEntry.Length..]
            select new BundleFile
            {
                Path = path,
                Fingerprint = FingerprintOf(item.Entry),
                Fetched = fetched.GetValueOrDefault(path, ""),
            };
    }

    /// <summary>Returns the fingerprint that a file, link or folder has on the node.</summary>
    public static string FingerprintOf(FileSystemInfo entry)
    {
        if (entry.LinkTarget is { } target)
        {
            return MountedFile.FingerprintOfLink(ComposeFolder.ToComposePath(target));
        }

        using var content = OpenContent(entry);
        return entry is DirectoryInfo
            ? MountedFile.Folder
            : MountedFile.FingerprintOfFile(
                SHA256.HashData(content ?? Stream.Null),
                ModeOf(entry).HasFlag(UnixFileMode.UserExecute)
            );
    }

    /// <summary>Summarizes the content of a folder or file. Stops at the first problem found.</summary>
    public static LocalContent Inspect(string path)
    {
        var content = new LocalContent(0);
        var bytes = 0L;
        try
        {
            foreach (var (_, entry) in Path.Exists(path) ? Entries(path) : [])
            {
                var size = entry is FileInfo { LinkTarget: null } file ? file.Length : 0;
                var isDatabase =
                    DatabaseFiles.Contains(entry.Name) || (size > 0 && entry.Name.EndsWith("-wal", StringComparison.Ordinal));
                bytes += size;
                content = content with
                {
                    Files = content.Files + (entry is DirectoryInfo { LinkTarget: null } ? 0 : 1),
                    HasLinks = content.HasLinks || entry.LinkTarget is not null,
                    SecretFile = size > 0 && SecretFileName().IsMatch(entry.Name) ? entry.Name : content.SecretFile,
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
    internal static FileStream Pack(string path, FetchRecord? record = null)
    {
        var archive = new FileStream(
            Path.GetTempFileName(),
            FileMode.Open,
            FileAccess.ReadWrite,
            FileShare.None,
            1 << 16,
            FileOptions.DeleteOnClose
        );
        try
        {
            using (var writer = new TarWriter(archive, TarEntryFormat.Gnu, leaveOpen: true))
            {
                var (known, fetched) = (record?.Read(path) ?? [], new Dictionary<string, string>());
                foreach (var (name, entry) in Entries(path))
                {
                    Write(writer, name, entry);
                    if (known.TryGetValue(name[BundleSpec.RootEntry.Length..], out var fingerprint))
                    {
                        fetched[name[BundleSpec.RootEntry.Length..]] = fingerprint;
                    }
                }

                WriteFetched(writer, fetched);
            }

            archive.Position = 0;
            return archive;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            archive.Dispose();
            throw CliException.Failed($"{path} cannot be packed for the nodes: {failure.Message}");
        }
    }

    private static void WriteFetched(TarWriter writer, Dictionary<string, string> fetched)
    {
        if (fetched.Count == 0)
        {
            return;
        }

        using var content = new MemoryStream(Model.StringMapJson.Format(fetched));
        writer.WriteEntry(
            new GnuTarEntry(TarEntryType.RegularFile, BundleSpec.FetchedEntry)
            {
                ModificationTime = DateTimeOffset.UnixEpoch,
                DataStream = content,
            }
        );
    }

    private static UnixFileMode ModeOf(FileSystemInfo source) =>
        OperatingSystem.IsWindows() || source.LinkTarget is not null ? DefaultMode : source.UnixFileMode & Permissions;

    /// <summary>A pipe or a socket has no length and is packed as an empty file, because opening it could block.</summary>
    private static FileStream? OpenContent(FileSystemInfo source) =>
        source is FileInfo { LinkTarget: null, Length: > 0 } file ? file.OpenRead() : null;

    private static void Write(TarWriter writer, string name, FileSystemInfo source)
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

        using var content = OpenContent(source);
        if (content is not null)
        {
            entry.DataStream = content;
        }

        writer.WriteEntry(entry);
    }

    /// <summary>
    /// Lists the files and folders below a path in a deterministic order. If the path itself is a symbolic link, it is followed.
    /// Links below the path are not followed, which matches the behavior of a bind mount.
    /// </summary>
    private static IEnumerable<(string Name, FileSystemInfo Entry)> Entries(string path)
    {
        FileSystemInfo top = Directory.Exists(path)
            ? new DirectoryInfo(Path.TrimEndingDirectorySeparator(path))
            : new FileInfo(path);
        var pending = new Stack<(string Name, FileSystemInfo Entry)>();
        pending.Push((BundleSpec.RootEntry, top.ResolveLinkTarget(returnFinalTarget: true) ?? top));
        while (pending.TryPop(out var next))
        {
            yield return next;
            var children = next.Entry is DirectoryInfo { LinkTarget: null } folder ? folder.GetFileSystemInfos() : [];
            foreach (
                var child in children
                    .Where(child => child.Name != FetchRecord.FolderName)
                    .OrderByDescending(child => child.Name, StringComparer.Ordinal)
            )
            {
                pending.Push(($"{next.Name}/{child.Name}", child));
            }
        }
    }

    [GeneratedRegex(
        @"(\.(key|p12|pfx|jks|env)|key[0-9]*\.pem|^acme\.json|^id_(rsa|ecdsa|ed25519))\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex SecretFileName();

    /// <param name="Record">The record of fetched files that belongs to the archive, or null.</param>
    internal sealed record Packed(string Path, string Sha256, FetchRecord? Record);
}
