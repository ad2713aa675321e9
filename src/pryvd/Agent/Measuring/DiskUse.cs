using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Measuring;

/// <summary>What takes the room on the disk of the data folder. All files are looked at, so this is asked only when the room is short.</summary>
internal sealed class DiskUse(AgentPaths paths)
{
    private const int Told = 4;

    /// <summary>What was not looked at by then counts as other files.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>The largest first, for people: <c>db/0 has 12 GiB, output of instances 1 GiB</c>.</summary>
    /// <param name="used">Of the whole disk.</param>
    /// <param name="backups">A folder of this node with backups; empty for none.</param>
    public string Describe(long used, string backups)
    {
        var began = Stopwatch.GetTimestamp();
        var sizes = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var (folder, name) in Folders(backups).Where(item => IsOnDisk(item.Folder)))
        {
            if (Stopwatch.GetElapsedTime(began) < Patience)
            {
                sizes[name] = sizes.GetValueOrDefault(name) + TrySize(folder);
            }
        }

        sizes["other files"] = Math.Max(0, used - sizes.Values.Sum());
        return string.Join(", ", sizes.Where(item => item.Value > used / 50).OrderByDescending(item => item.Value).Take(Told).Select(item => $"{item.Key} {Quantities.Show(item.Value)}"));
    }

    private IEnumerable<(string Folder, string Name)> Folders(string backups) =>
    [
        .. InstancesIn(paths.Homes),
        .. InstancesIn(paths.Scratches),
        (paths.Logs, "output of instances"),
        (paths.Artifacts, "artifacts"),
        (paths.Versions, "artifacts"),
        ($"{paths.Data}/collected", "collected logs"),
        .. backups.Length > 0 ? [(backups, "backups")] : ((string, string)[])[],
    ];

    /// <summary>Beside the home of an instance there may be a former one, or a copy that a job makes.</summary>
    private static IEnumerable<(string Folder, string Name)> InstancesIn(string above) =>
        from component in Entries(above)
        from folder in Entries(component)
        let name = Path.GetRelativePath(above, folder)
        select (folder, CopyCatalog.Classify(default, name).Role switch
        {
            CopyRole.Home => name,
            CopyRole.Standby => "standbys",
            CopyRole.Staging => "copies that jobs make",
            CopyRole.Orphaned => "orphaned folders",
            _ => "former homes of instances",
        });

    private static string[] Entries(string folder) => Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];

    private bool IsOnDisk(string folder) => FileFacts.OfPath(folder) is { } facts && facts.Device == FileFacts.OfPath(paths.Data)?.Device;

    private static long TrySize(string folder)
    {
        try
        {
            return WholeFolder.Size(folder);
        }
        catch (IOException)
        {
            // It was deleted meanwhile, which is what everybody waits for.
            return 0;
        }
    }
}
