using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// The standby copy of one instance's data on this node's disk. It consists of two directory trees that are updated alternately.
/// Each sync updates the older tree and then marks it as complete, so a crash during a sync leaves the other tree usable. A third
/// tree may hold a snapshot from before the last component update. Only root can enter the standby's folder.
/// </summary>
/// <param name="Path">Absolute path of the folder.</param>
internal sealed partial record StandbyFolder(string Path)
{
    /// <summary>The name of the tree that a mirror updates in place.</summary>
    public const string MirroredName = "mirrored";

    /// <summary>Begins the name of a folder that stands for a point of the mirror's history.</summary>
    private const string PointPrefix = "point-";

    private const int MaxStateFileBytes = 4_096;

    /// <summary>Written to the standby's state file in place of a folder name if there is no such folder.</summary>
    private const string NoTree = "none";

    private static readonly string[] _trees = ["a", "b", "c"];
    private static readonly ConcurrentDictionary<string, Lock> _gates = new(StringComparer.Ordinal);

    private string StateFile => $"{Path}/whole";

    private string ExpiryFile => $"{Path}/former";

    /// <summary>Folder for the temporary files of a standby sync.</summary>
    public string Work => $"{Path}/work";

    /// <summary>
    /// The latest complete snapshot in this standby copy. Null if there is none yet, or if it became the instance's data folder
    /// in a failover.
    /// </summary>
    public CompleteCopy? Complete => Noted is { } recorded && Directory.Exists(TreeOf(recorded.Tree)) ? recorded : null;

    /// <summary>
    /// The data snapshot that was taken before the component's last update, or null. It is kept even after the instance fails
    /// over to this standby copy.
    /// </summary>
    public PreUpdateCopy? Kept => Noted?.Kept is { } preUpdate && Directory.Exists(TreeOf(preUpdate.Tree)) ? preUpdate : null;

    private CompleteCopy? Noted =>
        File.Exists(StateFile) && RegularFile.Read(StateFile, MaxStateFileBytes) is { } json
            ? JsonSerializer.Deserialize(json, StateFormat.Default.CompleteCopy)?.AfterReading()
            : null;

    /// <summary>
    /// When this folder will be deleted. Null as long as this node is responsible for the instance's standby copy.
    /// </summary>
    public DateTimeOffset? ExpiresAt =>
        File.Exists(ExpiryFile) ? DateTimeOffset.Parse(File.ReadAllText(ExpiryFile), CultureInfo.InvariantCulture) : null;

    public static string NameOfPoint(long point) => $"{PointPrefix}{point}";

    public static bool IsPoint(string tree) => tree.StartsWith(PointPrefix, StringComparison.Ordinal);

    /// <summary>After a failover to this node, only the copy from before the last update is left.</summary>
    public StandbyCopy ReadStatus()
    {
        var complete = Complete;
        var preUpdate = complete is null ? Kept : complete.Kept;
        return new StandbyCopy(complete?.MomentMs ?? 0, complete?.HeldMs ?? 0, Error: "")
        {
            Lineage = complete?.Lineage ?? 0,
            Term = complete?.Term ?? 0,
            ConfirmedMs = complete?.ConfirmedMs,
            PreUpdate = preUpdate is null ? null : new PreUpdateSnapshot(preUpdate.Version, preUpdate.MomentMs),
        };
    }

    /// <summary>Ends the reservation of a job that is over, and releases a copy from before an update that has expired.</summary>
    public void ReleaseUnneeded(ClusterState state, InstanceId instance, NodeId node, long nowMs)
    {
        if (Complete is { Job: > 0 and var job } && CopyPolicy.IsJobOver(state, job))
        {
            Release();
        }

        if (Kept is { } preUpdate && CopyPolicy.HasPreUpdateCopyExpired(state, instance, node, preUpdate.MomentMs, nowMs))
        {
            ReleasePreUpdateCopy();
        }
    }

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

    public string Mirrored => TreeOf(MirroredName);

    public string TreeOf(string name) => $"{Path}/{name}";

