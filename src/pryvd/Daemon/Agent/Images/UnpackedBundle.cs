using System.Formats.Tar;
using Pryvd.Agent.Artifacts;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>Unpacks an archive of uploaded files into the folder of a component version.</summary>
internal static class UnpackedBundle
{
    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;
    private const int MaxKeptBytes = 256 << 20;

    /// <summary>Returns the path at which an uploaded folder or file is unpacked.</summary>
    public static string PathOf(string version, string sha256) => $"{FolderOf(version, sha256)}/{BundleSpec.RootEntry}";

    /// <summary>Returns the paths that the bundle leaves out, but does not delete.</summary>
    /// <param name="content">The result of <see cref="PathOf"/>.</param>
    public static IEnumerable<string> KeptOf(string content) =>
        (
            Model.StringMapJson.Parse(
                Hosting.RegularFile.Read($"{Path.GetDirectoryName(content)}/{BundleSpec.KeptEntry}", MaxKeptBytes) ?? []
            ) ?? []
        ).Keys;

    /// <summary>
    /// Unpacks a bundle of files and makes the container's user their owner. Symbolic links in the bundle may point anywhere,
    /// because they are resolved inside the container. No file is written through a link.
    /// </summary>
    /// <param name="version">The folder of the component version, into which the image has already been installed.</param>
    /// <exception cref="ArtifactException">The archive is damaged, or the disk is full.</exception>
    public static void Unpack(string archive, string sha256, string version)
    {
        var image = ImageInfo.Read(version)!;
        var folder = Directory.CreateDirectory(FolderOf(version, sha256)).FullName;
        var target = new LayeredFolder(folder, "");
        var freeSpace = new ArtifactSpaceCheck(version);

        // Gives the unpacked files the current time as their modification time. Web servers derive cache headers such as ETag
        // from this time, so it must change with each component version.
        var now = TimeProvider.System.GetUtcNow();
        try
        {
            using var entries = new TarReader(File.OpenRead(archive));
            while (entries.GetNextEntry() is { } entry)
            {
                freeSpace.BeforeWrite((int)Math.Min(entry.Length, int.MaxValue));
                entry.Uid = (int)image.User;
                entry.Gid = (int)image.Group;
                entry.Mode &= Permissions;
                entry.ModificationTime = now;
                target.Add(entry);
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

        if (Hosting.FileStat.FromPath(PathOf(version, sha256)) is not ({ IsFolder: true } or { IsFile: true }))
        {
            throw new ArtifactException(
                $"The uploaded file bundle {sha256} contains neither a folder nor a file.",
                isPermanent: true
            );
        }
    }

    private static string FolderOf(string version, string sha256) => $"{version}/bundles/{sha256}";
}
