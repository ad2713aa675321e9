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
    private static readonly TimeSpan ThinInterval = TimeSpan.FromSeconds(10);

    /// <summary>Creates a folder that stands for a point of a held tree.</summary>
    public static void WritePlaceholder(string tree, long point, string placeholder)
    {
        var marker = HomeMarker.Read(tree) ?? throw new IOException("the data folder has lost its marker file");
        CopyStore.Delete(placeholder);
        Directory.CreateDirectory(placeholder);
        PointPlaceholder.Write(placeholder, point);
        marker.Write(placeholder);
    }

    public static string OwnersRecordOf(string tree) => $"{tree}{Mirror.Receiver.StandbyStore.WorkSuffix}/owners";

    /// <summary>Returns those of the points that have a placeholder.</summary>
    public static KeptPoints FindKept(string home, List<long> points) =>
        new(points.DefaultIfEmpty().Max(), [.. points.Intersect(PlaceholdersOf(home).Select(placeholder => placeholder.Point))]);

    /// <summary>Deletes unused exports, placeholders without a point, and former standbys without a placeholder.</summary>
    public static void CleanUp(AgentPaths paths, HistoryExports exports, IReadOnlyList<DataCopy> copies)
    {
        foreach (var standby in copies.Where(copy => copy.Role == CopyRole.Standby))
        {
            var folder = new StandbyFolder($"{paths.Homes}/{standby.Folder}");
            exports.DeleteUnused(folder.Work, folder.Path + CopyStore.TrashSuffix);
        }

        foreach (var former in FormerMirrors(paths))
        {
            exports.DeleteUnused(former.Path, former.Home + AgentPaths.StandbySuffix + CopyStore.TrashSuffix);
            lock (CopyStore.RenameLock)
            {
                if (FindKept(former.Home, FormerMirror.PointsOf(former.Tree)).Points is [])
                {
                    former.Discard();
                }
            }
        }

        foreach (
            var instance in copies
                .Where(copy => copy is { Role: CopyRole.History, Digest: "" })
                .Select(copy => copy.Instance!.Value)
                .Distinct()
        )
        {
            DeleteStalePlaceholders(paths, instance);
        }
    }

    /// <summary>Has the receiver delete the expired points of former standbys, and all points whose base was not completed.</summary>
    public static PeriodicTask ThinFormer(AgentPaths paths, MirrorReceiver receiver) =>
        new("thinning the history of former standbys", ThinInterval, async cancel =>
        {
            foreach (var former in FormerMirrors(paths).Where(former => !former.AwaitsBase))
            {
                var points = FormerMirror.PointsOf(former.Tree);
                var kept = FindKept(former.Home, points);
                var isReadable = former.HasBase || Directory.Exists(former.Tree);
                if (kept.Points.Count > 0 && (kept.Points.Count < points.Count || !isReadable))
                {
                    await receiver.CallAsync(new ReceiverRequest(ReceiverAction.UseFormer, former.Tree, Keep: kept), cancel);
                }
            }
        });

    /// <summary>Writes a point to a new folder as plain files.</summary>
    public static async Task ExportAsync(StandbyHold hold, long point, string folder, CancellationToken cancel)
    {
        await Task.Run(() => CreateEmpty(folder, sizeOf: hold.Tree), cancel);
        await hold.ExportAsync(point, folder, cancel);
    }

    public static async Task ExportAsync(
        MirrorReceiver receiver,
        FormerMirror former,
        long point,
        string folder,
        CancellationToken cancel
    )
    {
        await Task.Run(() => CreateEmpty(folder, sizeOf: Directory.Exists(former.Tree) ? former.Tree : former.Work), cancel);
        await receiver.CallAsync(
            new ReceiverRequest(ReceiverAction.UseFormer, former.Tree, Point: point, Target: folder),
            cancel
        );
    }

    private static void CreateEmpty(string folder, string sizeOf)
    {
        CopyStore.Delete(folder);
        if (!CopySpaceCheck.HasSpaceForCopy(sizeOf))
        {
            throw new IOException("the node with the history has no space for a temporary copy of the data");
        }

        DurableFile.CreateFolder(folder);
    }

    private static IEnumerable<FormerMirror> FormerMirrors(AgentPaths paths) =>
        CopyCatalog.ComponentFolders(paths).SelectMany(FormerMirror.In);

    /// <summary>A point exists before its placeholder, so the placeholders are listed first.</summary>
    private static void DeleteStalePlaceholders(AgentPaths paths, InstanceId instance)
    {
        var placeholders = PlaceholdersOf(paths.Home(instance)).ToList();
        lock (CopyStore.RenameLock)
        {
            var points = FormerMirror
                .For(paths.Home(instance))
                .Select(former => former.Tree)
                .Append(new StandbyFolder(paths.Standby(instance)).Mirrored)
                .SelectMany(FormerMirror.PointsOf);
            foreach (var (folder, _) in placeholders.ExceptBy(points, placeholder => placeholder.Point))
            {
                CopyStore.RenameToFree(folder, folder + CopyStore.TrashSuffix);
            }
        }
    }

    private static IEnumerable<(string Folder, long Point)> PlaceholdersOf(string home) =>
        from folder in Directory.GetDirectories(
            Path.GetDirectoryName(home)!,
            $"{Path.GetFileName(home)}{CopyPolicy.HistorySuffix}*"
        )
        where !folder.Contains(CopyStore.TrashSuffix, StringComparison.Ordinal)
        let point = PointPlaceholder.Read(folder)
        where point is not null
        select (folder, point.Value);
}