    /// <summary>Path of a flag file that exists while the tree is as its last sync left it.</summary>
    public string FilesOf(string name) => $"{Path}/{name}.files";

    /// <summary>Path of a flag file that exists while a sync into the tree is unfinished.</summary>
    public string TouchedOf(string name) => $"{Path}/{name}.touched";

    /// <summary>
    /// Path of the manifest for one snapshot directory of the standby copy. The manifest lists the files and the hashes of their
    /// blocks.
    /// </summary>
    public string ManifestOf(string name) => $"{Work}/{name}.manifest";

    /// <summary>The name of the folder that the next standby sync writes to.</summary>
    public string Next
    {
        get
        {
            var (complete, preUpdate) = (Complete, Kept);
            return _trees.First(tree => tree != complete?.Tree && tree != preUpdate?.Tree);
        }
    }

    /// <summary>Excludes other processes that read or write the manifests.</summary>
    public LockFile AcquireLock() =>
        LockFile.TryAcquire($"{Work}/lock", out _) ?? throw new IOException("the previous standby sync is still running");

    /// <summary>Returns the checksum of a tree, or null if its content was not recorded.</summary>
    public CopyChecksum? ChecksumOf(string tree, CopyContent? content)
    {
        if (content is null)
        {
            return null;
        }

        var stored = CopyChecksum.Read(TreeOf(tree));
        var verifiedMs = tree == Complete?.Tree ? ScrubRecord.Read(this).VerifiedMs : 0;
        return stored?.Digest == content.Digest ? stored : new CopyChecksum(content.Digest, verifiedMs);
    }

    /// <summary>Records on disk that a sync is about to modify a tree.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Open(string tree)
    {
        // Delete any extra folder of the standby copy. One is left over when the snapshot taken before a component update is no
        // longer needed.
        DeleteSpares(except: tree);
        CopyChecksum.Delete(TreeOf(tree));
        File.Delete(FilesOf(tree));
        File.WriteAllBytes(TouchedOf(tree), []);
        DurableFile.Flush(Path);
    }

    /// <summary>Deletes the trees of syncs that the mirrored tree has replaced.</summary>
    public void DeleteSyncedTrees()
    {
        if (Complete is { IsMirrored: true })
        {
            DeleteSpares(except: MirroredName);
        }
    }

    /// <summary>Deletes the mirrored tree, or moves it out if its history needs it. The receiver then closes it.</summary>
    public void DeleteMirrored()
    {
        FormerMirror.Create(this, isPromoted: false);
        foreach (var folder in new[] { Mirrored, Mirrored + Mirror.Receiver.StandbyStore.WorkSuffix }.Where(Directory.Exists))
        {
            CopyStore.RenameToFree(folder, Path + CopyStore.TrashSuffix);
        }
    }

    /// <summary>Records that the receiver has found the mirrored tree to be unusable.</summary>
    public void MarkMirroredIncomplete()
    {
        if (Complete is { IsMirrored: true } complete)
        {
            MarkComplete(complete with { Tree = NoTree });
        }
    }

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

