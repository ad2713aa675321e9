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

/// <summary>Decides which calls wait for the standby. This class has no clock and no I/O; times are in milliseconds.</summary>
internal sealed class FlowControl(long stream)
{
    public const long MaxUnreceivedBytes = SendWindow.MaxBytes;

    private const long MaxLagMs = 200;

    /// <summary>Leaves time for an election within the three seconds that a write may wait.</summary>
    private const long StallTimeoutMs = 1_500;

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
    /// <param name="isCallWaiting">Whether <see cref="TryConfirm"/> holds back a call.</param>
    public SyncRecord? NextRequest(long nowMs, bool isCallWaiting)
    {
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
            mustContinueAlone: IsEnding || (isCallWaiting && !isKeepingUp)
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
