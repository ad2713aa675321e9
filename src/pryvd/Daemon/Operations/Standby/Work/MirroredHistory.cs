using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Hosting;
using Pryvd.Mirror.Control;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>
/// Puts the receiver's history into the catalogue of copies. Each point has a placeholder: a history folder with only the marker
/// and the point's id. The retention policy deletes placeholders, and the receiver then deletes their points.
/// </summary>
internal static class MirroredHistory
{
    private const string PointFile = ".pryvd-point";
    private const int MaxPointBytes = 32;

    /// <summary>Returns null if the folder is a full copy.</summary>
    public static long? PointOf(string folder) =>
        File.Exists($"{folder}/{PointFile}")
        && long.TryParse(RegularFile.Read($"{folder}/{PointFile}", MaxPointBytes), out var point)
            ? point
            : null;

    /// <summary>Adds the held tree to the history, and fills a new folder as its placeholder.</summary>
    public static async Task AddAsync(StandbyHold hold, string placeholder, CancellationToken cancel)
    {
        var marker = HomeMarker.Read(hold.Tree) ?? throw new IOException("the data folder has lost its marker file");
        Directory.CreateDirectory(placeholder);
        var point = await hold.AddPointAsync(cancel);
        DurableFile.Write(
            $"{placeholder}/{PointFile}",
            System.Text.Encoding.ASCII.GetBytes($"{point}"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
        marker.Write(placeholder);
    }

    /// <summary>Deletes the placeholders of points that the receiver lacks, and returns the points that have one.</summary>
    public static KeptPoints Reconcile(AgentPaths paths, InstanceId instance, List<long> points)
    {
        var kept = new KeptPoints(points.LastOrDefault(), []);
        foreach (
            var folder in Directory.GetDirectories(
                paths.HomesOf(instance.Component),
                $"{Path.GetFileName(paths.Home(instance))}{CopyPolicy.HistorySuffix}*"
            )
        )
        {
            if (folder.Contains(CopyStore.TrashSuffix, StringComparison.Ordinal) || PointOf(folder) is not { } point)
            {
                continue;
            }

            if (points.Contains(point))
            {
                kept.Points.Add(point);
            }
            else
            {
                CopyStore.RenameToFree(folder, folder + CopyStore.TrashSuffix);
            }
        }

        return kept;
    }

    /// <summary>Deletes unused exports, and the placeholders of standbys that were promoted or deleted.</summary>
    public static void CleanUp(AgentPaths paths, HistoryExports exports, IReadOnlyList<DataCopy> copies)
    {
        foreach (var standby in copies.Where(copy => copy.Role == CopyRole.Standby))
        {
            exports.DeleteUnused(new StandbyFolder($"{paths.Homes}/{standby.Folder}"));
        }

        foreach (
            var instance in copies
                .Where(copy => copy is { Role: CopyRole.History, Digest: "" })
                .Select(copy => copy.Instance!.Value)
                .Distinct()
        )
        {
            if (!Directory.Exists(new StandbyFolder(paths.Standby(instance)).Mirrored))
            {
                Reconcile(paths, instance, points: []);
            }
        }
    }

    /// <summary>Writes a point to a new folder as plain files.</summary>
    public static async Task ExportAsync(StandbyHold hold, long point, string folder, CancellationToken cancel)
    {
        await Task.Run(() => CopyStore.Delete(folder), cancel);
        if (!await Task.Run(() => CopySpaceCheck.HasSpaceForCopy(hold.Tree), cancel))
        {
            throw new IOException("the standby's node has no space for a temporary copy of the data");
        }

        DurableFile.CreateFolder(folder);
        await hold.ExportAsync(point, folder, cancel);
    }
}
