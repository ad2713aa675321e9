using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Runs one standby: it admits one sender at a time, applies the journal in the background, and holds the tree still on
/// request. It shares no lock with other standbys.
/// </summary>
internal sealed class Standby
{
    private const long BatchIntervalMs = 30_000;

    /// <summary>A range is repaired only if it has not changed since its check, so checks must not wait long.</summary>
    private const long RepairBatchIntervalMs = 1_000;

    /// <summary>Bounds how long overwritten data stays in spare segments.</summary>
    private const long SpareIntervalMs = 300_000;

    private const int TickMs = 1_000;
    private const long MaxRetryDelayMs = 30_000;
    private const string DiskFull = "the standby's disk is almost full";

    /// <summary>Held during calls to the store. Taken after <see cref="_connection"/>.</summary>
    private readonly Lock _gate = new();

    /// <summary>Held while a sender is served, or while the journal must not be appended to.</summary>
    private readonly Lock _connection = new();

    private readonly CancellationTokenSource _closed = new();
    private readonly Thread _maintenance;
    private Link? _link;
    private int _holds;
    private Checkpoint _heldAt;

    /// <summary>The last failure of the store. It lasts until the store was recovered and the journal was applied.</summary>
    private Exception? _failure;

    private long _retryAtMs;
    private long _healthyAtMs = Environment.TickCount64;

    private KeptPoints? _kept;
    private long _appliedAtMs = Environment.TickCount64;
    private long _sparesDeletedAtMs = Environment.TickCount64;

    public Standby(string tree, string standbyId, LinkKey key)
    {
        (Store, StandbyId, Key) = (new StandbyStore(tree), standbyId, key);
        Common = new CommonState(Store);
        try
        {
            Store.Recover();
        }
        catch (IOException failure)
        {
            _failure = failure;
        }

        // The changes that an earlier process has left may be those that it could not apply.
        _appliedAtMs -= Store.BacklogBytes > 0 ? BatchIntervalMs : 0;
        _maintenance = Threads.Start("apply", Maintain);
    }

    public StandbyStore Store { get; }

    public CommonState Common { get; }

    public string StandbyId { get; }

    public LinkKey Key { get; }

    /// <summary>The cluster time at which the system's monotonic clock was zero.</summary>
    public long ClockOffsetMs { get; set; }

    public long NowMs => Environment.TickCount64 + ClockOffsetMs;

    /// <summary>Makes the session ask the sender at once for its position, which advances the standby's time.</summary>
    public AutoResetEvent PingDue { get; } = new(false);

    public ScrubRequest? Scrub { get; set; }

    /// <summary>Why the last sender cannot stream to this process, or null.</summary>
    public string? Mismatch { get; set; }

    /// <inheritdoc cref="StandbyStatus.IsUnverified"/>
    public bool IsUnverified { get; set; } = true;

    public Backlog Backlog { get; } = new();

    public double BacklogMs => Backlog.TimeToApplyMs(Store.BacklogBytes, Backlog.Files);

    public bool IsHeld => Volatile.Read(ref _holds) > 0;

    public StandbyStatus Status
    {
        get
        {
            var (state, isFull) = (Store.State, IsFull);
            return new StandbyStatus(
                state.IsComplete,
                state.Stream,
                state.StandbyId,
                Store.Position,
                Store.Unstored.HasSkipped ? state.Applied.TimeMs : Store.Journal.TimeMs,
                NowMs
            )
            {
                IsConnected = _link is not null,
                SetAsideStream = state.SetAsideStream,
                Durable = state.IsCatchingUp ? 0 : Store.Journal.Durable,
                IsUnverified = IsUnverified,
                FailingMs = _failure is null ? 0 : Environment.TickCount64 - _healthyAtMs,
                IsFull = isFull || DiskSpace.IsCause(_failure),
                Error = isFull ? DiskFull : Refusal ?? Mismatch,
            };
        }
    }

    private bool IsFull => IsShortOfSpace(1 + Store.History.ExtraReserves);

    private string? Refusal => _failure is { } failure ? $"the standby cannot apply its changes: {failure.Message}" : null;

