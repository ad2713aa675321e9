using System.Diagnostics;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Takes a snapshot of a folder that is in use and sends the differences to the receiver. The snapshot method depends on the file
/// system; see DESIGN.md. Nothing is sent while the writing processes are paused.
/// </summary>
internal sealed class SnapshotSender(string folder, SourceState state, string bootId) : IDisposable
{
    private const int MaxLivePasses = 6;

    /// <summary>
    /// A pass that reads this much of files without a reflink clone is followed by another pass. The pause would otherwise have
    /// to read these files again, or to copy everything that was written while they were being cloned.
    /// </summary>
    private const long MaxUntrackedBytes = 256L << 20;

    /// <summary>Estimated memory use of a buffered change, without its data.</summary>
    private const int BytesPerChange = 300;

    /// <summary>
    /// A Btrfs snapshot of a running instance can catch a file in the middle of a write, with its new change time but only part
    /// of the new data. Files modified within this time before a snapshot are therefore compared again in the next one.
    /// </summary>
    private const long SubvolumeMarginNanos = 60_000_000_000;

    /// <summary>
    /// The folder is copied repeatedly while the instance runs, until one copy pass takes no longer than this. Few changes then
    /// remain to be copied while the instance is paused.
    /// </summary>
    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(2);

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly ReadJournal _journal = new(state.JournalFile, bootId);

    /// <summary>The manifest of the source folder at the time of the last copy pass.</summary>
    private TreeEntry _known = Manifests.Empty;

    /// <summary>The files that the receiver will have once it has applied all changes sent so far.</summary>
    private TreeEntry _copy = Manifests.Empty;

    /// <summary>
    /// Pauses the processes that write to the folder, runs an action, and returns the pause duration in milliseconds. Throws
    /// <see cref="SnapshotException"/> if the pause ended before the action finished. If this property is null, the folder is
    /// copied in a single pass. That copy is consistent only if nothing writes to the folder.
    /// </summary>
    public Func<Action<CancellationToken>, int>? Pause { get; init; }

    /// <inheritdoc cref="MessageWriter.BytesPerSecond"/>
    public long BytesPerSecond { get; init; }

    /// <summary>
    /// Whether this is the final copy, made after all processes have stopped writing to the folder. If so, the folder is not
    /// flushed to disk first.
    /// </summary>
    public bool IsFinal { get; init; }

    /// <inheritdoc cref="TreeScanner.Excluded"/>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    /// <summary>Maximum size of the changes that are buffered in memory while the instance is paused.</summary>
    public long MaxBufferedBytes { get; init; } = Math.Min(1L << 30, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);

    private long ElapsedMs => (long)Stopwatch.GetElapsedTime(_startedAt).TotalMilliseconds;

    /// <param name="input">Data from the receiver.</param>
    /// <param name="output">The stream to the receiving node.</param>
    /// <exception cref="IOException">No snapshot was sent.</exception>
    public void Run(Stream input, Stream output)
    {
        using var stateLock = state.TryLock() ?? throw new SnapshotException("the previous snapshot is still being sent");
        using var writer = new MessageWriter(output) { BytesPerSecond = BytesPerSecond };
        writer.Send(Signal.KeepAlive);
        writer.StartKeepAlive();
        var stored = LoadState();
        _copy = writer.ReadManifest(input, _known);
        try
        {
            var timing = TakeWhileSpaceLasts(writer, writer.Disconnected);
            writer.SendEnd(_known, timing);
        }
        catch (SnapshotException failure)
        {
            // Save the progress so far, so that the next attempt does not copy the same data again.
            state.Save(_known, bootId, stored);
            writer.SendFailure(failure.Message);
            throw;
        }

        state.Save(_known, bootId, stored);
    }

    public void Dispose() => _journal.Dispose();

    private StoredManifest? LoadState()
    {
        var stored = ManifestFile.Load(state.ManifestFile, bootId);
        _known = stored?.Root ?? Manifests.Empty;
        if (_journal.Replay(_known) is not { } resumed)
        {
            state.OpenReferences(stored?.Id);
            return stored;
        }

        _known = resumed;
        state.DeleteReferences();
        state.Save(_known, bootId, stored);
        return null;
    }

