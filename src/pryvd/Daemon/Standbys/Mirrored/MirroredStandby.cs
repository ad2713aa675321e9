using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations.Work;

/// <summary>
/// The daemon's part in one mirrored standby on this node. It introduces the receiver to the sender and records the receiver's
/// status. No write depends on it.
/// </summary>
internal sealed class MirroredStandby(StandbyContext context, InstanceId instance) : IStandby
{
    /// <summary>A standby that fails for this long is replaced.</summary>
    private const long MaxFailingMs = 60_000;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>An image of the project's disk is recognized as old only if a confirmation has followed it.</summary>
    private const long BusyConfirmIntervalMs = 2_000;

    private readonly StandbyFolder _folder = new(context.Paths.Standby(instance));
    private long _confirmedMs;
    private long _confirmedPosition;
    private StandbyStatus? _status;

    /// <summary>The scrub as of the last round, or null if a step has used it since.</summary>
    private MirroredScrub? _scrub;

    public string ContentId => _status is { } status ? StandbyVersion.Of(status).ContentId : "";

    public StandbyCopy ReadStatus()
    {
        var (stored, status) = (_folder.ReadStatus(), _status);
        var timeMs = _folder.Complete is { IsMirrored: true } ? status?.TimeMs ?? 0 : 0;
        return stored with
        {
            SnapshotTimeMs = Math.Max(stored.SnapshotTimeMs, timeMs),
            IsFull = status?.IsFull ?? false,
            IsBroken = status?.FailingMs > MaxFailingMs,
        };
    }

    public async Task<RoundResult> CatchUpAsync(ClusterState state, Assignment assignment, Round round, CancellationToken cancel)
    {
        // A catch-up would take the disks and CPUs from the instance, which confirms nothing while it starts.
        if (
            round is { Kind: RoundKind.Scheduled, MayDelayFirstCopy: true }
            && FailoverPriority.IsStarting(state, assignment, context.NowMs)
        )
        {
            return RoundResult.Skipped;
        }

        var isLast = round.Kind == RoundKind.Last;
        if (
            !Directory.Exists(_folder.Mirrored) && !await Task.Run(() => TryCreateAsync(state, assignment, round, cancel), cancel)
        )
        {
            return isLast ? RoundResult.Failed("its first copy has not begun") : RoundResult.Skipped;
        }

        var isRequested = context.Registry.IsRoundRequested(instance);
        var version = StandbySchedule.VersionToKeep(state, assignment, context.Registry.Find(instance)?.PreUpdate);
        var isAwaited = isLast || isRequested || version is not null;
        var neededMs = isAwaited ? Math.Max(context.NowMs, StandbySchedule.StoppedAtMs(state, assignment) ?? 0) : 0;
        if (await RefreshAsync(state, assignment, round, neededMs, cancel) is { } failure)
        {
            return failure;
        }

        if (
            _status!.TimeMs < neededMs
            || _status.StandbyId != StandbyId.Format(assignment.History)
            || _folder.Complete is not { IsMirrored: true }
        )
        {
            return isAwaited ? RoundResult.Failed("it is still catching up") : RoundResult.Behind;
        }

        if (isRequested || version is not null)
        {
            await ServeRequestsAsync(isRequested, version, cancel);
        }

        return RoundResult.Current;
    }

    public async Task<HistoryPoint?> KeepPointAsync(CancellationToken cancel)
    {
        var unfinished = $"{_folder.Work}/history";
        var askedMs = context.NowMs;
        using var hold = await context.Receiver.HoldAsync(instance, cancel);
        MirroredHistory.WritePlaceholder(hold.Tree, await hold.AddPointAsync(cancel), unfinished);
        var (timeMs, latestMs) = (hold.Status.TimeMs, Math.Max(hold.Status.TimeMs, context.Session.Time.MaxNowMs));
        var point = context.Paths.History(instance, timeMs, latestMs);
        CopyStore.Rename(unfinished, point);

        // A catch-up or a move may have held the tree at an earlier state.
        return hold.Status.IsUpToDate ? new HistoryPoint(point, askedMs) : null;
    }

    public async Task<OpenCopy> OpenAsync(bool needsDisk, CancellationToken cancel)
    {
        try
        {
            if (!needsDisk)
            {
                return await context.Receiver.ViewAsync(instance, point: 0, marker: null, cancel);
            }
        }
        catch (IOException failure)
        {
            // A node that cannot mount a view must still make backups.
            context.Logger.LogWarning("The standby of {Instance} waits while it is read: {Reason}", instance, failure.Message);
        }

        var hold = await context.Receiver.HoldAsync(instance, cancel);
        return new OpenCopy(hold.Tree, hold)
        {
            Version = StandbyVersion.Of(hold.Status),
            IsUpToDate = hold.Status.IsUpToDate,
            CheckAsync = hold.CheckAsync,
        };
    }