    /// <summary>Serves a sender until its connection ends. A new connection replaces the previous one.</summary>
    public void Serve(Link link)
    {
        Interlocked.Exchange(ref _link, link)?.Abort();
        if (_failure is not null)
        {
            Refuse(link);
            return;
        }

        lock (_connection)
        {
            try
            {
                RequireUsable();
                if (IsShortOfSpace(reserves: 1))
                {
                    link.Send(Link.Begin(MessageKind.Refusal).WriteText(DiskFull));
                    throw new IOException(DiskFull);
                }

                if (Store.State.IsCatchingUp && Store.Unfinished is null)
                {
                    Use(Store.DiscardCatchUp);
                }

                new ReceiverSession(this, link).Run();
            }
            catch (Exception failure) when (Link.IsFailure(failure))
            {
                MirrorLog.Write($"The connection for {Store.Path} has ended: {failure.GetBaseException().Message}");
                _failure ??= !_closed.IsCancellationRequested && Store.Journal.HasFailed ? failure : null;
            }
            finally
            {
                Interlocked.CompareExchange(ref _link, null, link);
            }
        }
    }

    /// <summary>Calls the store. After a failure, the standby refuses everything until a batch succeeds.</summary>
    public void Use(Action action)
    {
        lock (_gate)
        {
            RequireUsable();
            try
            {
                action();
            }
            catch (Exception failure) when (failure is IOException or InvalidDataException)
            {
                _failure = failure;
                _link?.Abort();
                throw;
            }
        }
    }

    /// <summary>Keeps the tree unchanged until <see cref="Release"/>. The journal is applied first, unless the tree is held already.</summary>
    /// <returns>The status, with the time of the tree.</returns>
    public StandbyStatus Hold()
    {
        StandbyStatus? status = null;
        Use(() =>
        {
            var isUpToDate = !IsHeld || Store.BacklogBytes == 0;
            var applied = _heldAt = IsHeld ? _heldAt : Apply();
            status = Status with
            {
                IsUpToDate = isUpToDate,
                Position = applied.Position,
                TimeMs = applied.TimeMs,
                IsComplete = applied.Position >= Store.State.CompleteFrom,
            };
            Interlocked.Increment(ref _holds);
        });
        return status!;
    }

    public void Release() => Interlocked.Decrement(ref _holds);

    /// <summary>Deletes the other points of the history in the background.</summary>
    public void Keep(KeptPoints points) => (Store.History.Pins.Requested, _kept) = (points.Pinned ?? [], points);

    /// <summary>Refuses further changes while those in the journal can still be applied, and the node has space of its own.</summary>
    public void RequireSpace()
    {
        if (IsFull)
        {
            throw new IOException(DiskFull);
        }
    }

    /// <summary>Ends the connection for good, so that the sender can confirm no further flush.</summary>
    /// <param name="promotes">Whether to apply the journal, so that the tree can become the data folder.</param>
    public StandbyStatus Close(bool promotes)
    {
        _closed.Cancel();

        // The history of a promoted tree is continued, so its readers can finish.
        Store.History.Pins.FailReaders(_ => !promotes, "the standby was closed");
        Store.Scrub.IsStopped = true;
        _link?.Abort();
        _maintenance.Join();
        using var connection = _connection.EnterScope();
        using var gate = _gate.EnterScope();
        if (!promotes)
        {
            return Status;
        }

        // The last batch must not fail for lack of space.
        if (IsShortOfSpace(reserves: 2))
        {
            Store.History.Clear();
        }

        Store.Unstored.SkipsAs = DamageKind.NotStored;
        Recover();
        _failure = null;
        Store.DiscardCatchUp();
        try
        {
            Store.Apply();
        }
        catch (InvalidDataException damage)
        {
            Store.DiscardJournal(damage.Message);
        }

        var status = Status;
        var place = Common.Place;
        Store.ReleaseTree();
        Common.StoreOrigin(place);
        return status;
    }

    public void RequireUsable()
    {
        if (_closed.IsCancellationRequested || _failure is not null)
        {
            throw new IOException(_failure?.Message ?? "the standby was closed");
        }
    }

    /// <summary>
    /// While the store fails, reports a catch-up that makes no progress. The sender of an idle service would otherwise leave
    /// the standby in sync.
    /// </summary>
    private void Refuse(Link link)
    {
        try
        {
            while (Refusal is { } reason && !_closed.IsCancellationRequested)
            {
                link.Send(Link.Begin(MessageKind.Refusal).WriteText(reason));
                link.Send(Acknowledgement.Unusable.Encode(Link.Begin(MessageKind.Acknowledgement)));
                _closed.Token.WaitHandle.WaitOne(TickMs);
            }
        }
        catch (Exception failure) when (Link.IsFailure(failure))
        {
            MirrorLog.Write($"The refused connection for {Store.Path} has ended: {failure.GetBaseException().Message}");
        }
        finally
        {
            Interlocked.CompareExchange(ref _link, null, link);
        }
    }

