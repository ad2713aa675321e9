using System.Collections.Concurrent;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Owns the standbys on this node, and holds their locks. The cluster's record decides which kind catches up, and the files on
/// the disk decide which kind is read or promoted. The two differ while a standby changes its kind.
/// </summary>
internal sealed class StandbyManager(StandbyContext context, Func<StandbyContext, InstanceId, StandbyKinds> createKinds)
{
    private readonly ConcurrentDictionary<InstanceId, StandbyKinds> _standbys = new();
    private readonly UserLocks _locks = new();
    private readonly StandbyHistory _history = new(context);

    public StandbyContext Context => context;

    /// <summary>Runs a round that is not a watch.</summary>
    public async Task<RoundResult> RunAsync(Round round, CancellationToken cancel)
    {
        var instance = round.Instance;
        var kinds = _standbys.GetOrAdd(instance, _ => createKinds(context, instance));
        new SnapshotStorage(context.Paths.HomesOf(instance.Component)).RequireMounted();
        using var standbyLock = await LockAsync(instance, cancel);
        var state = context.State;
        if (
            state.Running.Assignments.Find(instance) is not { } recorded
            || Standbys.SeenBy(recorded, context.Node) is not { } assignment
            || assignment.Standby != context.Node
            || (round.Kind != RoundKind.Last && !StandbySchedule.MayRunRound(state, assignment))
        )
        {
            return RoundResult.Skipped;
        }

        var folder = FolderOf(instance);
        folder.ReleaseUnneeded(state, instance, context.Node, context.NowMs);
        var result = assignment.History.Sync.IsMirrored
            ? await kinds.Mirrored.CatchUpAsync(state, assignment, round, cancel)
            : await SyncUntilMirroredAsync(kinds, state, assignment, round, cancel);

        // The sender leaves its standby while it fills the next one.
        if (result.IsLinkDown && context.State.Running.Assignments.Find(instance)?.History.Sync.Next is not null)
        {
            return RoundResult.Skipped;
        }

        if (result.IsLinkDown && round.MayBypassLink && !assignment.History.Sync.HasAllWrites)
        {
            return await BypassLinkAsync(kinds, state, assignment, round, result, cancel);
        }

        if (round.Confirms && folder.Complete is { IsMirrored: true })
        {
            await Task.Run(kinds.Synced.Discard, cancel);
        }

        return result.Outcome == RoundOutcome.Current ? await RecordHistoryAsync(round, result, cancel) : result;
    }

    /// <summary>Records that a synced standby has all writes up to the given time, because the data has not changed.</summary>
    public async Task<RoundResult> ConfirmAsync(Round watch, long currentMs, CancellationToken cancel)
    {
        using var standbyLock = await LockAsync(watch.Instance, cancel);
        cancel.ThrowIfCancellationRequested();
        var folder = FolderOf(watch.Instance);
        var complete = folder.Complete ?? throw new IOException("the standby is gone");
        folder.MarkComplete(complete with { MomentMs = currentMs, HeldMs = 0 });
        return await RecordHistoryAsync(watch, RoundResult.Current, cancel);
    }

    /// <summary>Publishes the standby's status for the next report to the leader.</summary>
    public void Report(InstanceId instance, string error = "") =>
        context.Registry.Put(
            instance,
            FollowingKindOf(instance).ReadStatus() with
            {
                Error = error,
                HistoryMs = _history.OldestMs(instance),
            }
        );

    /// <summary>Drops what is kept in memory about a standby that has left this node.</summary>
    public void Forget(InstanceId instance)
    {
        _standbys.TryRemove(instance, out _);
        _history.Forget(instance);
        context.Witnesses.Forget(instance);
    }

    public bool HasHistory(InstanceId instance) => _history.OldestMs(instance) > 0;

    /// <summary>Returns a point of the history with all writes before the given time, and keeps one if there is none.</summary>
    /// <returns>Null if no point could be kept.</returns>
    public async Task<DataCopy?> KeepPointAsync(InstanceId instance, long sinceMs, CancellationToken cancel)
    {
        using var standbyLock = await LockAsync(instance, cancel);
        if (_history.FindSince(instance, sinceMs) is null)
        {
            _history.Forget(instance);
            await _history.RecordAsync(instance, StoredKindOf(instance), cancel);
        }

        return _history.FindSince(instance, sinceMs);
    }

