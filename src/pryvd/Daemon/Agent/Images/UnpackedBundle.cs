using System.Formats.Tar;
using System.Security.Cryptography;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Exec;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Images;

/// <summary>Unpacks an archive of uploaded files into the folder of a component version.</summary>
internal sealed class UnpackedBundle
{
    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;
    private const int MaxListBytes = 256 << 20;

    private readonly Dictionary<string, string> _files = new(StringComparer.Ordinal);
    private readonly string _folder;
    private readonly ImageInfo _image;
    private readonly ArtifactSpaceCheck _freeSpace;

    /// <summary>Web servers derive cache headers such as ETag from the modification time, so each new file gets the current one.</summary>
    private readonly DateTimeOffset _now = TimeProvider.System.GetUtcNow();

    private UnpackedBundle(string version, string sha256)
    {
        _folder = Directory.CreateDirectory(FolderOf(version, sha256)).FullName;
        _image = ImageInfo.Read(version)!;
        _freeSpace = new ArtifactSpaceCheck(version);
    }

    /// <summary>Returns the path at which an uploaded folder or file is unpacked.</summary>
    public static string PathOf(string version, string sha256) => $"{FolderOf(version, sha256)}/{BundleSpec.RootEntry}";

    /// <summary>Returns the file with the bundle's <see cref="BundleIndex"/>. A folder that an early release has unpacked has none.</summary>
    public static string IndexPathOf(string version, string sha256) => $"{FolderOf(version, sha256)}.index";

    /// <summary>Returns the paths that the bundle leaves out, but does not delete.</summary>
    /// <param name="content">The result of <see cref="PathOf"/>.</param>
    public static IEnumerable<string> KeptOf(string content) =>
        (
            Model.StringMapJson.Parse(
                RegularFile.Read($"{Path.GetDirectoryName(content)}/{BundleSpec.KeptEntry}", MaxListBytes) ?? []
            ) ?? []
        ).Keys;