    /// <summary>
    /// A snapshot or a reflink clone keeps every block that the instance overwrites. During a transfer of hours, those blocks
    /// could fill the disk.
    /// </summary>
    private SnapshotTiming TakeWhileSpaceLasts(MessageWriter writer, CancellationToken cancel)
    {
        var keepsBlocks = !IsFinal && FileSystem.KindOf(folder) is FileSystemKind.Xfs or FileSystemKind.Btrfs;
        if (!keepsBlocks)
        {
            return Take(writer, cancel);
        }

        using var freeSpace = new FreeSpaceGuard(folder, SourceState.MinFreeBytesDuringTransfer(folder), cancel);
        try
        {
            return Take(writer, freeSpace.Token);
        }
        catch (OperationCanceledException) when (freeSpace.AbortReason is not null)
        {
            // The journal stays, so the next attempt continues from here.
            state.DeleteReferences();
            throw new IOException(
                "the disk of the project's node ran short of space during the transfer, so the snapshot was deleted. "
                    + "Free space on that disk; the next attempt continues with the remaining data"
            );
        }
    }

    private SnapshotTiming Take(MessageWriter writer, CancellationToken cancel)
    {
        using var root = DiskFolder.Open(folder);
        var before = FileStat.FromHandle(root.Handle);
        var timing = TakeSubvolume(root, writer, cancel) ?? TakePaused(root, writer, cancel);

        // Check that the folder was not renamed during the snapshot. A renamed folder may be partly deleted.
        using var after = DiskFolder.Open(folder);
        return before.IsSameFile(FileStat.FromHandle(after.Handle))
            ? timing
            : throw new IOException("the data was replaced while it was being copied");
    }

    /// <returns>Null if the file system cannot snapshot the folder.</returns>
    private SnapshotTiming? TakeSubvolume(DiskFolder root, MessageWriter writer, CancellationToken cancel)
    {
        if (!Subvolumes.CanSnapshot(folder))
        {
            return null;
        }

        DurableFile.CreateFolder(Path.GetDirectoryName(state.References)!);
        DurableFile.CreateFolder(state.References);

        // Flush the file system now, so that little is left to flush while the instance is paused.
        var (flushMs, settled, afterMs) = (ElapsedMs, new FlushTimes().Flush(root, device: 0), ElapsedMs);

        // If nothing has changed, the previous snapshot is sent again, and the instance is not paused.
        var isUnchanged = state.HasChanged(folder) == false;
        if (isUnchanged && ReferenceEquals(_known, _copy) && _known.HasAllChangeTimes())
        {
            // A scan would find only the change time that the snapshot got when it was renamed, and save the manifest for it.
            return new SnapshotTiming(flushMs, PausedMs: 0);
        }

        var snapshot = isUnchanged ? state.PreviousSnapshot : state.CurrentSnapshot;
        var (isTaken, pausedMs) = isUnchanged ? (true, 0) : SnapshotSubvolume();
        if (!isTaken)
        {
            return null;
        }

        settled -= pausedMs is null ? SubvolumeMarginNanos : 0;
        using (var current = DiskFolder.Open(snapshot))
        using (var previous = Directory.Exists(state.PreviousSnapshot) ? DiskFolder.Open(state.PreviousSnapshot) : null)
        {
            var tracker = previous is null ? null : new SubvolumeTracker(previous);
            var diff = new TreeDiff(writer.Write, (_, _) => settled, cancel)
            {
                Tracker = tracker,
                ChangedInodes =
                    SubvolumeVersion.Read(state.PreviousSnapshot) is { } before
                    && before.Origin == SubvolumeVersion.Read(snapshot)?.Origin
                        ? BtrfsChanges.FindAfter(current.Handle, before.Created)
                        : null,
                Excluded = Excluded,
                Journal = _journal,
                DirectWriters = new DirectWriters(),
            };
            _copy = _known = diff.Run(current, _known, _copy).Manifest;
        }

        DirectoryTree.Delete(state.Clones);
        if (!isUnchanged)
        {
            DirectoryTree.Delete(state.PreviousSnapshot);
            Directory.Move(state.CurrentSnapshot, state.PreviousSnapshot);
        }

        return new SnapshotTiming(isUnchanged ? flushMs : afterMs, pausedMs ?? 0);
    }