        // After a failover, the state file still names a snapshot directory that no longer exists. Clear the name, or a new,
        // incomplete directory with that name would be treated as complete.
        lock (Gate)
        {
            if (Complete is null && Noted is { Tree: not NoTree } stale)
            {
                File.Delete(FilesOf(stale.Tree));
                Write(stale with { Tree = NoTree, Job = 0, Kept = Kept });
            }
        }
    }

    /// <summary>
    /// Records that the given folder holds the latest complete snapshot. The folder must already be flushed to disk.
    /// </summary>
    /// <exception cref="IOException">The write failed, or a failover job has reserved the current snapshot.</exception>
    public void MarkComplete(CompleteCopy complete)
    {
        lock (Gate)
        {
            if (Complete is { Job: > 0 } taken)
            {
                throw new IOException($"Job {taken.Job} is failing the project over to this standby.");
            }

            Write(complete with { Kept = Kept });
        }
    }

    /// <summary>Keeps the standby's latest complete snapshot as a record of the data from before a component update.</summary>
    /// <param name="version">The component version that is about to be deployed.</param>
    /// <param name="tree">The tree with that snapshot, if the complete one keeps changing.</param>
    public void KeepPreUpdateCopy(long version, string? tree = null)
    {
        lock (Gate)
        {
            if (Complete is { Job: 0 } complete)
            {
                Write(
                    complete with
                    {
                        Kept = new PreUpdateCopy(tree ?? complete.Tree, complete.MomentMs, version, complete.Content),
                    }
                );
            }

            DeleteUnusedPoints();
        }
    }

    /// <summary>
    /// Returns the path of the snapshot taken before an update. Returns null if its timestamp differs from the given one, because
    /// it then belongs to another update.
    /// </summary>
    public string? PreUpdateTreeOf(long snapshotTimeMs) =>
        Kept is { } preUpdate && preUpdate.MomentMs == snapshotTimeMs ? TreeOf(preUpdate.Tree) : null;

    /// <summary>
    /// Stops keeping the snapshot from before the last update, so that the next sync may overwrite its directory.
    /// </summary>
    public void ReleasePreUpdateCopy()
    {
        lock (Gate)
        {
            if (Noted is { Kept: not null } recorded)
            {
                Write(recorded with { Kept = null });
                DeleteUnusedPoints();
            }
        }
    }

    /// <summary>
    /// Reserves the latest complete snapshot for a job that will make it the instance's data folder. Later syncs do not replace
    /// it.
    /// </summary>
    /// <exception cref="IOException">There is no complete snapshot.</exception>
    public CompleteCopy Take(long job)
    {
        lock (Gate)
        {
            var taken = (Complete ?? throw new IOException("There is no complete copy.")) with { Job = job };
            Write(taken);
            return taken;
        }
    }

    /// <summary>Returns the path of the snapshot that a failover job has reserved, or null.</summary>
    public string? TakenBy(long job) => Complete is { } complete && complete.Job == job ? TreeOf(complete.Tree) : null;

    /// <summary>
    /// A standby copy alternates between two folders. This method moves the older one to another path, so that a copy of the
    /// instance's data can start from it. The next sync creates the folder again.
    /// </summary>
    /// <param name="to">The path to which the older folder of the standby copy is moved.</param>
    /// <returns>False if the standby copy has no intact older snapshot to move.</returns>
    public bool TryMoveOutSpare(string to)
    {
        var tree = Next;
        if (Complete is null || File.Exists(TouchedOf(tree)) || !File.Exists(FilesOf(tree)) || !Directory.Exists(TreeOf(tree)))
        {
            return false;
        }

        File.Delete(FilesOf(tree));
        CopyStore.Rename(TreeOf(tree), to);
        DurableFile.Flush(Path);
        return true;
    }

    /// <summary>
    /// A standby copy alternates between two folders. If the older one holds data that an operator has since replaced, this
    /// method moves it aside. It may be the only remaining copy of that data, and the next sync would overwrite it.
    /// </summary>
    /// <param name="until">When the folder that was moved aside may be deleted.</param>
    /// <param name="hasSpace">Whether the disk has space for another copy of a folder.</param>
    /// <returns>The new path. Null if there is nothing to move, or if the disk would lack space for the next sync.</returns>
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

        // An expiry time that is already set means that the daemon exited halfway through moving this directory aside. In that
        // case, skip the checks and finish the move.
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

    /// <summary>Retires the tree that the last sync has superseded, so that the next sync does not overwrite it.</summary>
    /// <returns>The new path, or null if the tree is empty or is kept anyway.</returns>
    public string? Retire(CompleteCopy previous, RetentionTerms terms)
    {
        if (previous.Tree == Complete?.Tree || previous.Tree == Kept?.Tree)
        {
            return null;
        }

        var checksum = ChecksumOf(previous.Tree, previous.Content);
        File.Delete(FilesOf(previous.Tree));
        File.Delete(ManifestOf(previous.Tree));
        return Retire(TreeOf(previous.Tree), terms, checksum);
    }

    /// <summary>Moves a folder with an earlier state out of the standby.</summary>
    /// <returns>The new path, or null if the folder is empty.</returns>
    public string? Retire(string folder, RetentionTerms terms, CopyChecksum? checksum = null)
    {
        lock (CopyStore.RenameLock)
        {
            var aside = CopyStore.PutAside(folder, Path[..^AgentPaths.StandbySuffix.Length]);
            if (aside is not null)
            {
                CopyStore.SetTerms(aside, terms);
                checksum?.Write(aside);
            }

            return aside;
        }
    }

    /// <summary>
    /// Releases a snapshot that a failed or cancelled job had reserved. The job may have changed file owners in it, so the next
    /// sync into its folder compares all files.
    /// </summary>
    public void Release()
    {
        lock (Gate)
        {
            File.Delete(FilesOf(Complete!.Tree));
            Write(Complete with { Job = 0 });
        }
    }

    /// <summary>Each standby has a lock of its own, because the lock is held during a flush.</summary>
    private Lock Gate => _gates.GetOrAdd(Path, _ => new Lock());

    private void DeleteUnusedPoints()
    {
        var kept = Kept is { } preUpdate ? TreeOf(preUpdate.Tree) : null;
        Directory.GetDirectories(Path, $"{PointPrefix}*").Where(folder => folder != kept).ToList().ForEach(CopyStore.Delete);
    }

    private void DeleteSpares(string except)
    {
        foreach (var spare in _trees.Where(name => name != except && name != Complete?.Tree && name != Kept?.Tree))
        {
            File.Delete(FilesOf(spare));
            File.Delete(TouchedOf(spare));
            File.Delete(ManifestOf(spare));
            CopyStore.Delete(TreeOf(spare));
        }
    }

    private void Write(CompleteCopy complete) =>
        DurableFile.Write(
            StateFile,
            JsonSerializer.SerializeToUtf8Bytes(complete.BeforeWriting(), StateFormat.Default.CompleteCopy),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );

    [JsonSerializable(typeof(CompleteCopy))]
    private sealed partial class StateFormat : JsonSerializerContext;
}