    /// <summary>Keeps a mirrored standby's present state as the data that a restore replaces.</summary>
    /// <returns>The folder of the point, or null if none could be kept.</returns>
    public async Task<string?> KeepReplacedPointAsync(InstanceId instance, CancellationToken cancel)
    {
        using var standbyLock = await LockAsync(instance, cancel);
        var isMirrored = FolderOf(instance).Complete is { IsMirrored: true };
        if (!isMirrored || await KindsOf(instance).Mirrored.KeepPointAsync(cancel) is not { } point)
        {
            return null;
        }

        CopyStore.SetTerms(point.Folder, new RetentionTerms(CopyReason.Replaced, ExpiresMs: null));
        return point.Folder;
    }

    /// <summary>Opens any copy on this node. The rounds of a synced standby must be held back by a job meanwhile.</summary>
    public async Task<OpenCopy> OpenAsync(DataCopy copy, CancellationToken cancel, bool needsDisk = false)
    {
        var path = $"{context.Paths.Homes}/{copy.DataFolder}";
        if (copy is { Role: CopyRole.Standby, Tree: StandbyFolder.MirroredName })
        {
            return await KindsOf(copy.Instance!.Value).Mirrored.OpenAsync(needsDisk, cancel);
        }

        if (copy.Role != CopyRole.History && !StandbyFolder.IsPoint(copy.Tree))
        {
            return new OpenCopy(path);
        }

        var kinds = KindsOf(copy.Instance!.Value);
        return await (PointPlaceholder.Read(path) is null ? kinds.Synced : kinds.Mirrored).OpenPointAsync(copy, cancel);
    }

    /// <summary>Opens the present state of a standby. Returns null if it is incomplete, or if a failover has reserved it.</summary>
    public async Task<OpenCopy?> OpenStandbyAsync(InstanceId instance, CancellationToken cancel, bool needsDisk = true)
    {
        var standbyLock = await LockAsync(instance, cancel);
        OpenCopy? open = null;
        try
        {
            open = FolderOf(instance).Complete is { Job: 0 } ? await StoredKindOf(instance).OpenAsync(needsDisk, cancel) : null;
            return open is { DelaysRounds: true } ? open.Holding(standbyLock) : open;
        }
        finally
        {
            if (open is not { DelaysRounds: true })
            {
                standbyLock.Dispose();
            }
        }
    }

    /// <summary>Gives away an older tree that the standby can do without. The task is complete unless a round is running.</summary>
    /// <param name="manifest">Receives the hashes that the tree should have.</param>
    public async Task<bool> TryTakeSpareAsync(InstanceId instance, string to, string manifest, CancellationToken cancel)
    {
        using var standbyLock = await LockAsync(instance, cancel);
        var folder = FolderOf(instance);
        if (!folder.TryMoveOutSpare(to))
        {
            return false;
        }

        if (File.Exists(folder.ManifestOf(folder.Next)))
        {
            File.Copy(folder.ManifestOf(folder.Next), manifest, overwrite: true);
        }

        return true;
    }

    /// <summary>Returns the folder with the copy from before an update, or null if that copy has another time.</summary>
    public string? FindPreUpdateCopy(InstanceId instance, long timeMs) => FolderOf(instance).PreUpdateTreeOf(timeMs);

    /// <summary>Raises an alert for a day.</summary>
    public void RecordDamage(InstanceId instance, string finding) =>
        new DamageRecord(finding, context.NowMs).Write(FolderOf(instance));

    /// <summary>Orders the scrub that repairs the data folder after a restore, unless scrubs are turned off.</summary>
    public void ScrubAfterRestore(InstanceId instance)
    {
        if (SettingRule.Scrub.Read(context.State.Vars) > 0)
        {
            new ScrubRecord(VerifiedMs: context.NowMs, AfterRestore: ScrubRecord.MaxAfterRestore).Write(FolderOf(instance));
        }
    }

    /// <summary>Runs the next step of the standby's scrub, if one is due.</summary>
    public async Task ScrubAsync(InstanceId instance, CancellationToken cancel)
    {
        if (FindDue(context.State) is null)
        {
            return;
        }

        using var standbyLock = await LockAsync(instance, cancel);
        var state = context.State;
        if (FindDue(state) is { } assignment)
        {
            await FollowingKindOf(instance).ScrubAsync(state, assignment, cancel);
        }

        Assignment? FindDue(ClusterState current) =>
            current.Running.Assignments.Find(instance) is { } found
            && found.Standby == context.Node
            && FollowingKindOf(instance).IsScrubDue(current, found)
                ? found
                : null;
    }