    /// <summary>
    /// Takes a Btrfs snapshot, pausing the instance so that its unflushed writes are included. If the pause fails or ends early,
    /// the snapshot is still used; it is then equivalent to the state after a power failure.
    /// </summary>
    /// <returns>Whether a snapshot was taken, and the pause duration if the pause succeeded.</returns>
    private (bool IsTaken, int? PausedMs) SnapshotSubvolume()
    {
        bool? isTaken = null;
        int? pausedMs;
        try
        {
            pausedMs = Pause?.Invoke(_ => isTaken = Subvolumes.TrySnapshot(folder, state.CurrentSnapshot));
        }
        catch (SnapshotException)
        {
            pausedMs = null;
        }

        return (isTaken ?? Subvolumes.TrySnapshot(folder, state.CurrentSnapshot), pausedMs);
    }

    private SnapshotTiming TakePaused(DiskFolder root, MessageWriter writer, CancellationToken cancel)
    {
        DirectoryTree.Delete(state.PreviousSnapshot);
        var tracker = CreateTracker();
        try
        {
            for (var (number, previousMs) = (1, long.MaxValue); ; number++)
            {
                var (startMs, flushes) = (ElapsedMs, new FlushTimes());
                var diff = new TreeDiff(writer.Write, IsFinal ? (_, _) => 0 : flushes.Flush, cancel)
                {
                    Tracker = tracker,
                    Excluded = Excluded,
                    Journal = _journal,
                    DirectWriters = new DirectWriters(),
                    Threads = IsFinal ? Environment.ProcessorCount : TreeDiff.BackgroundThreads,
                };
                tracker?.UntrackedBytes = 0;
                var result = diff.Run(root, _known, _copy);
                _copy = _known = result.Manifest;
                if (result.IsQuiet || Pause is null)
                {
                    return new SnapshotTiming(startMs, PausedMs: 0);
                }

                // Repeat the copy pass only while each pass is clearly faster than the previous one, or still has files to clone.
                var tookMs = ElapsedMs - startMs;
                var hasConverged = tookMs < TargetPassTime.TotalMilliseconds || tookMs > previousMs * 0.75;
                var isCloning = tracker?.UntrackedBytes >= MaxUntrackedBytes;
                if (number == MaxLivePasses || (hasConverged && !isCloning))
                {
                    return FinishPaused(root, flushes, tracker, writer);
                }

                previousMs = tookMs;
            }
        }
        finally
        {
            tracker?.Prune(_known);
        }
    }

    private SnapshotTiming FinishPaused(DiskFolder root, FlushTimes flushes, ReflinkTracker? tracker, MessageWriter writer)
    {
        var (changes, bytes, manifest, afterMs) = (new List<TreeChange>(), 0L, _known, ElapsedMs);
        tracker?.IsPaused = true;
        var pausedMs = Pause!(stop =>
        {
            var diff = new TreeDiff(Buffer, (_, device) => flushes.Find(device), stop)
            {
                Tracker = tracker,
                Excluded = Excluded,
                Threads = Environment.ProcessorCount,
            };
            manifest = diff.Run(root, _known, _copy).Manifest;
        });
        changes.ForEach(writer.Write);
        tracker?.ForgetOutdated();
        _copy = _known = manifest;
        return new SnapshotTiming(afterMs, pausedMs);

        void Buffer(TreeChange change)
        {
            bytes += BytesPerChange + change.Data.Length;
            if (bytes > MaxBufferedBytes)
            {
                throw new SnapshotException(
                    $"the project writes faster than its data can be sent: "
                        + $"more than {MaxBufferedBytes >> 20} MiB changed during the last pass"
                );
            }

            changes.Add(change with { Data = change.Data.ToArray() });
        }
    }

    /// <summary>Creates a reflink-based change tracker.</summary>
    /// <returns>Null if the file system cannot reliably report shared blocks, or if disk space is low.</returns>
    private ReflinkTracker? CreateTracker()
    {
        var parent = Path.GetDirectoryName(folder)!;
        var isReliable = FileSystem.KindOf(parent) is FileSystemKind.Xfs or FileSystemKind.Btrfs;
        if (!isReliable || !SourceState.HasSpaceForReferences(parent) || !Reflinks.AreSupported(parent))
        {
            state.DeleteReferences();
            return null;
        }

        DurableFile.CreateFolder(Path.GetDirectoryName(state.References)!);
        Directory.CreateDirectory(state.Clones);
        return new ReflinkTracker(state.Clones);
    }
}