    /// <summary>
    /// Unpacks a bundle of files and makes the container's user their owner. Symbolic links in the bundle may point anywhere,
    /// because they are resolved inside the container. No file is written through a link.
    /// </summary>
    /// <param name="version">The folder of the component version, into which the image has already been installed.</param>
    /// <param name="baseArchive">The archive of the bundle's base, or null if it has none.</param>
    /// <param name="otherVersions">The installed versions of the component. The files of a base are linked from one of them.</param>
    /// <exception cref="ArtifactException">The archive is damaged, or the disk is full.</exception>
    public static void Unpack(
        string archive,
        string sha256,
        string version,
        string? baseArchive = null,
        IEnumerable<string>? otherVersions = null
    )
    {
        var bundle = new UnpackedBundle(version, sha256);
        BundleLayer? layer;
        try
        {
            layer = bundle.AddArchive(archive);
            if (layer?.Base != Path.GetFileName(baseArchive))
            {
                throw new InvalidDataException("It does not belong to the base that was deployed with it.");
            }

            if (layer is not null)
            {
                bundle.AddBase(baseArchive!, layer, FindRelative(layer.Base, otherVersions ?? []));
            }
        }
        catch (Exception damage) when (damage is InvalidDataException or EndOfStreamException or FormatException)
        {
            throw new ArtifactException(
                $"The uploaded file bundle {sha256} is damaged: {damage.Message}",
                isPermanent: true,
                damage
            );
        }

        if (FileStat.FromPath(PathOf(version, sha256)) is not ({ IsFolder: true } or { IsFile: true }))
        {
            throw new ArtifactException(
                $"The uploaded file bundle {sha256} contains neither a folder nor a file.",
                isPermanent: true
            );
        }

        var index = new BundleIndex(bundle._files, [.. KeptOf(PathOf(version, sha256)).Order(StringComparer.Ordinal)], layer);
        DurableFile.Write(IndexPathOf(version, sha256), index.Format(), UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    private static string FolderOf(string version, string sha256) => $"{version}/bundles/{sha256}";

    /// <summary>Returns the path of an entry within the bundle, or null for an entry beside it.</summary>
    private static string? ContentPathOf(TarEntry entry) =>
        FileListing.IsWithin(entry.Name, BundleSpec.RootEntry) ? entry.Name[BundleSpec.RootEntry.Length..] : null;

    /// <summary>Returns an unpacked bundle with files of the base, and the descriptions of those files.</summary>
    private static (string Folder, Dictionary<string, string> Files)? FindRelative(
        string baseSha256,
        IEnumerable<string> versions
    )
    {
        foreach (var version in versions)
        {
            try
            {
                foreach (var path in Directory.GetFiles($"{version}/bundles", "*.index"))
                {
                    var (index, sha256) = (BundleIndex.Parse(File.ReadAllBytes(path)), Path.GetFileNameWithoutExtension(path));
                    if (index is not null && (index.Layer?.Base ?? sha256) == baseSha256)
                    {
                        var files = index.Files.ExceptBy(index.Layer?.Replaced ?? [], file => file.Key).ToDictionary();
                        return (FolderOf(version, sha256), files);
                    }
                }
            }
            catch (IOException)
            {
                // The version has no bundles, or has just been deleted.
            }
        }

        return null;
    }

    private BundleLayer? AddArchive(string archive)
    {
        BundleLayer? layer = null;
        using var entries = new TarReader(File.OpenRead(archive));
        while (entries.GetNextEntry() is { } entry)
        {
            if (entry is { Name: BundleLayer.Entry, Length: <= MaxListBytes, DataStream: { } data })
            {
                var content = new byte[entry.Length];
                data.ReadExactly(content);
                layer = BundleIndex.Parse(content)?.Layer ?? throw new InvalidDataException("Its layer is invalid.");
            }
            else
            {
                Add(entry);
            }
        }

        return layer;
    }

    private void AddBase(string archive, BundleLayer layer, (string Folder, Dictionary<string, string> Files)? relative)
    {
        var replaced = layer.Replaced.ToHashSet(StringComparer.Ordinal);
        using var source = new TreePatcher(relative?.Folder ?? _folder);
        using var target = new TreePatcher(_folder);
        using var entries = new TarReader(new FileStream(archive, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0));
        while (entries.GetNextEntry() is { } entry)
        {
            if (ContentPathOf(entry) is not { } path || replaced.Contains(path))
            {
                continue;
            }

            if (
                entry.EntryType == TarEntryType.RegularFile
                && relative?.Files.GetValueOrDefault(path) is { } description
                && TryLink(source, target, CopyProcess.ToDiskName(entry.Name))
            )
            {
                _files[path] = description;
            }
            else
            {
                Add(entry);
            }
        }
    }

    /// <summary>Versions can share a file, because containers get it read-only or as a copy.</summary>
    private bool TryLink(TreePatcher source, TreePatcher target, string path)
    {
        try
        {
            var (folder, name) = source.Resolve(path);
            return folder.Stat(name) is { IsFile: true } stat
                && (stat.User, stat.Group) == (_image.User, _image.Group)
                && folder.TryLink(name, target.Resolve(path).Parent, name);
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            // The other version has just been deleted.
            return false;
        }
    }

    private void Add(TarEntry entry)
    {
        _freeSpace.BeforeWrite((int)Math.Min(entry.Length, int.MaxValue));
        entry.Uid = (int)_image.User;
        entry.Gid = (int)_image.Group;
        entry.Mode &= Permissions;
        entry.ModificationTime = _now;
        if (ContentPathOf(entry) is { } path)
        {
            _files[path] = BundleIndex.Describe((int)entry.Mode, FingerprintOf(entry, hasMode: path.Length > 0));
        }

        new LayeredFolder(_folder, "").Add(entry);
    }

    private static string FingerprintOf(TarEntry entry, bool hasMode)
    {
        if (entry.EntryType == TarEntryType.Directory)
        {
            return MountedFile.Folder;
        }

        if (entry.EntryType != TarEntryType.RegularFile)
        {
            return MountedFile.FingerprintOfLink(entry.LinkName);
        }

        var hash = SHA256.HashData(entry.DataStream ?? Stream.Null);
        entry.DataStream?.Seek(0, SeekOrigin.Begin);
        return MountedFile.FingerprintOfFile(hash, hasMode && entry.Mode.HasFlag(UnixFileMode.UserExecute));
    }
}
