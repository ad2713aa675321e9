using Pryvd.Mirror.Control;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>The condition on which a call of the service returns.</summary>
internal enum WaitFor
{
    /// <summary>The queue is not full.</summary>
    Space,

    /// <summary>The change fits into the <see cref="SendWindow"/>, and the standby does not lag.</summary>
    Progress,

    /// <summary>The standby has received a position.</summary>
    Receipt,

    /// <summary>The standby has flushed a position.</summary>
    Flush,
}

/// <summary>How much of what the project sends is held until the standby has the writes before it.</summary>
internal enum Coverage
{
    /// <summary>The project has another way out, so its flushes, closes and renames wait.</summary>
    None,

    /// <summary>For a while, a container is not behind the gate: it is starting, or a one-off has another way out. Every change waits.</summary>
    Partial,
    Full,
}

/// <summary>The positions that the standby must have before the project may send anything.</summary>
internal readonly record struct Barrier(long Received, long Durable);

/// <summary>Decides which calls and packets wait for the standby. This class has no clock and no I/O; times are in milliseconds.</summary>
internal sealed class FlowControl(long stream)
{
    public const long MaxUnreceivedBytes = SendWindow.MaxBytes;

    /// <summary>A longer measurement shows a pause, not a distance.</summary>
    public const long MaxRoundTripMs = 500;

    private const long MaxLagMs = 200;

    /// <summary>Leaves time for an election within the three seconds that a write may wait.</summary>
    private const long MinStallTimeoutMs = 1_500;

    /// <summary>A standby that makes progress counts as stalled only if a change has waited for this long.</summary>
    private const long SlowTimeoutMs = 10_000;

    /// <summary>After a stall, the standby must keep up for this long, so that a slow one does not flood the cluster's log.</summary>
    private const long RejoinDelayMs = 2_000;

    private readonly SyncAgreement _agreement = new(stream);
    private readonly PendingTimes _unreceived = new();
    private readonly PendingTimes _unflushed = new();
    private readonly SendWindow _window = new();
    private long _end;
    private long _confirmedAlone;
    private long _progressMs;
    private long _rejoinMs;

    /// <summary>
    /// The positions that would survive a failover. They do not advance during a catch-up. Even the start of the stream is not
    /// durable at first, because the standby may lack the last writes of the previous sender.
    /// </summary>
    private (long Received, long Durable) _safe = (0, -1);

    /// <summary>The last acknowledgement on the present connection, or null.</summary>
    public Acknowledgement? Standby { get; private set; }

    /// <summary>Whether the standby is too far away for commits to wait for it.</summary>
    public bool IsDistant { get; set; }

    /// <inheritdoc cref="SendWindow.RoundTripMs"/>
    public long RoundTripMs
    {
        get => _window.RoundTripMs;
        set => _window.RoundTripMs = value;
    }

    /// <summary>Whether the folder is about to be unmounted, after which writes would miss the standby.</summary>
    public bool IsEnding { get; set; }

    public bool MayContinueAlone => _agreement.MayContinueAlone;

    public Coverage Coverage { get; private set; }

    /// <summary>It is closed at first, because the disk may have writes of the previous sender that the standby lacks.</summary>
    public Barrier Barrier { get; private set; } = new(0, 0);

    /// <summary>The position that the standby must flush.</summary>
    public long FlushPosition { get; private set; } = -1;

    public SyncRecord? Record
    {
        get => _agreement.Record;
        set
        {
            _agreement.Record = value;
            CountAcknowledgement();
        }
    }

    /// <summary>A lost segment is sent again after a round trip, and acknowledged after another one.</summary>
    private long StallTimeoutMs => MinStallTimeoutMs + (2 * RoundTripMs);

    /// <summary>Whether the cluster relies on the standby to receive each write before anyone hears of it.</summary>
    private bool IsGated => Coverage != Coverage.None || _agreement.MayCountAsGated;

    public void SetCoverage(Coverage coverage)
    {
        if (Coverage == Coverage.None && coverage != Coverage.None)
        {
            // The project may have told of any write so far, and a flush that is under way may now return early.
            Barrier = new Barrier(_end, Math.Max(Barrier.Durable, FlushPosition));
            _confirmedAlone = Math.Max(_confirmedAlone, _end);
        }

        Coverage = coverage;
    }

    /// <summary>Notes that a call has had its effect, and returns what it must wait for.</summary>
    public (WaitFor Condition, long Position) OnCall(WaitFor condition, long position)
    {
        if (!IsGated)
        {
            return (condition, position);
        }

        // Scrubs and catch-ups also move the end, but no packet waits for them. A close is not a change.
        var received = condition == WaitFor.Receipt ? Math.Max(Barrier.Received, position) : _end;

        // Packets also wait for a flush that has not returned, because Redis answers without writing until it has.
        Barrier = new Barrier(received, condition == WaitFor.Flush ? Math.Max(Barrier.Durable, position) : Barrier.Durable);
        return condition == WaitFor.Progress && Coverage != Coverage.Full ? (WaitFor.Receipt, _end) : (condition, position);
    }

    /// <summary>Returns what the call of a process behind the gate still waits for, if its packets wait in its place.</summary>
    public WaitFor Defer(WaitFor condition) => Coverage == Coverage.Full ? WaitFor.Progress : condition;

    /// <summary>Returns whether the packets before a barrier may leave now. If so, the caller must let them.</summary>
    public bool TryPass(Barrier barrier, long nowMs) =>
        TryConfirm(WaitFor.Receipt, barrier.Received, nowMs) && TryConfirm(WaitFor.Flush, barrier.Durable, nowMs);

    public void OnPacketHeld(long nowMs) => _window.OnPacketHeld(nowMs);

