using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>The result of receiving a snapshot.</summary>
/// <param name="IsNew">False if the complete tree already equals the snapshot, so that no other tree was written.</param>
internal readonly record struct ReceivedSnapshot(bool IsNew, SnapshotTiming Timing)
{
    public string Format() => string.Create(CultureInfo.InvariantCulture, $"{IsNew} {Timing.AfterMs} {Timing.PausedMs}");

    public static ReceivedSnapshot? Parse(string text) =>
        text.Split(' ') is [.., var isNew, var after, var paused]
        && bool.TryParse(isNew, out var isNewValue)
        && long.TryParse(after, CultureInfo.InvariantCulture, out var afterMs)
        && int.TryParse(paused, CultureInfo.InvariantCulture, out var pausedMs)
            ? new ReceivedSnapshot(isNewValue, new SnapshotTiming(afterMs, pausedMs))
            : null;
}

/// <summary>
/// Receives a snapshot into a standby. The next tree first catches up with the complete tree on this node, so each change crosses
/// the network once. The complete tree is only read.
/// </summary>
/// <param name="tree">The tree to write.</param>
/// <param name="isForced">Whether to write the tree even if nothing has changed.</param>
internal sealed class StandbyReceiver(StandbyFolder folder, string tree, bool isForced)
{
    private TreeReplica? _target;

    /// <summary>Exists while the tree has changes of an unfinished round, and is therefore ahead of the complete tree.</summary>
    private string AheadFlag => $"{folder.Work}/{tree}.ahead";

    /// <summary>Receives, verifies and flushes the tree. The caller then records it as complete.</summary>
    /// <exception cref="IOException">The tree is not a complete snapshot.</exception>
    public ReceivedSnapshot Run(Stream input, Stream output)
    {
        using var standbyLock = LockFile.TryAcquire($"{folder.Work}/lock", out _)
            ?? throw new SnapshotException("the previous round is still running");
        try
        {
            var complete = folder.Complete;
            var continues = complete is null || (File.Exists(AheadFlag) && Directory.Exists(folder.TreeOf(tree)));
            var present = continues ? OpenTarget(complete: null) : Open(complete!.Tree);
            var timing = new SnapshotReceiver(present, () => _target ?? OpenTarget(present)).Run(input, output);
            if (_target is null && isForced)
            {
                RequireEqual(OpenTarget(present), present);
            }

            if (_target is not null)
            {
                Finish();
            }

            return new ReceivedSnapshot(IsNew: _target is not null, timing);
        }
        finally
        {
            _target?.Dispose();
        }
    }

    private static void RequireEqual(TreeReplica copy, TreeReplica original)
    {
        copy.Scan();
        if (Manifests.Digest(copy.Manifest, ManifestDetail.Content) != Manifests.Digest(original.Manifest, ManifestDetail.Content))
        {
            copy.Distrust();
            original.Distrust();
            throw new SnapshotException("a local copy of the standby differs from the standby. Check the disk of its node");
        }
    }

    private string ManifestOf(string name) => folder.ManifestOf(name);

    private TreeReplica Open(string name) => new(folder.TreeOf(name), ManifestOf(name), ProcessTable.BootId);

    /// <param name="complete">The tree whose content the target gets, or null to leave the content as it is.</param>
    private TreeReplica OpenTarget(TreeReplica? complete)
    {
        MountTable.RequireNoMount(folder.TreeOf(tree));

        // Rounds with rsync trust these lists, which will no longer describe the tree.
        _ = folder.Open(tree);
        File.Delete(StandbyChangeTracker.CheckedList(folder, tree));
        DurableFile.Delete(folder.FilesOf(tree));
        if (complete is not null)
        {
            ShareBlocks(complete.Folder);
        }

        Subvolumes.CreateFolder(folder.TreeOf(tree));
        _target = Open(tree);
        if (complete is not null)
        {
            _target.CatchUp(complete);
        }

        File.WriteAllBytes(AheadFlag, []);
        return _target;
    }

    /// <summary>Starts the tree as a copy that takes no space, where the file system makes that cheap.</summary>
    private void ShareBlocks(string complete)
    {
        var path = folder.TreeOf(tree);
        if (FileSystem.KindOf(complete) == FileSystemKind.Btrfs)
        {
            // If the complete tree is not a subvolume yet, this tree becomes one and is filled by catching up.
            File.Delete(ManifestOf(tree));
            CopyStore.Delete(path);
            var manifest = ManifestOf(Path.GetFileName(complete));
            if (Subvolumes.TrySnapshot(complete, path) && File.Exists(manifest))
            {
                File.Copy(manifest, ManifestOf(tree));
            }
        }
        else if (!Directory.Exists(path))
        {
            File.Delete(ManifestOf(tree));
            _ = LocalCopy.TryShareAsync(driver: null, complete, path, CancellationToken.None).GetAwaiter().GetResult();
        }
    }

    private void Finish()
    {
        DurableFile.FlushAll(folder.TreeOf(tree));

        // The list marks the tree as intact. It is empty, so a copy with rsync that starts from this tree compares all files.
        File.WriteAllBytes(folder.FilesOf(tree), []);
        File.Delete(folder.TouchedOf(tree));
        File.Delete(AheadFlag);
        DurableFile.Flush(folder.Path);
    }
}
