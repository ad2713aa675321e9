using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Views;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Serves the history of a standby that has ended. Its tree was moved along with it, has become a data folder, or was replaced by
/// a <see cref="HistoryBase"/>.
/// </summary>
internal static class FormerStandby
{
    public static void Thin(string tree, KeptPoints kept)
    {
        using var store = TryRecover(tree);
        using var history = History.OpenIn(tree + StandbyStore.WorkSuffix);
        using var saved = OpenBase(tree);
        if (saved?.Has(HistoryBase.IndexName) == false)
        {
            history.Clear();
        }

        // A sender may be filling the newest record.
        var points = store is null && saved is null ? history.Points.SkipLast(1) : history.Points;
        points.Where(kept.Excludes).ToList().ForEach(point => history.Remove(point, CancellationToken.None));
    }

    public static PointReader OpenPoint(ReceiverRequest request)
    {
        var work = request.Tree + StandbyStore.WorkSuffix;
        using var store = TryRecover(request.Tree);
        if (store is not null)
        {
            return new PointReader(work, request.Point, store.Tree, saved: null, request.Marker);
        }

        using var folder = OpenBase(request.Tree);
        if (folder is not null)
        {
            var saved = HistoryBase.Load(folder)
                ?? throw new IOException("the history from before the failover could not be saved");
            return new PointReader(work, request.Point, tree: null, saved, request.Marker);
        }

        using var history = History.OpenIn(work);
        using var tree = Descriptor.OpenBelowMount(request.Data ?? throw new IOException("the history has lost its data folder"));
        return history.BelongsTo(tree)
            ? new PointReader(work, request.Point, tree, saved: null, request.Marker)
            : throw new IOException("the data folder of that history was replaced");
    }

    /// <summary>Finishes an interrupted batch. Returns null if the tree was promoted.</summary>
    private static StandbyStore? TryRecover(string tree)
    {
        var store = Directory.Exists(tree) ? new StandbyStore(tree) : null;
        try
        {
            store?.Recover();
            return store;
        }
        catch
        {
            store?.Dispose();
            throw;
        }
    }

    private static Descriptor? OpenBase(string tree)
    {
        using var work = Descriptor.OpenPath(tree + StandbyStore.WorkSuffix, Posix.Folder);
        return work.TryOpen(HistoryBase.FolderName, Posix.Folder);
    }
}