    public void OnAppended(long end, long nowMs)
    {
        _progressMs = Standby?.Received >= _end && _unflushed.AgeMs(nowMs) == 0 ? nowMs : _progressMs;
        _end = end;
        _unreceived.Add(end, nowMs);
    }

    public void RequestFlush(long position, long nowMs)
    {
        if (position > Math.Max(FlushPosition, _safe.Durable))
        {
            FlushPosition = position;
            _unflushed.Add(position, nowMs);
        }
    }

    public void OnAcknowledged(Acknowledgement acknowledgement, long nowMs)
    {
        _window.OnReceived(acknowledgement.Received - (Standby ?? acknowledgement).Received, nowMs);
        if (acknowledgement.Received != Standby?.Received || acknowledgement.Durable != Standby?.Durable)
        {
            _progressMs = nowMs;
        }

        Standby = acknowledgement;
        CountAcknowledgement();
    }

    /// <summary>The next standby may be another one, which lacks the changes that this one has confirmed.</summary>
    public void OnDisconnected() => (Standby, _confirmedAlone) = (null, Math.Max(_confirmedAlone, _safe.Received));

    /// <summary>Returns whether a call may return now. If so, the caller must let it.</summary>
    public bool TryConfirm(WaitFor condition, long position, long nowMs)
    {
        if (!_agreement.MayContinueAlone || IsKeepingUp(nowMs))
        {
            var unreceived = position - _safe.Received;
            return condition switch
            {
                WaitFor.Flush => _safe.Durable >= position,
                WaitFor.Receipt => _safe.Received >= position,
                WaitFor.Progress => unreceived <= 0
                    || (_window.Allows(unreceived, nowMs) && _unreceived.AgeMs(nowMs) < MaxLagMs + RoundTripMs),
                _ => unreceived <= MaxUnreceivedBytes && !(Record is { IsIntact: true } && IsStalled(nowMs)),
            };
        }

        if (condition is WaitFor.Flush or WaitFor.Receipt)
        {
            _confirmedAlone = Math.Max(_confirmedAlone, position);
            return true;
        }

        // Writers slow down to the speed of a working link, or a standby that is behind would never catch up.
        return Standby is not { } standby
            || position - standby.Received <= MaxUnreceivedBytes
            || nowMs - _progressMs >= StallTimeoutMs;
    }

    /// <summary>Returns the change that the cluster's record needs, or null.</summary>
    /// <param name="isCallWaiting">Whether <see cref="TryConfirm"/> holds back a call or a packet.</param>
    public SyncRecord? NextRequest(long nowMs, bool isCallWaiting)
    {
        // A standby that is gone may have lost the writes that it had only received.
        var mayHaveLost =
            IsGated && Standby is null && _safe.Durable >= 0 && Math.Min(_confirmedAlone, Barrier.Received) > _safe.Durable;
        if (mayHaveLost)
        {
            RequestFlush(_confirmedAlone, nowMs);
        }

        var isStalled = IsStalled(nowMs);
        if (isStalled && Standby?.Phase == ReceiverPhase.Ready)
        {
            _rejoinMs = nowMs + RejoinDelayMs;
        }

        var isKeepingUp = IsKeepingUp(nowMs);
        if (isKeepingUp)
        {
            RequestFlush(_confirmedAlone, nowMs);
        }

        // A standby that needs a catch-up may have lost its data.
        var mustLeave =
            isStalled
            || IsDistant
            || IsEnding
            || Standby?.Phase == ReceiverPhase.CatchingUp
            || (Standby is not null && !_agreement.IsStandbyCertain);
        return _agreement.NextRequest(
            hasAllFlushes: isKeepingUp && Standby?.Durable >= _confirmedAlone,
            mustLeave,
            mustContinueAlone: IsEnding || (isCallWaiting && !isKeepingUp) || (mayHaveLost && isStalled),
            isGated: Coverage != Coverage.None
        );
    }

    private void CountAcknowledgement()
    {
        if (Standby is { Phase: not ReceiverPhase.CatchingUp } acknowledgement && _agreement.IsStandbyCertain)
        {
            _safe = (acknowledgement.Received, acknowledgement.Durable);
            _unreceived.RemoveUpTo(_safe.Received);
            _unflushed.RemoveUpTo(_safe.Durable);
        }
    }

    /// <summary>A slow standby only slows the writers.</summary>
    private bool IsStalled(long nowMs)
    {
        var isProgressing = Standby?.Phase == ReceiverPhase.Ready && nowMs - _progressMs < StallTimeoutMs;
        return Math.Max(_unreceived.AgeMs(nowMs), _unflushed.AgeMs(nowMs)) >= (isProgressing ? SlowTimeoutMs : StallTimeoutMs);
    }

    private bool IsKeepingUp(long nowMs) =>
        Standby?.Phase == ReceiverPhase.Ready && !IsDistant && !IsEnding && nowMs >= _rejoinMs && !IsStalled(nowMs);

    /// <summary>The times since which positions have been waiting.</summary>
    private sealed class PendingTimes
    {
        private const long ResolutionMs = 20;
        private const int MaxEntries = 256;

        private readonly List<(long Position, long SinceMs)> _entries = [];

        public long AgeMs(long nowMs) => _entries.Count == 0 ? 0 : nowMs - _entries[0].SinceMs;

        public void Add(long position, long nowMs)
        {
            if (_entries is [.., var last] && nowMs - last.SinceMs < ResolutionMs)
            {
                _entries[^1] = (position, last.SinceMs);
                return;
            }

            if (_entries.Count == MaxEntries)
            {
                _entries.RemoveAt(1);
            }

            _entries.Add((position, nowMs));
        }

        public void RemoveUpTo(long position)
        {
            while (_entries is [var first, ..] && first.Position <= position)
            {
                _entries.RemoveAt(0);
            }
        }
    }
}
