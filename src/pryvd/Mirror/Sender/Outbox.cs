using System.Diagnostics;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>A call whose reply is held back. No thread waits with it.</summary>
/// <param name="Thread">The id of the calling thread, or 0 for the kernel.</param>
internal sealed record WaitingCall(WaitFor Condition, long Position, uint Thread, Action<Errno> Reply)
{
    public long Since { get; } = Stopwatch.GetTimestamp();
}

/// <summary>The state that the file system and the link share: the queued changes, and the calls and packets that wait for them.</summary>
internal sealed class Outbox(long stream)
{
    /// <summary>A standby that misses more than this needs a catch-up.</summary>
    private const long MaxQueuedBytes = 64 << 20;

    private const long SendAtBytes = 128 << 10;

    /// <summary>So much fits into the buffers of any socket, so sending it does not block.</summary>
    private const long MaxInlineBytes = 32 << 10;

    /// <summary>No ordinary round trip takes this long, and no health check allows less.</summary>
    private static readonly TimeSpan LongHold = TimeSpan.FromMilliseconds(300);

    private readonly Lock _gate = new();
    private readonly ChangeQueue _queue = new();
    private readonly FlowControl _flow = new(stream);
    private readonly List<WaitingCall> _waiting = [];
    private readonly Queue<(Barrier Barrier, long Since, Action Release)> _held = [];
    private readonly WaitMeter _callWaits = new();
    private readonly WaitMeter _packetWaits = new();
    private long _longHoldBootMs;
    private bool _isQueuing;

    /// <summary>Why changes are not queued, unless the queue has overflowed.</summary>
    private string? _interruption;

    /// <summary>The changes before this position do not count as overflow.</summary>
    private long _burstEnd;

    /// <summary>The position up to which changes were sent. Null if no connection takes changes.</summary>
    private long? _sent;

    private long _flushSent;

    /// <summary>The last position for whose flush a call or a packet waits.</summary>
    private long _flushAwaited;

    /// <summary>The end of a message whose acknowledgement is awaited to measure the round trip, and when it was sent.</summary>
    private (long Position, long Since)? _probe;

    private double _roundTripMs = double.MaxValue;

    public long Stream => stream;

    /// <summary>Set when the link may have something to send.</summary>
    public AutoResetEvent HasWork { get; } = new(false);

    /// <summary>Sends the next message on the calling thread, unless another thread is sending.</summary>
    public Func<bool>? TrySendInline { get; set; }

    /// <summary>Set while the link's thread looks for changes by itself, and need not be woken for each.</summary>
    public bool IsPolled { get; set; }

    /// <summary>Set when the cluster's record needs a change.</summary>
    public AutoResetEvent HasRequest { get; } = new(false);

    /// <summary>Set once a standby has caught up.</summary>
    public ManualResetEventSlim HasBeenReady { get; } = new(initialState: false, spinCount: 0);

    /// <inheritdoc cref="SenderStatus.DistantMs"/>
    public double? DistantMs { get; private set; }

    /// <inheritdoc cref="SenderStatus.Progress"/>
    public CatchUpProgress? Progress { get; set; }

    public long End => Locked(() => _queue.End);

    /// <summary>The position that the connected standby has received.</summary>
    public long Received => Locked(() => _flow.Standby?.Received ?? 0);

    /// <summary>The position that a complete standby has flushed, or null if there has been none.</summary>
    public long? Confirmed
    {
        get => Locked(() => field);
        private set;
    }

    public ReceiverPhase? Phase => Locked(() => _flow.Standby?.Phase);

    /// <summary>May be outdated as soon as it is read.</summary>
    public Coverage Coverage => _flow.Coverage;

    public SenderWaits Waits =>
        Locked(() =>
        {
            NoteLongHold();
            return new SenderWaits(_callWaits.Totals, _packetWaits.Totals, _longHoldBootMs);
        });

    /// <summary>A flush for which nothing waits follows the one that is under way, and covers all calls until then.</summary>
    private bool NeedsFlush =>
        _flow.FlushPosition > _flushSent
        && _flow.Standby is { } standby
        && (standby.Durable >= _flushSent || (_flushAwaited > _flushSent && standby.Phase == ReceiverPhase.Ready));

    private bool IsAnythingWaiting => _waiting.Count > 0 || _held.Count > 0;

    private static long NowMs => Environment.TickCount64;

    /// <summary>The caller holds the lock of the node table.</summary>
    public void Append(in Change change)
    {
        bool wakes;
        lock (_gate)
        {
            var unsent = _queue.End - _sent;
            _isQueuing &= _queue.End - Math.Max(_queue.Start, _burstEnd) < MaxQueuedBytes;
            if (_isQueuing)
            {
                _queue.Append(change);
            }
            else
            {
                _queue.Skip();
            }

            _flow.OnAppended(_queue.End, NowMs);
            wakes = (unsent == 0 && !IsPolled) || (unsent < SendAtBytes && _queue.End - _sent >= SendAtBytes);
        }

        if (wakes)
        {
            HasWork.Set();
        }
    }

