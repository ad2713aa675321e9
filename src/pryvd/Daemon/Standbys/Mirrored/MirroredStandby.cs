using System.Diagnostics;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// The daemon's part in one mirrored standby on this node. It introduces the receiver to the sender and records the receiver's
/// status. No write depends on it.
/// </summary>
internal sealed class MirroredStandby(AgentContext context, InstanceId instance, StandbyHistory history)
{
    /// <summary>Bounds how much older a restored disk of the instance's node can be without being noticed.</summary>
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LinkTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly StandbyFolder _folder = new(context.Self.Paths.Standby(instance));
    private readonly Deadline _firstCopyDeadline = Deadline.In(TimeSpan.FromSeconds(10));
    private Deadline _nextConfirmation = Deadline.In(TimeSpan.Zero);

    /// <summary>Since when the instance's node has answered while its sender did not connect.</summary>
    private long? _unreachableSince;

    private long _confirmedMs;

    /// <summary>Whether changes have arrived that the history does not know of.</summary>
    private bool _hasChanged;

    public StandbyStatus? Status { get; private set; }

    /// <summary>Whether the standby needs syncs over the peer port instead, usually because of a firewall.</summary>
    public bool IsUnreachable => _unreachableSince is { } since && Stopwatch.GetElapsedTime(since) > LinkTimeout;

    /// <param name="isLast">Whether the instance's machine is shutting down.</param>
    /// <returns>Why the standby does not follow the data, or null.</returns>
    public async Task<string?> RoundAsync(ClusterState state, Assignment assignment, bool isLast, CancellationToken cancel)
    {
        if (!Directory.Exists(_folder.Mirrored) && !await Task.Run(() => TryCreate(state, assignment), cancel))
        {
            return isLast ? "its first copy has not begun" : null;
        }

        var isRequested = context.Standbys.IsRoundRequested(instance);
        var version = StandbySchedule.VersionToKeep(state, assignment, context.Standbys.Find(instance)?.PreUpdate);
        var isAwaited = isLast || isRequested || version is not null;
        var neededMs = isAwaited ? Math.Max(context.Session.Time.NowMs, StandbySchedule.StoppedAtMs(state, assignment) ?? 0) : 0;
        var previous = Status;
        var error = await RefreshAsync(state, assignment, neededMs, cancel);
        _hasChanged |= (Status!.Stream, Status.Position) != (previous?.Stream, previous?.Position);
        if (
            error is not null
            || Status.TimeMs < neededMs
            || Status.StandbyId != StandbyId.Format(assignment.History)
            || _folder.Complete is not { IsMirrored: true }
        )
        {
            return error ?? (isAwaited ? "it is still catching up" : null);
        }

        if (isRequested || version is not null)
        {
            await ServeRequestsAsync(isRequested, version, StandbySchedule.ReplacesPreUpdateCopy(state, assignment), cancel);
        }

        await history.RecordAsync(instance, _folder, _hasChanged, cancel);
        _hasChanged = false;
        return null;
    }

    /// <summary>Removes erased data from the tree and the journal, and makes the copy that an update waits for.</summary>
    private async Task ServeRequestsAsync(bool isRequested, long? version, bool replacesCopy, CancellationToken cancel)
    {
        using var hold = await context.Receiver.HoldAsync(instance, cancel);
        if (!hold.Status.IsUpToDate)
        {
            return;
        }

        if (version is not null)
        {
            var tree = _folder.Next;
            await MirroredHistory.ExportAsync(hold, await hold.AddPointAsync(cancel), _folder.TreeOf(tree), cancel);
            _folder.KeepPreUpdateCopy(version.Value, replacesCopy, tree);
        }

        if (isRequested)
        {
            await hold.PurgeJournalAsync(cancel);
            context.Standbys.CompleteRound(instance);
        }
    }

    /// <param name="neededMs">Waits until the standby has all writes before this time.</param>
    private async Task<string?> RefreshAsync(ClusterState state, Assignment assignment, long neededMs, CancellationToken cancel)
    {
        var reply = await context.Receiver.OpenAsync(instance, cancel);
        var (status, isDue) = (reply.Status!, _nextConfirmation.IsExpired);
        var failure = status.IsConnected && !isDue ? null : await IntroduceAsync(state, assignment, reply, cancel);
        if (failure is null && !IsUnreachable)
        {
            status = await WaitAsync(status, found => found.IsConnected, ConnectTimeout, cancel);
        }

        status = await WaitAsync(status, found => found.TimeMs >= neededMs || !found.IsConnected, CatchUpTimeout, cancel);
        var isLinkDown = status is { IsConnected: false, Error: null } && failure is null;
        _unreachableSince = isLinkDown ? _unreachableSince ?? Stopwatch.GetTimestamp() : null;
        var isNew =
            (status.IsComplete, status.StandbyId, status.Stream) != (Status?.IsComplete, Status?.StandbyId, Status?.Stream);
        if (isDue || isNew || neededMs > 0)
        {
            MirrorReceiver.Record(_folder, status, isInSync: false, _confirmedMs);
            await Task.Run(_folder.DeleteSyncedTrees, cancel);
        }

        Status = status;
        if (isDue)
        {
            _nextConfirmation = Deadline.In(ConfirmInterval);
            var kept = MirroredHistory.FindKept(context.Self.Paths.Home(instance), reply.Points!);
            var thinned = await context.Receiver.OpenAsync(instance, cancel, kept, AdvanceScrub(state, reply.Scrub));
            if (thinned.HistoryDamage is { } damage)
            {
                RecordDamage($"the standby's history was deleted, because it could not be continued ({damage}). Check the disk");
            }

            if (reply.Diverged is { } diverged && status.Error is null)
            {
                await KeepDivergedAsync(diverged, cancel);
            }
        }

        return status.Error
            ?? (
                status.IsConnected
                    ? null
                    : failure ?? $"the instance's node cannot reach TCP port {reply.Port} of {context.Self.Name}"
            );
    }

