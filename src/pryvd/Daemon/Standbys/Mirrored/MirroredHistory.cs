using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Hosting;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Views;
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

    /// <summary>The placeholder of the point to which a restore would return. It ends with the job's staging folder.</summary>
    public static string UndoPlaceholderIn(string staging) => $"{staging}/undo";

    public static string OwnersRecordOf(string tree) => $"{tree}{Mirror.Receiver.StandbyStore.WorkSuffix}/{OwnerChange.FileName}";

    /// <summary>Returns the history whose tree has the instance's present data, or null unless that history has the point.</summary>
    /// <param name="isHome">Whether the instance is on this node. Otherwise its standby is.</param>
    public static (string Work, string Tree)? FindCurrent(AgentPaths paths, InstanceId instance, bool isHome, long point)
    {
        if (isHome)
        {
            var home = paths.Home(instance);
            return FormerMirror.Of(home) is { } former && former.Points.Contains(point) ? (former.Work, home) : null;
        }

        var standby = new StandbyFolder(paths.Standby(instance));
        return standby.Complete is { IsMirrored: true, Job: 0 } && FormerMirror.PointsOf(standby.Mirrored).Contains(point)
            ? (standby.Mirrored + Mirror.Receiver.StandbyStore.WorkSuffix, standby.Mirrored)
            : null;
    }

    /// <summary>Returns those of the points that have a placeholder.</summary>
    public static KeptPoints FindKept(string home, List<long> points)
    {
        List<long> pinned = PreUpdatePointOf(home) is { } point ? [point] : [];
        var wanted = PlaceholdersOf(home).Select(placeholder => placeholder.Point).Concat(pinned).Concat(UndoPointsOf(home));
        return new KeptPoints(points.DefaultIfEmpty().Max(), [.. points.Intersect(wanted)]) { Pinned = pinned };
    }

    /// <summary>Deletes placeholders without a point, and former standbys that are not wanted or cannot be read.</summary>
    public static void CleanUp(AgentPaths paths, IReadOnlyList<DataCopy> copies, ILogger logger)
    {
        foreach (var former in FormerMirrors(paths))
        {
            lock (CopyStore.RenameLock)
            {
                if (Directory.Exists(former.Path) && !IsWorthKeeping(former, logger))
                {
                    former.Discard();
                }
            }
        }

        foreach (
            var instance in copies
                .Where(copy => copy is { Role: CopyRole.History, Digest: "" } || StandbyFolder.IsPoint(copy.Tree))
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
            foreach (var former in FormerMirrors(paths))
            {
                // The newest point of a promoted tree stays, because a sender fills its record.
                var points = former.Points;
                var kept = FindKept(former.Home, points);
                var hasExpired = points.Order().SkipLast(former.Data is null ? 0 : 1).Any(kept.Excludes);
                if (kept.Points.Count > 0 && (hasExpired || former.HasUnfinishedBase))
                {
                    await receiver.CallAsync(new ReceiverRequest(ReceiverAction.UseFormer, former.Tree, Keep: kept), cancel);
                }
            }
        });

    private static bool IsWorthKeeping(FormerMirror former, ILogger logger)
    {
        // The mount over a data folder may hang, so only its parent is read.
        var hasTree =
            former.Data is not { } data
            || (
                Directory.Exists(Path.GetDirectoryName(data))
                && Directory.GetDirectories(Path.GetDirectoryName(data)!).Contains(data)
            );
        if (!hasTree || FindKept(former.Home, former.Points).Points is [])
        {
            return false;
        }

        if (former.IsInterrupted)
        {
            logger.LogWarning(
                "The history in {Folder} is deleted, because it lacks changes. The mirror's log names the cause.",
                former.Path
            );
            return false;
        }

        return true;
    }

    private static IEnumerable<long> UndoPointsOf(string home) =>
        Directory
            .GetDirectories(Path.GetDirectoryName(home)!, $"{Path.GetFileName(home)}{AgentPaths.StagingSuffix}*")
            .Select(staging => PointPlaceholder.Read(UndoPlaceholderIn(staging)))
            .OfType<long>();

    private static long? PreUpdatePointOf(string home)
    {
        var standby = new StandbyFolder(home + AgentPaths.StandbySuffix);
        try
        {
            return standby.Kept is { } kept && StandbyFolder.IsPoint(kept.Tree)
                ? PointPlaceholder.Read(standby.TreeOf(kept.Tree))
                : null;
        }
        catch (System.Text.Json.JsonException)
        {
            // The catalogue lists such a standby as unreadable.
            return null;
        }
    }

    private static IEnumerable<FormerMirror> FormerMirrors(AgentPaths paths) =>
        CopyCatalog.ComponentFolders(paths).SelectMany(FormerMirror.In);

    /// <summary>A point exists before its placeholder, so the placeholders are listed first.</summary>
    private static void DeleteStalePlaceholders(AgentPaths paths, InstanceId instance)
    {
        var (placeholders, preUpdate) = (PlaceholdersOf(paths.Home(instance)).ToList(), PreUpdatePointOf(paths.Home(instance)));
        lock (CopyStore.RenameLock)
        {
            var points = FormerMirror
                .For(paths.Home(instance))
                .Select(former => former.Tree)
                .Append(new StandbyFolder(paths.Standby(instance)).Mirrored)
                .SelectMany(FormerMirror.PointsOf)
                .ToList();
            if (preUpdate is { } point && !points.Contains(point) && PreUpdatePointOf(paths.Home(instance)) == point)
            {
                new StandbyFolder(paths.Standby(instance)).ReleasePreUpdateCopy();
            }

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