    /// <summary>Queues the names of one folder, which may be more than the queue allows. The caller holds the lock of the node table.</summary>
    public void AllowBurst(Action append)
    {
        Locked(() => _burstEnd = long.MaxValue);
        try
        {
            append();
        }
        finally
        {
            Locked(() => _burstEnd = _queue.End);
        }
    }

    /// <summary>Ends the connection, and makes the next one begin a new catch-up.</summary>
    public void Interrupt(string reason)
    {
        lock (_gate)
        {
            (_isQueuing, _interruption) = (false, reason);
            _queue.Skip();
            _flow.OnAppended(_queue.End, NowMs);
        }

        HasWork.Set();
    }

    /// <summary>Asks the standby to flush all changes so far, and returns their position.</summary>
    public long RequestFlush(bool isAwaited)
    {
        long position;
        bool needsFlush;
        lock (_gate)
        {
            position = _queue.End;
            _flow.RequestFlush(position, NowMs);

            // While packets wait, the answer to this call will wait too, so the standby flushes at the same time as the home.
            _flushAwaited = isAwaited || _held.Count > 0 ? position : _flushAwaited;
            needsFlush = NeedsFlush;
        }

        if (needsFlush)
        {
            SendNow();
        }

        return position;
    }

    /// <summary>Whether a call may return at once. Otherwise its final condition and position must be passed to <see cref="Wait"/>.</summary>
    public bool TryReturn(ref WaitFor condition, ref long position)
    {
        lock (_gate)
        {
            (condition, position) = _flow.OnCall(condition, position);
            return _flow.TryConfirm(condition, position, NowMs);
        }
    }

    /// <summary>Follows <see cref="TryReturn"/> for a caller whose packets can wait in its place.</summary>
    public bool TryReturnEarly(ref WaitFor condition, long position)
    {
        lock (_gate)
        {
            condition = _flow.Defer(condition);
            return _flow.TryConfirm(condition, position, NowMs);
        }
    }

    /// <summary>Whether the standby has what the project may have told of by now.</summary>
    public bool TryPass()
    {
        lock (_gate)
        {
            return _flow.TryPass(_flow.Barrier, NowMs);
        }
    }

    /// <summary>Calls an action once the standby has what the project may have told of by now. Any thread may do that.</summary>
    public void Hold(Action release)
    {
        if (TryPass())
        {
            release();
            return;
        }

        var isUnsent = false;
        Update(() =>
        {
            var barrier = _flow.Barrier;
            _held.Enqueue((barrier, Stopwatch.GetTimestamp(), release));
            _flow.OnPacketHeld(NowMs);
            _flow.RequestFlush(barrier.Durable, NowMs);
            (_flushAwaited, isUnsent) = (Math.Max(_flushAwaited, barrier.Durable), _sent < barrier.Received);
        });
        if (isUnsent)
        {
            SendNow();
        }
    }

    public void Wait(WaitingCall call)
    {
        var isUnsent = false;
        Update(() =>
        {
            _waiting.Add(call);
            _flushAwaited = call.Condition == WaitFor.Flush ? Math.Max(_flushAwaited, call.Position) : _flushAwaited;
            isUnsent = _sent < call.Position && call.Condition != WaitFor.Flush;
        });
        if (isUnsent)
        {
            SendNow();
        }
    }

    /// <summary>Acts on timeouts. A killed program cannot exit before its calls are answered, so those calls fail.</summary>
    /// <returns>Whether anything is under way.</returns>
    public bool Tick(Func<uint, bool> isKilled)
    {
        Update(() => { });
        foreach (var call in Locked(_waiting.ToList).Where(call => isKilled(call.Thread)))
        {
            if (Locked(() => _waiting.Remove(call)))
            {
                call.Reply(Errno.InputOutput);
            }
        }

        return Locked(() => IsAnythingWaiting || _flow.Standby?.Received < _queue.End);
    }

    /// <inheritdoc cref="ChangeQueue.DropSpares"/>
    public long DropSpares() => Locked(_queue.DropSpares);

    public void SetRecord(SyncRecord record) => Update(() => _flow.Record = record);

    public void SetCoverage(Coverage coverage) => Update(() => _flow.SetCoverage(coverage));

    /// <inheritdoc cref="SenderStatus.DistantMs"/>
    public void SetDistance(double? milliseconds) =>
        Update(() => (_flow.IsDistant, DistantMs) = (milliseconds is not null, milliseconds));

    /// <summary>Asks for good to continue without the standby, and returns whether the cluster has recorded that.</summary>
    public bool LeaveSync()
    {
        Update(() => _flow.IsEnding = true);
        return Locked(() => _flow.MayContinueAlone);
    }

    public SyncRecord? NextRequest() => Locked(() => _flow.NextRequest(NowMs, IsAnythingWaiting));

    /// <summary>Whether all changes after a position are still queued.</summary>
    public bool CanResume(long position) => Locked(() => _isQueuing && position >= _queue.Start && position <= _queue.End);