    private Checkpoint Apply()
    {
        _appliedAtMs = Environment.TickCount64;
        var (bytes, files) = (Store.BacklogBytes, Store.State.IsCatchingUp ? 0 : Backlog.Files);
        var (previous, applied) = (Store.Scrub.Result, Store.Apply());
        Backlog.OnApplied(bytes, files, Environment.TickCount64 - _appliedAtMs);

        var result = Store.Scrub.Result == previous ? null : Store.Scrub.Result;

        // A comparison would overwrite the standby's good blocks. After a repair, the daemon orders another scrub instead.
        if (result is { RepairedPath: null } and ({ Unreadable: > 0 } or { Differences: > 0 }))
        {
            if (Store.Scrub.DifferingPath is { } path)
            {
                Store.PinDiverged(NowMs, path);
            }

            Store.RequireComparison();
            _link?.Abort();
        }

        return applied;
    }

    private bool IsShortOfSpace(double reserves) => DiskSpace.IsShort(Store.Tree, reserves, Store.BacklogBytes);

    private void Maintain()
    {
        var isBusy = false;
        while (!_closed.Token.WaitHandle.WaitOne(isBusy ? 1 : TickMs))
        {
            isBusy = false;
            try
            {
                RecoverIfIdle();
                if (_failure is null)
                {
                    _healthyAtMs = Environment.TickCount64;
                    Use(() => isBusy = !IsHeld && RunNextTask());
                }
            }
            catch (Exception failure) when (Link.IsFailure(failure))
            {
                MirrorLog.Write($"{Store.Path} is not updated: {failure.Message}");
            }
        }
    }

    private void RecoverIfIdle()
    {
        var startedMs = Environment.TickCount64;
        var mayContinue = Store.Unfinished is { IsExpired: false } && !IsShortOfSpace(reserves: 1);
        var isDue = _failure is null ? Store.State.IsCatchingUp && !mayContinue : startedMs >= _retryAtMs;
        if (!isDue || !_connection.TryEnter())
        {
            return;
        }

        try
        {
            lock (_gate)
            {
                RecoverAndApply();
            }
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            // A batch that fails late must not keep the disk busy.
            var nowMs = Environment.TickCount64;
            (_failure, _retryAtMs) = (failure, nowMs + Math.Min(10 * (nowMs - startedMs), MaxRetryDelayMs));
            throw;
        }
        finally
        {
            _connection.Exit();
        }
    }

    /// <summary>A file with an unreadable block is left as it is. The catch-up that follows writes that block again.</summary>
    private void RecoverAndApply()
    {
        Store.Unstored.SkipsAs = _failure is PosixException { Error: Errno.InputOutput } ? DamageKind.StandbyUnreadable : null;
        try
        {
            Recover();
            Store.DiscardCatchUp();
            if (_failure is not null && !IsHeld)
            {
                Apply();
            }

            _failure = null;
        }
        finally
        {
            Store.Unstored.SkipsAs = null;
        }
    }

    private void Recover()
    {
        if (_failure is null)
        {
            return;
        }

        if (IsShortOfSpace(reserves: 2))
        {
            Store.History.Clear();
        }

        Store.Recover();
        if (_failure is InvalidDataException damage)
        {
            Store.DiscardJournal(damage.Message);
        }
    }

    /// <returns>Whether there was anything to do.</returns>
    private bool RunNextTask()
    {
        var (nowMs, isShort) = (Environment.TickCount64, IsShortOfSpace(2 + Store.History.ExtraReserves));
        if (isShort && Store.History.TryGiveWay(Store.BacklogBytes))
        {
            return true;
        }

        var intervalMs =
            Scrub is { Repairs: true } scrub && scrub.Id != Store.Scrub.Result?.Id ? RepairBatchIntervalMs : BatchIntervalMs;
        var isDue = BacklogMs >= Backlog.BatchMs || (Store.BacklogBytes > 0 && nowMs - _appliedAtMs >= intervalMs);
        if (isDue)
        {
            Apply();
        }

        if (isShort || nowMs - _sparesDeletedAtMs >= SpareIntervalMs)
        {
            Store.Journal.DeleteSpares();
            _sparesDeletedAtMs = nowMs;
        }

        if (Store.History.Pins.TakeUnneeded() is { } read && Store.History.Points.Contains(read))
        {
            Store.History.Remove(read, _closed.Token);
            return true;
        }

        if (_kept is not { } kept)
        {
            return isDue;
        }

        var excluded = Store.History.Points.FindAll(point => kept.Excludes(point) && !Store.History.Pins.Contains(point));
        if (excluded.FindAll(point => point != Store.Diverged?.Point) is [var unwanted, ..])
        {
            Store.History.Remove(unwanted, _closed.Token);
            return true;
        }

        Interlocked.CompareExchange(ref _kept, null, kept);
        return isDue;
    }
}
