using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Core;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Agent.Data;

/// <summary>
/// The standby copy of one instance's data on this node's disk. It consists of two directory trees that are updated alternately.
/// Each sync updates the older tree and then marks it as complete, so a crash during a sync leaves the other tree usable. A third
/// tree may hold a snapshot from before the last component update. Only root can enter the standby's folder.
/// </summary>
/// <param name="Path">Absolute path of the folder.</param>
internal sealed partial record StandbyFolder(string Path)
{
    private const int MaxStateFileBytes = 4_096;

    /// <summary>The value in the standby's state file that means "no directory tree".</summary>
    private const string NoTree = "none";

    private static readonly string[] _trees = ["a", "b", "c"];

    private string StateFile => $"{Path}/whole";

    private string ExpiryFile => $"{Path}/former";

    /// <summary>Folder for the temporary files of a standby sync.</summary>
    public string Work => $"{Path}/work";

    /// <summary>
    /// The latest complete snapshot of the standby. Null if there is none yet, or if a failover has turned the snapshot into the
    /// instance's data folder.
    /// </summary>
    public CompleteCopy? Complete => Noted is { } recorded && Directory.Exists(TreeOf(recorded.Tree)) ? recorded : null;

    /// <summary>
    /// The standby's snapshot from before the last component update, or null. This snapshot is retained even after a failover to
    /// the standby.
    /// </summary>
    public PreUpdateCopy? Kept => Noted?.Kept is { } preUpdate && Directory.Exists(TreeOf(preUpdate.Tree)) ? preUpdate : null;

    private CompleteCopy? Noted =>
        File.Exists(StateFile) && RegularFile.Read(StateFile, MaxStateFileBytes) is { } json
            ? JsonSerializer.Deserialize(json, StateFormat.Default.CompleteCopy)
            : null;

    /// <summary>
    /// When the folder will be deleted because this node no longer holds the instance's standby. Null while the standby is
    /// active.
    /// </summary>
    public DateTimeOffset? ExpiresAt =>
        File.Exists(ExpiryFile) ? DateTimeOffset.Parse(File.ReadAllText(ExpiryFile), CultureInfo.InvariantCulture) : null;

    /// <summary>Sets or clears <see cref="ExpiresAt"/>.</summary>
    /// <returns>True if an expiry was set.</returns>
    public bool SetExpiry(DateTimeOffset? until)
    {
        if (until is { } end)
        {
            DurableFile.Write(
                ExpiryFile,
                Encoding.UTF8.GetBytes(end.ToString("O", CultureInfo.InvariantCulture)),
                UnixFileMode.UserRead | UnixFileMode.UserWrite
            );
            return true;
        }

        File.Delete(ExpiryFile);
        return false;
    }

    public string TreeOf(string name) => $"{Path}/{name}";

    /// <summary>
    /// Path of a sorted list of the instance's files, as of the last complete sync into the given directory tree. Each
    /// NUL-terminated entry contains a file's id, change time and name.
    /// </summary>
    public string FilesOf(string name) => $"{Path}/{name}.files";

    /// <summary>
    /// Path of a file that lists which files in the given directory tree were modified by unfinished standby syncs. For these
    /// files, the tree's main file list may be wrong.
    /// </summary>
    public string TouchedOf(string name) => $"{Path}/{name}.touched";

    /// <summary>
    /// Path of the manifest for one of the standby's directory trees. The manifest lists the tree's files and the hashes of their
    /// blocks.
    /// </summary>
    public string ManifestOf(string name) => $"{Work}/{name}.manifest";

    /// <summary>The directory tree that the next standby sync updates.</summary>
    public string Next
    {
        get
        {
            var (complete, preUpdate) = (Complete, Kept);
            return _trees.First(tree => tree != complete?.Tree && tree != preUpdate?.Tree);
        }
    }