/// <summary>Describes the latest complete snapshot in a standby copy of an instance's data.</summary>
/// <param name="MomentMs">Time of the snapshot, in cluster time.</param>
/// <param name="HeldMs">How long the instance was frozen for the snapshot.</param>
/// <param name="Job">Id of the job that is making this snapshot the instance's live data, or 0.</param>
/// <param name="Kept">
/// The snapshot from before the last component update. Later syncs do not modify it. It may be in the same folder as the latest
/// complete snapshot.
/// </param>
internal sealed record CompleteCopy(string Tree, long MomentMs, int HeldMs, long Job = 0, PreUpdateCopy? Kept = null)
{
    /// <summary>An id of the instance's data when the sync started. It changes when an operator replaces the data.</summary>
    public long Lineage { get; init; }

    /// <summary>The Raft log index at which the standby node was chosen, as known when the sync started.</summary>
    public long Term { get; init; }

    /// <summary>Null for a mirror, and for an old copy without a checksum.</summary>
    public CopyContent? Content { get; init; }

    /// <inheritdoc cref="StandbyCopy.ConfirmedMs"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ConfirmedMs { get; init; }

    /// <summary>A <see cref="Kept"/> point is stored under this name, because its tree is only a placeholder.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PreUpdateCopy? KeptPoint { get; init; }

    [JsonIgnore]
    public bool IsMirrored => Tree == StandbyFolder.MirroredName;

    public CompleteCopy BeforeWriting() =>
        Kept is { } kept && StandbyFolder.IsPoint(kept.Tree) ? this with { Kept = null, KeptPoint = kept } : this;

    public CompleteCopy AfterReading() => this with { Kept = Kept ?? KeptPoint, KeptPoint = null };
}

/// <summary>A snapshot of the standby copy from before an update, kept for a rollback.</summary>
/// <param name="MomentMs">Time of the snapshot, in cluster time.</param>
/// <param name="Version">The component version that the update installed.</param>
internal sealed record PreUpdateCopy(string Tree, long MomentMs, long Version, CopyContent? Content = null);