    /// <summary>A failover must not wait for a round, so this takes no lock. A round that ends later cannot store its result.</summary>
    public async Task<Promotion> PromoteAsync(Assignment assignment, long job, CancellationToken cancel)
    {
        var kinds = KindsOf(assignment.Instance);
        var standby = Directory.Exists(FolderOf(assignment.Instance).Mirrored) ? kinds.Mirrored : kinds.Synced;
        var promotion = await standby.PromoteAsync(assignment, job, cancel);
        MarkerKeeper.RemoveForeign(FolderOf(assignment.Instance).TakenBy(job)!, context.Session.ClusterId, assignment.Instance);
        return promotion;
    }

    private Task<IDisposable> LockAsync(InstanceId instance, CancellationToken cancel) => _locks.EnterAsync(instance, "", cancel);

    private StandbyFolder FolderOf(InstanceId instance) => new(context.Paths.Standby(instance));

    private StandbyKinds KindsOf(InstanceId instance) => _standbys.GetValueOrDefault(instance) ?? createKinds(context, instance);

    private IStandby FollowingKindOf(InstanceId instance) =>
        IsMirrored(instance) ? KindsOf(instance).Mirrored : KindsOf(instance).Synced;

    private IStandby StoredKindOf(InstanceId instance) =>
        FolderOf(instance).Complete is { IsMirrored: true } ? KindsOf(instance).Mirrored : KindsOf(instance).Synced;

    private bool IsMirrored(InstanceId instance) =>
        context.State.Running.Assignments.Find(instance) is { History.Sync.IsMirrored: true };

    private async Task<RoundResult> RecordHistoryAsync(Round round, RoundResult result, CancellationToken cancel)
    {
        if (!round.MayKeepPoint)
        {
            return result;
        }

        var began = context.Session.Clock.GetTimestamp();
        await _history.RecordAsync(round.Instance, StoredKindOf(round.Instance), cancel);
        return result with { HistoryTime = context.Session.Clock.GetElapsedTime(began) };
    }

    private async Task<RoundResult> BypassLinkAsync(
        StandbyKinds kinds,
        ClusterState state,
        Assignment assignment,
        Round round,
        RoundResult mirrored,
        CancellationToken cancel
    )
    {
        if (round.Kind != RoundKind.Last && !StandbySchedule.MayCopy(state, assignment))
        {
            return mirrored;
        }

        var synced = await SyncAsync(kinds, state, assignment, round, cancel);
        if (synced.Outcome == RoundOutcome.Current)
        {
            synced = await RecordHistoryAsync(round, synced, cancel);
        }

        if (synced.Outcome == RoundOutcome.Current && round.Kind != RoundKind.Last)
        {
            synced = synced with
            {
                Outcome = RoundOutcome.Failed,
                Error = $"it is synced at an interval, because {mirrored.Error}",
            };
        }

        return synced with
        {
            IsLinkDown = true,
        };
    }

    /// <summary>A first copy can take hours. A mirror that is mounted meanwhile must not wait for it, because it copies by itself.</summary>
    private async Task<RoundResult> SyncUntilMirroredAsync(
        StandbyKinds kinds,
        ClusterState state,
        Assignment assignment,
        Round round,
        CancellationToken cancel
    )
    {
        using var replaced = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var sync = SyncAsync(kinds, state, assignment, round, replaced.Token);
        while (
            await Task.WhenAny(sync, Task.Delay(StandbyTimers.PollInterval, context.Session.Clock, CancellationToken.None))
            != sync
        )
        {
            if (IsMirrored(assignment.Instance))
            {
                await replaced.CancelAsync();
                await ((Task)sync).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancel.ThrowIfCancellationRequested();
                return RoundResult.Failed("it is switching from syncs to the mirror");
            }
        }

        var result = await sync;
        if (result.Outcome == RoundOutcome.Current)
        {
            kinds.Mirrored.Discard();
        }

        return result;
    }

    /// <summary>The first sync after a mirror starts from the mirrored tree, which must not change meanwhile.</summary>
    private async Task<RoundResult> SyncAsync(
        StandbyKinds kinds,
        ClusterState state,
        Assignment assignment,
        Round round,
        CancellationToken cancel
    )
    {
        using var start = FolderOf(assignment.Instance).Complete is { IsMirrored: true }
            ? await kinds.Mirrored.OpenAsync(needsDisk: true, cancel)
            : null;
        return await kinds.Synced.CatchUpAsync(state, assignment, round, cancel);
    }
}