    /// <summary>
    /// Records on disk that a standby sync is about to modify a directory tree. If the machine crashes during the sync, recently
    /// copied data may be lost. This record then makes the next sync compare the entire tree.
    /// </summary>
    /// <returns>True if an earlier sync changed the tree and did not finish.</returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public bool Open(string tree)
    {
        if (File.Exists(TouchedOf(tree)) && !File.Exists(BootFile))
        {
            File.Delete(FilesOf(tree));
            File.Delete(TouchedOf(tree));
        }

        // Deletes the extra directory tree that is left over when the snapshot from before a component update is no longer
        // needed.
        foreach (var spare in _trees.Where(name => name != tree && name != Complete?.Tree && name != Kept?.Tree))
        {
            File.Delete(FilesOf(spare));
            File.Delete(TouchedOf(spare));
            File.Delete(ManifestOf(spare));
            CopyStore.Delete(TreeOf(spare));
        }

        foreach (var staleBootFile in Directory.GetFiles(Work, "boot-*").Where(file => file != BootFile))
        {
            File.Delete(staleBootFile);
        }

        File.WriteAllBytes(BootFile, []);
        var isInterrupted = File.Exists(TouchedOf(tree));
        File.Open(TouchedOf(tree), FileMode.Append).Dispose();
        DurableFile.Flush(Path);
        return isInterrupted;
    }

    private string BootFile => $"{Work}/boot-{ProcessTable.BootId}";