    public Task<OpenCopy> OpenPointAsync(DataCopy point, CancellationToken cancel)
    {
        var placeholder = $"{context.Paths.Homes}/{point.DataFolder}";
        var id = PointPlaceholder.Read(placeholder) ?? throw new IOException($"copy {point.Id} no longer exists");
        return context.Receiver.ViewAsync(instance, id, $"{placeholder}/{HomeMarker.FileName}", cancel);
    }

    public bool IsScrubDue(ClusterState state, Assignment assignment) =>
        StandbySchedule.MayRunRound(state, assignment) && _scrub?.IsDue(state) == true;

    public Task ScrubAsync(ClusterState state, Assignment assignment, CancellationToken cancel) =>
        Interlocked.Exchange(ref _scrub, null)?.AdvanceAsync(state, cancel) ?? Task.CompletedTask;

    /// <summary>The promoted tree is that of a sync if the link was down, and that tree is newer.</summary>
    public async Task<Promotion> PromoteAsync(Assignment assignment, long job, CancellationToken cancel)
    {
        // If the data folder was emptied, the standby is empty too. Only its history helps then.
        var isNodeUp = !JobPreemption.IsNodeDown(context.State, assignment.Node);
        if (_folder.Complete is { IsMirrored: true, Job: 0 } && (isNodeUp || IsEmpty(_folder.Mirrored)))
        {
            using var hold = await context.Receiver.HoldAsync(instance, cancel);
            RequireData(hold.Tree);
        }

        var (taken, reply) = await context.Receiver.PromoteAsync(instance, job, cancel);
        new MirrorDamage(context, instance).Record(reply);
        var tree = _folder.TreeOf(taken.Tree);
        RequireData(tree);
        OwnershipMapper.Remap(tree, assignment, taken.IsMirrored ? MirroredHistory.OwnersRecordOf(tree) : null);
        return taken.IsMirrored ? await CheckAsync(reply.Status!, taken.MomentMs, cancel) : new Promotion(taken.MomentMs);
    }

    public void Discard()
    {
        (_status, _scrub, _confirmedMs) = (null, null, 0);
        _folder.DeleteMirrored();
    }

    private static bool IsEmpty(string tree) => !Directory.EnumerateFileSystemEntries(tree).Any();

    private async Task<Promotion> CheckAsync(StandbyStatus status, long timeMs, CancellationToken cancel)
    {
        var stream = status.Stream != 0 ? status.Stream : status.SetAsideStream;
        var needsWitness = status.IsUnverified && stream != 0;
        var known = needsWitness ? await context.Witnesses.AskAsync(instance, stream, status.Position, cancel) : status.Position;
        var promotion = Promotion.Check(timeMs, status.IsComplete ? stream : 0, status.Position, known);
        return status.Stream != 0
            ? promotion with
            {
                Position = status.Position,
                HasReceipts = !status.IsUnverified,
            }
            : new Promotion(timeMs) { SetAsideStream = promotion.Stream };
    }

    /// <summary>A sender would notice that the standby has lost writes, but its machine may be gone.</summary>
    private async Task CorrectRecordAsync(Assignment assignment, StandbyStatus status, CancellationToken cancel)
    {
        var sync = assignment.History.Sync;
        if (!sync.HasAllWrites || !(await CheckAsync(status, status.TimeMs, cancel)).Disproves(sync))
        {
            return;
        }

        var command = new SetStandbySync
        {
            Instance = $"{instance}",
            NodeId = assignment.Node.Value,
            Epoch = sync.Epoch,
            Stream = sync.Stream,
        };
        context.Logger.LogWarning("The standby of {Instance} has lost writes that it had confirmed.", instance);
        await DataReports.RecordStandbySyncAsync(context.Leader, context.Session, command, cancel);
    }

    private void RequireData(string tree)
    {
        if (IsEmpty(tree))
        {
            throw new WorkException(
                $"the deletion of the data was mirrored to it. '{Suggestion.DataList.For(instance)}' shows earlier copies"
            );
        }
    }

    /// <summary>Removes erased data from the tree and the journal, and keeps the point that an update waits for.</summary>
    private async Task ServeRequestsAsync(bool isRequested, long? version, CancellationToken cancel)
    {
        using var hold = await context.Receiver.HoldAsync(instance, cancel);
        if (!hold.Status.IsUpToDate)
        {
            return;
        }

        if (version is not null)
        {
            var point = await hold.AddPointAsync(cancel);
            var tree = StandbyFolder.NameOfPoint(point);
            MirroredHistory.WritePlaceholder(hold.Tree, point, _folder.TreeOf(tree));
            DurableFile.Flush(_folder.Path);
            _folder.KeepPreUpdateCopy(version.Value, tree);
        }

        if (isRequested)
        {
            await hold.PurgeJournalAsync(cancel);
            context.Registry.CompleteRound(instance);
        }
    }