    /// <summary>Empties the queue for a catch-up. The caller holds the lock of the node table.</summary>
    /// <returns>The position of the first change.</returns>
    public long Restart()
    {
        lock (_gate)
        {
            _queue.Skip();
            (_isQueuing, _interruption) = (true, null);
            return _queue.Start;
        }
    }

    public void StartSending(long position)
    {
        lock (_gate)
        {
            (_sent, _flushSent, _probe, _roundTripMs) = (position, position, null, double.MaxValue);
        }

        HasWork.Set();
    }

    public void Disconnect() =>
        Update(() =>
        {
            _sent = null;
            _flow.OnDisconnected();
        });

    /// <summary>Builds the next message with changes.</summary>
    /// <param name="isInline">Whether the calling thread must not block.</param>
    public Outgoing TakeChanges(ByteWriter message, bool isInline)
    {
        lock (_gate)
        {
            if (_sent is not { } sent)
            {
                return Outgoing.Nothing;
            }

            if (!_isQueuing)
            {
                throw new IOException(_interruption ?? $"the standby has fallen more than {MaxQueuedBytes >> 20} MiB behind");
            }

            var needsFlush = NeedsFlush;
            var changes = _queue.ReadFrom(sent);
            if (changes.IsEmpty && !needsFlush)
            {
                return Outgoing.Nothing;
            }

            if (isInline && (sent + changes.Length < _queue.End || !(_queue.End - _flow.Standby?.Received <= MaxInlineBytes)))
            {
                return Outgoing.TooLarge;
            }

            var end = sent + changes.Length;
            var flushes = needsFlush && end >= _flow.FlushPosition;
            Link.Begin(MessageKind.Changes, message).Write(sent).Write(flushes).WriteBytes(changes);
            (_sent, _flushSent) = (end, flushes ? end : _flushSent);
            _probe ??= changes.IsEmpty ? null : (end, Stopwatch.GetTimestamp());
            return end < _queue.End ? Outgoing.Part : Outgoing.Message;
        }
    }

    public void Acknowledge(Acknowledgement acknowledgement) =>
        Update(() =>
        {
            if (acknowledgement.Durable > acknowledgement.Received || acknowledgement.Received > (_sent ?? _queue.End))
            {
                throw new InvalidDataException("the standby has acknowledged changes that were not sent");
            }

            // The kernel's own measurement ends at the first relay on the way.
            if (_probe is { } probe && acknowledgement.Received >= probe.Position)
            {
                (_probe, _roundTripMs) = (null, Math.Min(_roundTripMs, Stopwatch.GetElapsedTime(probe.Since).TotalMilliseconds));
                _flow.RoundTripMs = (long)Math.Min(_roundTripMs, FlowControl.MaxRoundTripMs);
            }

            _flow.OnAcknowledged(acknowledgement, NowMs);
            _queue.DropBefore(acknowledgement.Durable);
            if (acknowledgement.Phase != ReceiverPhase.CatchingUp)
            {
                Confirmed = acknowledgement.Durable;
            }

            if (acknowledgement.Phase == ReceiverPhase.Ready && !HasBeenReady.IsSet)
            {
                HasBeenReady.Set();
            }
        });

    /// <summary>Changes the state, and then lets the calls and packets go and wakes the threads that have waited for that change.</summary>
    private void Update(Action change)
    {
        List<WaitingCall>? confirmed = null;
        List<Action>? releases = null;
        bool hasRequest,
            needsFlush;
        lock (_gate)
        {
            change();
            var nowMs = NowMs;
            for (var index = _waiting.Count - 1; index >= 0; index--)
            {
                if (_flow.TryConfirm(_waiting[index].Condition, _waiting[index].Position, nowMs))
                {
                    (confirmed ??= []).Add(_waiting[index]);
                    _callWaits.Add(_waiting[index].Since);
                    _waiting.RemoveAt(index);
                }
            }

            while (_held.TryPeek(out var held) && _flow.TryPass(held.Barrier, nowMs))
            {
                NoteLongHold();
                _packetWaits.Add(held.Since);
                (releases ??= []).Add(_held.Dequeue().Release);
            }

            hasRequest = _flow.NextRequest(nowMs, IsAnythingWaiting) is not null;
            needsFlush = NeedsFlush;
        }

        if (needsFlush)
        {
            SendNow();
        }

        releases?.ForEach(release => release());
        confirmed?.ForEach(call => call.Reply(Errno.None));
        if (hasRequest)
        {
            HasRequest.Set();
        }
    }

    private void NoteLongHold()
    {
        if (_held.TryPeek(out var oldest) && Stopwatch.GetElapsedTime(oldest.Since) > LongHold)
        {
            _longHoldBootMs = Posix.BootTimeMs;
        }
    }

    /// <summary>Waking the link's thread would take longer than sending a commit.</summary>
    private void SendNow()
    {
        if (TrySendInline?.Invoke() != true)
        {
            HasWork.Set();
        }
    }

    private T Locked<T>(Func<T> read)
    {
        lock (_gate)
        {
            return read();
        }
    }
}

internal enum Outgoing
{
    Nothing,
    TooLarge,

    /// <summary>A message after which changes remain.</summary>
    Part,
    Message,
}
