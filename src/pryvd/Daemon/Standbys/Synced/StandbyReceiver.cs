using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Storage;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>The result of receiving a snapshot.</summary>
/// <param name="IsNew">False if the standby copy was already up to date, so nothing was written.</param>
/// <param name="WasDamaged">Whether the previous copy no longer had its recorded content.</param>
internal sealed partial record ReceivedSnapshot(bool IsNew, SnapshotTiming Timing, CopyContent Content, bool WasDamaged)
{
    public string Format() => JsonSerializer.Serialize(this, ResultFormat.Default.ReceivedSnapshot);

    /// <param name="text">The end of the process's error output.</param>
    public static ReceivedSnapshot? Parse(string text) =>
        text.Split(' ')[^1] is ['{', .., '}'] json
            ? JsonSerializer.Deserialize(json, ResultFormat.Default.ReceivedSnapshot)
            : null;

    [JsonSerializable(typeof(ReceivedSnapshot))]
    private sealed partial class ResultFormat : JsonSerializerContext;
}

/// <summary>
/// Receives a snapshot into a standby copy. The standby has several folders, and the last completed one is never modified. The
/// target folder is first updated locally from that one, so that each change crosses the network only once.
/// </summary>
/// <param name="tree">The name of the folder to write the copy to.</param>
/// <param name="isForced">Whether to write a new standby copy even if nothing has changed.</param>
internal sealed class StandbyReceiver(string standbyPath, string tree, bool isForced)
{
    private readonly StandbyFolder _folder = new(standbyPath);
    private TreeReplica? _target;

    /// <summary>
    /// Path of a flag file that exists while a sync into this directory is unfinished. The directory then contains changes that
    /// are newer than the last complete copy.
    /// </summary>
    private string AheadFlag => $"{_folder.Work}/{tree}.ahead";

    /// <summary>
    /// Receives the snapshot into the directory tree, verifies it and flushes it to disk. The caller then records the tree as
    /// complete.
    /// </summary>
    /// <exception cref="IOException">The received directory tree is not a complete snapshot.</exception>
    public ReceivedSnapshot Run(Stream input, Stream output)
    {
        using var standbyLock = _folder.AcquireLock();
        try
        {
            var complete = _folder.Complete;
            var continues = complete is null || (File.Exists(AheadFlag) && Directory.Exists(_folder.TreeOf(tree)));
            var present = continues ? OpenTarget(complete: null) : Open(complete!.Tree);
            var found =
                !continues && (present.WasReread || complete!.Content is null)
                    ? CopyContent.From(present.Manifest)
                    : complete?.Content;
            var timing = new SnapshotReceiver(present, () => _target ?? OpenTarget(present)).Run(input, output);
            if (_target is null && isForced)
            {
                RequireEqual(OpenTarget(present), present);
            }

            if (_target is not null)
            {
                Finish();
            }

            var content = _target is null ? found! : CopyContent.From(_target.Manifest);
            var wasDamaged = complete?.Content is { } recorded && recorded != found;
            return new ReceivedSnapshot(IsNew: _target is not null, timing, content, wasDamaged);
        }
        finally
        {
            _target?.Dispose();
        }
    }

    private static void RequireEqual(TreeReplica copy, TreeReplica original)
    {
        copy.Scan();
        if (
            Manifests.Digest(copy.Manifest, ManifestDetail.Content) != Manifests.Digest(original.Manifest, ManifestDetail.Content)
        )
        {
            copy.Distrust();
            original.Distrust();
            throw new SnapshotException(
                "a local copy of the standby differs from the standby. Check the disk of the standby's node"
            );
        }
    }

    private string ManifestOf(string name) => _folder.ManifestOf(name);

    private TreeReplica Open(string name) => new(_folder.TreeOf(name), ManifestOf(name), ProcessTable.BootId);

    /// <summary>Opens the folder into which the snapshot is received.</summary>
    /// <param name="complete">
    /// The last complete snapshot, which is copied into the target directory as a starting point. If null, the target directory
    /// is left as it is.
    /// </param>
    private TreeReplica OpenTarget(TreeReplica? complete)
    {
        MountTable.RequireNoMount(_folder.TreeOf(tree));
        _folder.Open(tree);
        if (complete is not null)
        {
            ShareBlocks(complete.Folder);
        }

        Subvolumes.CreateFolder(_folder.TreeOf(tree));
        _target = Open(tree);
        if (complete is not null)
        {
            _target.CatchUp(complete);
        }

        File.WriteAllBytes(AheadFlag, []);
        return _target;
    }

    /// <summary>
    /// Starts the new copy of the data as a copy-on-write clone of the previous copy, if the file system can do that cheaply.
    /// </summary>
    private void ShareBlocks(string complete)
    {
        var path = _folder.TreeOf(tree);
        if (FileSystem.KindOf(complete) == FileSystemKind.Btrfs)
        {
            // Only a Btrfs subvolume can be snapshotted. If the previous copy is a plain folder, create a new subvolume and copy
            // the files into it.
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
            _ = SharedCopy.TrySeedAsync(driver: null, complete, path, CancellationToken.None).GetAwaiter().GetResult();
        }
    }

    private void Finish()
    {
        DurableFile.FlushAll(_folder.TreeOf(tree));
        File.WriteAllBytes(_folder.FilesOf(tree), []);
        File.Delete(_folder.TouchedOf(tree));
        File.Delete(AheadFlag);
        DurableFile.Flush(_folder.Path);
    }
}