    /// <exception cref="IOException">The folder could not be created.</exception>
    public void Create()
    {
        foreach (
            var folder in new[]
            {
                System.IO.Path.GetDirectoryName(System.IO.Path.GetDirectoryName(Path))!,
                System.IO.Path.GetDirectoryName(Path)!,
                Path,
            }
        )
        {
            DurableFile.CreateFolder(folder);
        }

        File.SetUnixFileMode(Path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        Directory.CreateDirectory(Work);

        // After a failover, the standby's state file still names a directory tree that no longer exists. Clear that name.
        // Otherwise a new, incomplete tree with the same name would be treated as complete.
        lock (_gate)
        {
            if (Complete is null && Noted is { Tree: not NoTree } stale)
            {
                File.Delete(FilesOf(stale.Tree));
                Write(stale with { Tree = NoTree, Job = 0, Kept = Kept });
            }
        }
    }

    /// <summary>Records a directory tree as the latest complete snapshot. The tree must already be flushed to disk.</summary>
    /// <exception cref="IOException">The write failed, or a job has reserved the current snapshot for a failover.</exception>
    public void MarkComplete(CompleteCopy complete)
    {
        lock (_gate)
        {
            if (Complete is { Job: > 0 } taken)
            {
                throw new IOException($"Job {taken.Job} is failing the instance over to this standby.");
            }

            Write(complete with { Kept = Kept });
        }
    }

    /// <summary>Keeps the standby's latest complete snapshot as a record of the data from before a component update.</summary>
    /// <param name="version">The component version that is about to be deployed.</param>
    /// <param name="hasRun">
    /// Whether the previous component version ran successfully. If false, and a snapshot from before an earlier update exists,
    /// that snapshot is kept instead.
    /// </param>
    public void KeepPreUpdateCopy(long version, bool hasRun)
    {
        lock (_gate)
        {
            if (Complete is { Job: 0 } complete)
            {
                Write(
                    complete with
                    {
                        Kept =
                            complete.Kept is { } older && !hasRun
                                ? older with
                                {
                                    Version = version,
                                }
                                : new PreUpdateCopy(complete.Tree, complete.MomentMs, version),
                    }
                );
            }
        }
    }

    /// <summary>
    /// Returns the path of the snapshot from before a component update, if the snapshot has the given timestamp. Otherwise
    /// returns null, because a snapshot with a different timestamp belongs to another update.
    /// </summary>
    public string? PreUpdateTreeOf(long snapshotTimeMs) =>
        Kept is { } preUpdate && preUpdate.MomentMs == snapshotTimeMs ? TreeOf(preUpdate.Tree) : null;

    /// <summary>
    /// Releases the snapshot from before the last update, so that the next standby sync may reuse its directory tree.
    /// </summary>
    public void ReleasePreUpdateCopy()
    {
        lock (_gate)
        {
            if (Noted is { Kept: not null } recorded)
            {
                Write(recorded with { Kept = null });
            }
        }
    }

    /// <summary>
    /// Reserves the latest complete snapshot for a job that turns it into the instance's data folder. A standby sync does not
    /// replace a reserved snapshot.
    /// </summary>
    /// <exception cref="IOException">There is no complete snapshot.</exception>
    public CompleteCopy Take(long job)
    {
        lock (_gate)
        {
            var taken = (Complete ?? throw new IOException("There is no complete copy.")) with { Job = job };
            Write(taken);
            return taken;
        }
    }

    /// <summary>Returns the path of the snapshot that the job has reserved, or null.</summary>
    public string? TakenBy(long job) => Complete is { } complete && complete.Job == job ? TreeOf(complete.Tree) : null;

    /// <summary>
    /// Moves the older of the standby's two directory trees to another path, where it serves as the starting point for copying
    /// the instance's data. The next standby sync creates the tree again.
    /// </summary>
    /// <param name="to">Destination of the tree.</param>
    /// <param name="files">Destination of the tree's file list.</param>
    /// <returns>False if there is no intact older tree.</returns>
    public bool TryMoveOutSpare(string to, string files)
    {
        var tree = Next;
        if (Complete is null || File.Exists(TouchedOf(tree)) || !File.Exists(FilesOf(tree)) || !Directory.Exists(TreeOf(tree)))
        {
            return false;
        }

        File.Move(FilesOf(tree), files, overwrite: true);
        CopyStore.Rename(TreeOf(tree), to);
        DurableFile.Flush(Path);
        return true;
    }

    /// <summary>
    /// Moves the older of the standby's two directory trees aside if it holds data that an operator has since replaced. The tree
    /// may be the only remaining copy of that data, and the next standby sync would overwrite it.
    /// </summary>
    /// <param name="until">When the preserved tree expires.</param>
    /// <param name="hasSpace">Whether the disk has space for another copy of a folder.</param>
    /// <returns>The new path. Null if there is no such tree, or if the disk would lack space for the next sync.</returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public string? MoveReplacedAside(DateTimeOffset until, Func<string, bool> hasSpace)
    {
        var tree = Next;
        if (
            Complete is not { } complete
            || HomeMarker.TryRead(TreeOf(tree)) is not { } replaced
            || HomeMarker.TryRead(TreeOf(complete.Tree)) is not { } present
            || replaced.Lineage == present.Lineage
        )
        {
            return null;
        }

        // If the directory tree already has an expiry time, the daemon exited while it was moving the tree aside. In that case,
        // skip the following checks and complete the move.
        if (
            replaced.KeptUntil is null
            && (File.Exists(TouchedOf(tree)) || !File.Exists(FilesOf(tree)) || !hasSpace(TreeOf(complete.Tree)))
        )
        {
            return null;
        }

        (replaced with { KeptUntil = until }).Write(TreeOf(tree));
        File.Delete(FilesOf(tree));
        return CopyStore.PutAside(TreeOf(tree), Path[..^AgentPaths.StandbySuffix.Length]);
    }

    /// <summary>
    /// Cancels the reservation of a snapshot after the job that reserved it did not succeed. The job may have changed file owners
    /// in the snapshot, so the next standby sync into this directory tree compares all files.
    /// </summary>
    public void Release()
    {
        lock (_gate)
        {
            File.Delete(FilesOf(Complete!.Tree));
            Write(Complete with { Job = 0 });
        }
    }

    private static readonly Lock _gate = new();

    private void Write(CompleteCopy complete) =>
        DurableFile.Write(
            StateFile,
            JsonSerializer.SerializeToUtf8Bytes(complete, StateFormat.Default.CompleteCopy),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );

    [JsonSerializable(typeof(CompleteCopy))]
    private sealed partial class StateFormat : JsonSerializerContext;
}

/// <summary>Describes the latest complete snapshot of a standby.</summary>
/// <param name="MomentMs">Time of the snapshot, in cluster time.</param>
/// <param name="HeldMs">How long the instance was frozen for the snapshot.</param>
/// <param name="Job">Id of the job that is turning this snapshot into the instance's data folder, or 0.</param>
/// <param name="Kept">
/// The snapshot from before the last component update. Standby syncs do not modify it. It may use the same directory tree as the
/// latest complete snapshot.
/// </param>
internal sealed record CompleteCopy(string Tree, long MomentMs, int HeldMs, long Job = 0, PreUpdateCopy? Kept = null)
{
    /// <summary>
    /// Identifies the data set that the instance had when the standby sync started. The value changes when an operator replaces
    /// the data.
    /// </summary>
    public long Lineage { get; init; }

    /// <summary>The standby's term number when the sync started.</summary>
    public long Term { get; init; }
}

/// <summary>A standby snapshot that is preserved from before an update.</summary>
/// <param name="MomentMs">Time of the snapshot, in cluster time.</param>
/// <param name="Version">The component version that the update deployed.</param>
internal sealed record PreUpdateCopy(string Tree, long MomentMs, long Version);
