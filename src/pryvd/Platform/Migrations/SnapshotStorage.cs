using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// A Btrfs image that release 0.7 has created, mounted on the folder that holds all data of one component on this node. For as
/// long as <see cref="Image"/> exists, it is the only valid content of that folder.
/// </summary>
/// <param name="Folder">The mount point, such as <c>homes/shop</c>.</param>
[SupportedOSPlatform("linux")]
internal sealed record SnapshotStorage(string Folder)
{
    /// <summary>The subfolder of <c>homes</c> that has the files of all snapshot storage.</summary>
    public const string FilesName = ".storage";

    /// <summary>Marks a history folder whose files are in the <see cref="FormerImage"/>.</summary>
    public const string PlaceholderName = ".pryvd-in-image";

    public string Component => Path.GetFileName(Folder);

    public string Homes => Path.GetDirectoryName(Folder)!;

    /// <summary>The folder with the image and the temporary files.</summary>
    public string Files => $"{Homes}/{FilesName}/{Component}";

    public string Image => $"{Files}/image";

    /// <summary>The copy on the plain disk, which takes the place of <see cref="Folder"/> once there is no <see cref="Image"/>.</summary>
    public string Plain => $"{Files}/previous/{Component}";

    /// <summary>The image after its data has moved out. It stays until its history has expired.</summary>
    public string FormerImage => $"{Files}/former-image";

    /// <summary>A second mount of the image, which no service uses.</summary>
    public string Source => $"{Files}/source";

    public bool Exists => File.Exists(Image);

    /// <summary>Whether <see cref="Folder"/> does not show the data, as after a reboot or an interrupted conversion.</summary>
    public bool NeedsMount => Exists ? !Subvolumes.IsSubvolume(Folder) : Directory.Exists(Plain);

    /// <summary>Lists the storage of all components.</summary>
    public static IReadOnlyList<SnapshotStorage> All(string homes) =>
        Directory.Exists($"{homes}/{FilesName}")
            ?
            [
                .. Directory
                    .GetDirectories($"{homes}/{FilesName}")
                    .Select(files => new SnapshotStorage($"{homes}/{Path.GetFileName(files)}")),
            ]
            : [];

    /// <summary>Returns the snapshot that a history folder stands for, or null if the folder has its own files.</summary>
    /// <remarks>A placeholder has only the marker besides. In a full copy, the service may have a file of that name.</remarks>
    public static string? FindSnapshot(string folder) =>
        File.Exists($"{folder}/{PlaceholderName}") && !Directory.EnumerateFileSystemEntries(folder).Skip(2).Any()
            ? $"{new SnapshotStorage(Path.GetDirectoryName(folder)!).Source}/{Path.GetFileName(folder)}"
            : null;

    /// <exception cref="IOException"><see cref="Folder"/> does not show the data.</exception>
    public void RequireMounted()
    {
        if (NeedsMount)
        {
            throw new IOException($"{Image} is not mounted at {Folder}; 'pryvd status' shows why.");
        }
    }
}
