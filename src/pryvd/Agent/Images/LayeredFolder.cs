using System.Formats.Tar;
using Pryvd.Hosting;

namespace Pryvd.Agent.Images;

/// <summary>
/// Builds one folder of an image by applying its layers in order. A layer deletes files with whiteouts: ".wh.NAME" for one file,
/// ".wh..wh..opq" for a folder's contents. Layers are untrusted, so nothing is written through a link.
/// </summary>
/// <param name="folder">The destination on the host.</param>
/// <param name="target">The folder's path in the image.</param>
internal sealed class LayeredFolder(string folder, string target)
{
    private const string Gone = ".wh.";
    private const string AllGone = ".wh..wh..opq";

    /// <summary>Whether an entry of a layer changes the folder at the path.</summary>
    public static bool Concerns(TarEntry entry, string target)
    {
        var path = PathOf(entry.Name);
        return GoneAt(path) is { } gone ? IsIn(gone, target) || IsIn(target, gone) : IsIn(path, target);
    }

    /// <summary>Applies the entry if it is a whiteout. Call this for all entries of a layer before <see cref="Add"/>.</summary>
    public void Remove(TarEntry entry)
    {
        if (GoneAt(PathOf(entry.Name)) is not { } gone)
        {
            return;
        }

        if (IsIn(target, gone) || Path.GetFileName(entry.Name) == AllGone)
        {
            var emptied = IsIn(target, gone) ? folder : PlaceOf(gone);
            (Directory.Exists(emptied) ? Directory.GetFileSystemEntries(emptied!) : []).ToList().ForEach(Delete);
        }
        else if (PlaceOf(gone) is { } place)
        {
            Delete(place);
        }
    }

    public void Add(TarEntry entry)
    {
        var path = PathOf(entry.Name);
        if (GoneAt(path) is not null || !IsIn(path, target) || PlaceOf(path) is not { } place || !Make(entry, place))
        {
            return;
        }

        if (Libc.ChangeOwner(place, (uint)entry.Uid, (uint)entry.Gid) != 0)
        {
            throw new IOException($"The owner of {place} could not be changed: {Libc.LastError()}.");
        }

        if (entry.EntryType != TarEntryType.SymbolicLink)
        {
            File.SetUnixFileMode(place, entry.Mode);
        }
    }

    /// <returns>Whether the entry was created. Devices and other special files are skipped.</returns>
    private bool Make(TarEntry entry, string place)
    {
        if (entry.EntryType == TarEntryType.Directory)
        {
            if (!IsFolder(place))
            {
                Delete(place);
                Directory.CreateDirectory(place);
            }

            return true;
        }

        if (place == folder)
        {
            return false;
        }

        Delete(place);
        switch (entry.EntryType)
        {
            case TarEntryType.RegularFile or TarEntryType.V7RegularFile:
                entry.ExtractToFile(place, overwrite: false);
                return true;
            case TarEntryType.SymbolicLink when entry.LinkName.Length > 0:
                File.CreateSymbolicLink(place, entry.LinkName);
                return true;
            case TarEntryType.HardLink when PathOf(entry.LinkName) is var other && IsIn(other, target) && PlaceOf(other) is { } source && File.Exists(source) && new FileInfo(source).LinkTarget is null:
                File.Copy(source, place);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Maps a path in the image to the host. Returns null if one of its parents is not a real directory.</summary>
    private string? PlaceOf(string path)
    {
        var place = folder;
        foreach (var part in path[target.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!IsFolder(place))
            {
                return null;
            }

            place = Path.Combine(place, part);
        }

        return place;
    }

    private static bool IsFolder(string place) => new DirectoryInfo(place) is { Exists: true, LinkTarget: null };

    private static void Delete(string place)
    {
        if (IsFolder(place))
        {
            WholeFolder.Delete(place);
        }
        else
        {
            File.Delete(place);
        }
    }

    /// <summary>Returns the path that a whiteout entry deletes, or null if the entry is not a whiteout.</summary>
    public static string? GoneAt(string path)
    {
        var (above, name) = (path[..path.LastIndexOf('/')], path[(path.LastIndexOf('/') + 1)..]);
        if (name == AllGone)
        {
            return above;
        }

        return name.StartsWith(Gone, StringComparison.Ordinal) ? $"{above}/{name[Gone.Length..]}" : null;
    }

    // Names begin with "./", "/" or neither.
    public static string PathOf(string name) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(name, "/"));

    private static bool IsIn(string path, string above) => path == above || above is "" or "/" || path.StartsWith(above + "/", StringComparison.Ordinal);
}
