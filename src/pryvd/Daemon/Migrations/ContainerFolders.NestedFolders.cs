using Pryvd.Hosting;

namespace Pryvd.Agent.Images;

// Converts the layout of data folders that release 0.4 has left, at the next start of their container.
internal sealed partial class ContainerFolders
{
    /// <summary>Whether the instance's data folder predates the records that map container paths to subfolders.</summary>
    private bool IsLegacyHome(string records)
    {
        var marker = $"{records}/legacy";
        if (
            !Directory.Exists(records)
            && Directory.EnumerateFileSystemEntries(container.Home).Any(entry => !Path.GetFileName(entry).StartsWith('.'))
        )
        {
            HomeState.Write(marker, []);
        }

        return File.Exists(marker);
    }

    /// <summary>
    /// Returns the location of a named data folder, and moves its files out of the version 0.4 layout. That version did not mount
    /// a folder nested in another data path, so its files ended up in the outer folder. They stay there if another container
    /// shares the outer folder and might use them.
    /// </summary>
    private string LocateNamed(string target, string own, bool mayHaveLegacyData)
    {
        var wasMounted = own.LastIndexOf('/') > 0;
        if (!mayHaveLegacyData || wasMounted || InsideOuterFolder(target) is not { } inside || !HasFiles(inside))
        {
            return own;
        }

        if (!inside.StartsWith($"{container.PartFolder}/", StringComparison.Ordinal))
        {
            return HasFiles(own) ? own : inside;
        }

        NodeImages.RequireNoLink(container.Home, own, target);
        Merge(container.Home + inside, container.Home + own);
        DurableFile.FlushAll(container.Home);
        return own;
    }

    /// <summary>
    /// Moves the contents of one folder into another. If a file exists in both, the newer one ends up in the destination folder
    /// and the older one in the source folder.
    /// </summary>
    private static void Merge(string from, string to)
    {
        var (source, destination) = (FileStat.FromPath(from)!, FileStat.FromPath(to));
        if (destination is null)
        {
            Rename(from, to);
        }
        else if (source.IsFolder && destination.IsFolder)
        {
            Directory.GetFileSystemEntries(from).ToList().ForEach(entry => Merge(entry, $"{to}/{Path.GetFileName(entry)}"));
        }
        else if (source.IsFile && destination.IsFile && File.GetLastWriteTimeUtc(from) > File.GetLastWriteTimeUtc(to))
        {
            Rename(to, $"{from}.older");
            Rename(from, to);
        }
    }
}
