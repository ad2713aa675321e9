using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Serves the history of a standby that has ended. Its tree was moved along with it, or has become the data folder and was
/// replaced by a <see cref="HistoryBase"/>.
/// </summary>
internal static class FormerStandby
{
    public static void Handle(ReceiverRequest request)
    {
        if (Directory.Exists(request.Tree))
        {
            using var store = new StandbyStore(request.Tree);
            store.Recover();
            Handle(request, store.History, store.Tree, saved: null);
            return;
        }

        using var work = Descriptor.OpenPath(request.Tree + StandbyStore.WorkSuffix, Posix.Folder);
        using var history = new History(work.OpenFolder(History.FolderName));
        using var folder = work.Has(HistoryBase.FolderName)
            ? work.OpenFolder(HistoryBase.FolderName)
            : throw new IOException("the history can be read once the instance has started on this node");

        // The sender has this lock until the base is complete.
        folder.WaitForLock();
        if (!folder.Has(HistoryBase.IndexName))
        {
            history.Clear();
        }

        var saved = request.Target is null
            ? null
            : HistoryBase.Load(folder) ?? throw new IOException("the history from before the failover could not be saved");
        Handle(request, history, tree: null, saved);
    }

    private static void Handle(ReceiverRequest request, History history, Descriptor? tree, HistoryBase? saved)
    {
        if (request.Keep is { } kept)
        {
            history.Points.FindAll(kept.Excludes).ForEach(point => history.Remove(point, CancellationToken.None));
        }

        if (request.Target is { } path)
        {
            using var target = Descriptor.OpenPath(path, Posix.Folder);
            using var export = new HistoryExport(tree, saved, target, CancellationToken.None);
            export.Run(history, request.Point);
        }
    }
}
