using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Reports what uses the space on one disk. It scans all files, so it is only called when space is low.
/// </summary>
/// <param name="root">The node's data folder, or a folder within it that is on another disk.</param>
internal sealed class DiskUsage(AgentPaths paths, string root)
{
    private const int MaxItems = 4;

    /// <summary>
    /// Time limit for scanning the disk. The space used by folders that were not scanned in time is reported as "other files".
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>Describes the largest consumers, for example <c>db/0 12 GiB, output of instances 1 GiB</c>.</summary>
    /// <param name="used">Bytes used on the entire disk.</param>
    /// <param name="backups">A local backup folder, or empty.</param>
    public string Describe(long used, string backups)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var sizes = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var (folder, name) in Folders(backups).Where(item => IsOnDisk(item.Folder)))
        {
            if (Stopwatch.GetElapsedTime(startedAt) < Timeout)
            {
                sizes[name] = sizes.GetValueOrDefault(name) + TrySize(folder);
            }
        }

        sizes["other files"] = Math.Max(0, used - sizes.Values.Sum());
        return string.Join(
            ", ",
            sizes
                .Where(item => item.Value > used / 50)
                .OrderByDescending(item => item.Value)
                .Take(MaxItems)
                .Select(item => $"{item.Key} {Quantities.FormatApproximateSize(item.Value)}")
        );
    }

    private IEnumerable<(string Folder, string Name)> Folders(string backups) =>
        [
            .. InstancesIn(paths.Homes)
                .Where(item => Path.GetFileName(Path.GetDirectoryName(item.Folder)) != SnapshotStorage.FilesName),
            .. SnapshotStorage.All(paths.Homes).Select(storage => (storage.Image, $"snapshot storage of {storage.Component}")),
            .. InstancesIn(paths.Scratches),
            (paths.Logs, "output of instances"),
            (paths.Artifacts, "artifacts"),
            (paths.Versions, "artifacts"),
            ($"{paths.Data}/collected", "collected logs"),
            .. backups.Length > 0 ? [(backups, "backups")] : ((string, string)[])[],
        ];

    /// <summary>
    /// Lists the instance folders below a parent folder, each with a name for display. Includes standbys, data folders that are
    /// no longer in use, and the staging folders of jobs.
    /// </summary>
    private static IEnumerable<(string Folder, string Name)> InstancesIn(string parent) =>
        from component in Entries(parent)
        from folder in Entries(component)
        let name = Path.GetRelativePath(parent, folder)
        select (
            folder,
            CopyCatalog.Classify(default, name).Role switch
            {
                CopyRole.Home => name,
                CopyRole.Standby => "standbys",
                CopyRole.Staging => "temporary copies for jobs",
                CopyRole.Orphaned => "orphaned folders",
                _ => "old data folders of instances",
            }
        );

    private static string[] Entries(string folder) => Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];

    /// <summary>On a disk of homes the path decides, because each Btrfs subvolume has its own device number.</summary>
    private bool IsOnDisk(string folder) =>
        root != paths.Data
            ? $"{folder}/".StartsWith($"{root}/", StringComparison.Ordinal)
            : FileStat.FromPath(MountTable.Read().IsMirror(folder) ? Path.GetDirectoryName(folder)! : folder) is { } stat
                && stat.Device == FileStat.FromPath(paths.Data)?.Device;

    private static long TrySize(string folder)
    {
        try
        {
            return DirectoryTree.Size(folder);
        }
        catch (IOException)
        {
            // The folder was deleted during the scan, so it no longer uses space.
            return 0;
        }
    }
}