    /// <summary>Turns the receiver's pinned point into a copy of its own, which outlasts the history and the standby.</summary>
    private async Task KeepDivergedAsync(DivergedPoint diverged, CancellationToken cancel)
    {
        const string finding =
            "the live data differed from the standby, and no write explains that. Check both disks and the data";
        var unfinished = $"{_folder.Work}/diverged";
        using var hold = await context.Receiver.HoldAsync(instance, cancel);
        try
        {
            await MirroredHistory.ExportAsync(hold, diverged.Point, unfinished, cancel);
            var expiresMs = context.Session.Time.NowMs + CopyPolicy.DivergedRetentionMs;
            _folder.Retire(unfinished, new RetentionTerms(CopyReason.Diverged, expiresMs, diverged.TimeMs));
            RecordDamage(
                $"{finding}. The standby from before is kept for a week: 'pryvd data list {instance}' shows it as 'diverged'"
            );
        }
        catch (IOException failure)
        {
            // If the hold has ended, the point stays pinned for the next attempt.
            await hold.CheckAsync(cancel);
            await Task.Run(() => CopyStore.Delete(unfinished), cancel);
            RecordDamage($"{finding}. The standby from before could not be kept: {failure.Message}");
        }

        await hold.UnpinAsync(cancel);
    }

    private void RecordDamage(string finding) => new DamageRecord(finding, context.Session.Time.NowMs).Write(_folder);

    /// <summary>Records the result of a scrub, and returns the next one if it is due. Its id is the time of the previous one.</summary>
    private ScrubRequest? AdvanceScrub(ClusterState state, ScrubFindings? result)
    {
        var (verifiedMs, nowMs) = (ScrubRecord.Read(_folder).VerifiedMs, context.Session.Time.NowMs);
        if (verifiedMs > 0 && result?.Id != verifiedMs)
        {
            var intervalMs = SettingRule.Scrub.Read(state.Vars);
            return intervalMs > 0 && Math.Abs(nowMs - verifiedMs) >= intervalMs
                ? new ScrubRequest(verifiedMs, StandbyScrubber.BytesPerSecond(state))
                : null;
        }

        if (result is { Unreadable: > 0 })
        {
            RecordDamage("the live data has unreadable blocks. Check its disk, and restore from the standby");
        }
        else if (result is { Differences: > 0 })
        {
            RecordDamage("the standby differed from the live data, and was overwritten with it. Check both disks");
        }

        new ScrubRecord(VerifiedMs: nowMs).Write(_folder);
        return null;
    }

    /// <summary>Creates the standby's folder. The data folder that a lossless failover left here becomes its start.</summary>
    /// <returns>False if that folder is about to become available, or if the copy would slow down a failover.</returns>
    private bool TryCreate(ClusterState state, Assignment assignment)
    {
        var paths = context.Self.Paths;
        var mayGetSeed =
            Directory.Exists(paths.Home(instance))
            || (Directory.Exists(paths.MovedAway(instance, assignment.HomeJob)) && !state.Running.IsServing(assignment));
        var isStarting = FailoverPriority.FindRecovering(state, context.Session.Time.NowMs).Contains(instance);
        if ((mayGetSeed || isStarting) && !_firstCopyDeadline.IsExpired)
        {
            return false;
        }

        _folder.Create();
        _folder.DeleteMirrored();
        var seed = CopyPolicy.FindMirrorSeed(state, assignment, CopyCatalog.Create(context.Session).Scan());

        // The receiver links files between the tree and its own folder, which Btrfs refuses across subvolumes.
        if (seed is not null && !Subvolumes.IsSubvolume($"{paths.Homes}/{seed.Folder}"))
        {
            CopyStore.Rename($"{paths.Homes}/{seed.Folder}", _folder.Mirrored);
        }

        return true;
    }

    /// <summary>Gives the instance's node the receiver's port and key. That node first checks that it has the right data.</summary>
    /// <returns>Why that failed, or null.</returns>
    private async Task<string?> IntroduceAsync(
        ClusterState state,
        Assignment assignment,
        ReceiverReply receiver,
        CancellationToken cancel
    )
    {
        if (state.Nodes.Find(assignment.Node) is not { IsRemoved: false, IsUnresponsive: false } home)
        {
            return "the instance's node does not answer";
        }

        var startedMs = context.Session.Time.NowMs;
        var source = new HomeSource(context.Session, home, what => new StreamOpening
        {
            What = what,
            Replica = $"{instance}",
            TimeMs = startedMs,
            Mirror = new MirrorTarget
            {
                StandbyId = receiver.StandbyId,
                Port = receiver.Port,
                Key = receiver.Key,
            },
        });
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(CallTimeout);
        var end = await source.ConnectAsync(StandbyStream.Mirror, Stream.Null, Stream.Null, timeout.Token);
        if (end.Exit is null)
        {
            return end.Failure is null || timeout.IsCancellationRequested
                ? $"{home.Name} does not answer"
                : ConnectionFailure.Reason(end.Failure);
        }

        _confirmedMs = startedMs;
        return null;
    }

    private async Task<StandbyStatus> WaitAsync(
        StandbyStatus status,
        Func<StandbyStatus, bool> isDone,
        TimeSpan timeout,
        CancellationToken cancel
    )
    {
        for (var deadline = Deadline.In(timeout); !isDone(status) && status.Error is null && !deadline.IsExpired; )
        {
            await Task.Delay(PollInterval, TimeProvider.System, cancel);
            status = (await context.Receiver.OpenAsync(instance, cancel)).Status!;
        }

        return status;
    }
}