    /// <param name="neededMs">Waits until the standby has all writes before this time.</param>
    /// <returns>Null if the standby follows the data.</returns>
    private async Task<RoundResult?> RefreshAsync(
        ClusterState state,
        Assignment assignment,
        Round round,
        long neededMs,
        CancellationToken cancel
    )
    {
        var reply = await context.Receiver.OpenAsync(instance, cancel, awaitedMs: neededMs);
        var status = reply.Status!;
        var hasNewWrites = status.Durable != _confirmedPosition && context.NowMs - _confirmedMs >= BusyConfirmIntervalMs;
        var confirms = round.Confirms || (hasNewWrites && status.IsConnected);
        _confirmedPosition = confirms ? status.Durable : _confirmedPosition;
        var failure = status.IsConnected && !confirms ? null : await IntroduceAsync(state, assignment, reply, cancel);
        if (failure is null && !round.MayBypassLink)
        {
            status = await WaitAsync(status, found => found.IsConnected, ConnectTimeout, cancel);
        }

        status = await WaitAsync(status, found => found.TimeMs >= neededMs || !found.IsConnected, CatchUpTimeout, cancel);
        var isNew =
            (status.IsComplete, status.StandbyId, status.Stream) != (_status?.IsComplete, _status?.StandbyId, _status?.Stream);
        if (confirms || isNew || neededMs > 0)
        {
            MirrorReceiver.Record(_folder, status, isInSync: false, _confirmedMs);
        }

        (_status, _scrub) = (status, new MirroredScrub(context, instance, reply));
        if (round.Confirms)
        {
            await ThinHistoryAsync(reply, cancel);
        }

        if (status is { IsConnected: true, IsUnverified: false, Durable: > 0 })
        {
            context.Witnesses.Note(instance, status.Stream, status.Durable);
        }
        else if (!status.IsConnected && (round.Confirms || isNew))
        {
            await CorrectRecordAsync(assignment, status, cancel);
        }

        if ((status.Error ?? (status.IsConnected ? null : failure)) is { } error)
        {
            return RoundResult.Failed(error);
        }

        var unreachable = $"the project's node cannot reach TCP port {reply.Port} of {context.Session.NodeName}";
        return status.IsConnected ? null : RoundResult.Failed(unreachable) with { IsLinkDown = true };
    }

    private async Task ThinHistoryAsync(ReceiverReply reply, CancellationToken cancel)
    {
        var kept = MirroredHistory.FindKept(context.Paths.Home(instance), reply.Points!);

        // The receiver may act on this list after the pinned point has got its placeholder, and is no longer pinned.
        if (reply.Diverged is { } pinned)
        {
            kept.Points.Add(pinned.Point);
        }

        new MirrorDamage(context, instance).Record(await context.Receiver.OpenAsync(instance, cancel, kept));
    }

    /// <summary>Creates the standby's folder. The data folder that a move or a lossless failover left here becomes its start.</summary>
    /// <returns>False if that folder is about to become available.</returns>
    private async Task<bool> TryCreateAsync(ClusterState state, Assignment assignment, Round round, CancellationToken cancel)
    {
        var paths = context.Paths;
        var swap = state.Jobs.GetValueOrDefault(assignment.HomeJob) is { } job && job.Get(Job.SwapsRoles) ? job : null;
        var awaitsHealth = swap is null && !state.Running.IsServing(assignment);
        var mayGetSeed =
            Directory.Exists(paths.Home(instance))
            || (Directory.Exists(paths.MovedAway(instance, assignment.HomeJob)) && awaitsHealth);
        if (mayGetSeed && round.MayDelayFirstCopy)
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

            // A standby that is being replaced has newer data, and must stay until this one has caught up.
            if (seed.Job == swap?.Id && assignment.History.PreviousStandby is null)
            {
                await context.Receiver.OpenAsync(instance, cancel, completeAtMs: swap.StartedMs);
            }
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
            return "the project's node does not answer";
        }

        var startedMs = context.NowMs;
        var source = new HomeSource(context.Session, home, what => new StreamOpening
        {
            What = what,
            Replica = $"{instance}",
            TimeMs = startedMs,
        });
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(CallTimeout);
        var target = new MirrorTarget
        {
            StandbyId = receiver.StandbyId,
            Port = receiver.Port,
            Key = receiver.Key,
            HasReceipts = receiver.Status is { IsUnverified: false },
        };
        var end = await source.CallAsync(new DataCall { SetMirrorTarget = target }, timeout.Token);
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
            await Task.Delay(PollInterval, context.Session.Clock, cancel);
            status = (await context.Receiver.OpenAsync(instance, cancel)).Status!;
        }

        return status;
    }
}
