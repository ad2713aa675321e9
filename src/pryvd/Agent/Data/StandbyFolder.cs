using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Core;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Agent.Data;

/// <summary>
/// The on-disk standby of one instance: two trees, one of which is complete. A round updates the other tree and then records it
/// as the complete one, so a crash during a round leaves the previous copy usable. A third tree may hold a pre-update copy. Only
/// root can enter the folder.
/// </summary>
/// <param name="Path">Absolute path of the folder.</param>
internal sealed partial record StandbyFolder(string Path)
{
    private const int MaxStateFileBytes = 4_096;

    /// <summary>A name in the note that no tree ever has.</summary>
    private const string NoTree = "none";

    private static readonly string[] _trees = ["a", "b", "c"];

    private string StateFile => $"{Path}/whole";

    private string ExpiryFile => $"{Path}/former";

    /// <summary>Folder for the temporary files of a round.</summary>
    public string Work => $"{Path}/work";

    /// <summary>The complete copy. Null if there is none yet, or if it has become the home.</summary>
    public CompleteCopy? Complete => Noted is { } recorded && Directory.Exists(TreeOf(recorded.Tree)) ? recorded : null;

    /// <summary>The pre-update copy, or null. It remains when a failover has turned the whole tree into the home.</summary>
    public PreUpdateCopy? Kept => Noted?.Kept is { } preUpdate && Directory.Exists(TreeOf(preUpdate.Tree)) ? preUpdate : null;

    private CompleteCopy? Noted =>
        File.Exists(StateFile) && RegularFile.Read(StateFile, MaxStateFileBytes) is { } json
            ? JsonSerializer.Deserialize(json, StateFormat.Default.CompleteCopy)
            : null;

    /// <summary>When the folder will be deleted because this node is no longer the standby node. Null while it is.</summary>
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
    /// The sorted list of the source's files at the time the tree was complete. Each NUL-terminated entry identifies the file,
    /// its change time and its name.
    /// </summary>
    public string FilesOf(string name) => $"{Path}/{name}.files";

    /// <summary>
    /// The names that rounds have processed since the tree was complete. These files may be newer or older than the file list
    /// says.
    /// </summary>
    public string TouchedOf(string name) => $"{Path}/{name}.touched";

    /// <summary>The tree that the next round changes.</summary>
    public string Next
    {
        get
        {
            var (complete, preUpdate) = (Complete, Kept);
            return _trees.First(tree => tree != complete?.Tree && tree != preUpdate?.Tree);
        }
    }

    /// <summary>
    /// Durably marks a tree as being modified, before a round changes it. If the machine crashes, copied data may be lost, so the
    /// next round compares the entire tree.
    /// </summary>
    /// <returns>True if an earlier round changed the tree and did not finish.</returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public bool Open(string tree)
    {
        if (File.Exists(TouchedOf(tree)) && !File.Exists(BootFile))
        {
            File.Delete(FilesOf(tree));
            File.Delete(TouchedOf(tree));
        }

        // After a pre-update copy is released, one tree is left over.
        foreach (var spare in _trees.Where(name => name != tree && name != Complete?.Tree && name != Kept?.Tree))
        {
            File.Delete(FilesOf(spare));
            File.Delete(TouchedOf(spare));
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

        // After a failover the note names a tree that is gone. A new tree of that name must not count as complete.
        lock (_gate)
        {
            if (Complete is null && Noted is { Tree: not NoTree } stale)
            {
                File.Delete(FilesOf(stale.Tree));
                Write(stale with { Tree = NoTree, Job = 0, Kept = Kept });
            }
        }
    }

    /// <summary>Records a tree as the complete copy. The tree must already be flushed to disk.</summary>
    /// <exception cref="IOException">The write failed, or a job is turning the current complete copy into the home.</exception>
    public void MarkComplete(CompleteCopy complete)
    {
        lock (_gate)
        {
            if (Complete is { Job: > 0 } taken)
            {
                throw new IOException($"Job {taken.Job} is turning this standby into the home.");
            }

            Write(complete with { Kept = Kept });
        }
    }

    /// <summary>Preserves the complete tree as the pre-update copy.</summary>
    /// <param name="version">The component version that is about to be deployed.</param>
    /// <param name="hasRun">Whether the previous version ran successfully. If not, the existing pre-update copy is kept
    /// instead.</param>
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
    /// Returns the pre-update tree with this snapshot time, or null. A tree with a different time belongs to another update.
    /// </summary>
    public string? PreUpdateTreeOf(long snapshotTimeMs) =>
        Kept is { } preUpdate && preUpdate.MomentMs == snapshotTimeMs ? TreeOf(preUpdate.Tree) : null;

    /// <summary>Releases the pre-update copy, so that the next round may reuse its tree.</summary>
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

    /// <summary>Reserves the complete copy for a job that makes it the home. Rounds no longer replace it.</summary>
    /// <exception cref="IOException">There is no complete copy.</exception>
    public CompleteCopy Take(long job)
    {
        lock (_gate)
        {
            var taken = (Complete ?? throw new IOException("There is no complete copy.")) with { Job = job };
            Write(taken);
            return taken;
        }
    }

    /// <summary>Returns the tree that the job reserved to become the home, or null.</summary>
    public string? TakenBy(long job) => Complete is { } complete && complete.Job == job ? TreeOf(complete.Tree) : null;

    /// <summary>
    /// Moves the spare tree out to seed a new copy of the home. That tree has the data of the second-to-last round, and the next
    /// round recreates it.
    /// </summary>
    /// <param name="to">Destination of the tree.</param>
    /// <param name="files">Destination of the tree's file list.</param>
    /// <returns>False if there is no intact spare tree.</returns>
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
    /// Moves aside the tree that the next round would overwrite, if it has the instance's data from before an operator replaced
    /// that data. It may be the only copy.
    /// </summary>
    /// <param name="until">When the moved tree expires.</param>
    /// <param name="hasSpace">Whether the disk has space for another copy of a folder.</param>
    /// <returns>The new path. Null if there is no such tree, or no space for the next round next to it.</returns>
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

        // A tree that already has an expiry was being moved aside when the daemon exited.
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
    /// Releases the reservation of a job that did not succeed. The job may have changed owners, so the tree is fully compared the
    /// next time it is used.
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

/// <summary>The complete tree of a standby.</summary>
/// <param name="MomentMs">Time of the snapshot, in cluster time.</param>
/// <param name="HeldMs">How long the instance was frozen for the snapshot.</param>
/// <param name="Job">The job that is making this tree the home, or 0.</param>
/// <param name="Kept">The pre-update copy, which rounds do not change. It may be the same tree.</param>
internal sealed record CompleteCopy(string Tree, long MomentMs, int HeldMs, long Job = 0, PreUpdateCopy? Kept = null)
{
    /// <summary>The lineage of the instance when the round began.</summary>
    public long Lineage { get; init; }

    /// <summary>The term of the standby when the round began.</summary>
    public long Term { get; init; }
}

/// <summary>A tree preserved from before an update.</summary>
/// <param name="MomentMs">Time of the snapshot, in cluster time.</param>
/// <param name="Version">The component version that the update deployed.</param>
internal sealed record PreUpdateCopy(string Tree, long MomentMs, long Version);
