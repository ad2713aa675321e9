using Pryvd.Mirror.Control;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Wire;
using Barrier = Pryvd.Mirror.Sender.Barrier;

namespace Pryvd.Tests.Mirror;

/// <summary>
/// Runs the gate's decisions against the cluster's command. Requests are delayed, lost and repeated, the sender restarts, the link
/// breaks, and containers start that are not behind the gate.
/// </summary>
public sealed class GateSimulationTests
{
    [Fact]
    public void A_standby_that_counts_as_gated_has_every_write_that_the_project_has_told_of()
    {
        var (gated, toldAlone) = (0, 0);
        for (var seed = 1; seed <= 25; seed++)
        {
            var run = new Run(seed);
            for (var step = 0; step < 500; step++)
            {
                run.Step();
                Assert.False(run.ClaimsGate && run.LacksToldWrite, $"seed {seed}, step {step}: a write");
                Assert.False(run.MayTakeOver && run.LacksToldFlush, $"seed {seed}, step {step}: a flush");
                (gated, toldAlone) = (gated + (run.ClaimsGate ? 1 : 0), toldAlone + (run.LacksToldWrite ? 1 : 0));
            }

            run.Heal();
            Assert.True(run is { ClaimsGate: true, IsWaiting: false }, $"seed {seed} did not converge");
        }

        Assert.True(gated > 1_000 && toldAlone > 100, $"{gated} gated steps, and {toldAlone} in which the standby was behind");
    }

    [Fact]
    public void Packets_wait_for_a_flush_during_which_the_gate_has_begun()
    {
        var sender = new FlowControl(stream: 1);
        sender.OnAppended(end: 7, nowMs: 0);
        sender.RequestFlush(position: 7, nowMs: 0);
        var (condition, _) = sender.OnCall(WaitFor.Flush, position: 7);

        sender.SetCoverage(Coverage.Full);

        Assert.Equal((WaitFor.Progress, new Barrier(7, 7)), (sender.Defer(condition), sender.Barrier));
    }

    private sealed class Run(int seed)
    {
        private readonly Random _random = new(seed);
        private readonly MirroredCluster _cluster = new();
        private readonly List<SyncRecord> _requests = [];
        private readonly List<SyncRecord> _records = [];
        private readonly List<(WaitFor Condition, long Position, bool IsFlush)> _calls = [];

        /// <summary>Each item is a packet or a start, with what had returned before it.</summary>
        private readonly Queue<(Barrier Barrier, (long Write, long Flush) Tells, bool IsStart)> _held = [];

        private FlowControl _sender = new(stream: 1);
        private long _streams = 1;
        private long _nowMs;
        private long _written;
        private (long Write, long Flush) _returned;
        private (long Write, long Flush) _told;
        private (long Received, long Durable) _standby;

        /// <summary>Whether a container runs whose packets are not held.</summary>
        private bool _hasOpenContainer;

        public bool MayTakeOver => _cluster.Assignment.History.Sync.HasAllWrites;

        public bool ClaimsGate => MayTakeOver && _cluster.Assignment.History.Sync.IsGated;

        public bool LacksToldWrite => _standby.Received < _told.Write;

        public bool LacksToldFlush => _standby.Durable < _told.Flush;

        public bool IsWaiting => _calls.Count + _held.Count > 0;

        public void Step()
        {
            _nowMs += _random.Next(8) == 0 ? _random.Next(2_000) : 1;
            _records.Add(_cluster.Record);
            switch (_random.Next(100))
            {
                case < 15:
                    Call(isFlush: _random.Next(3) == 0);
                    break;
                case < 25:
                    Hold(isStart: false);
                    break;
                case < 45:
                    Acknowledge(flushes: _random.Next(2) == 0);
                    break;
                case < 65 when _requests.Count > 0:
                    _cluster.TryRecord(Recent(_requests));
                    break;
                case < 88:
                    _sender.Record = Recent(_records);
                    break;
                case < 91:
                    _sender.OnDisconnected();
                    break;
                case < 94:
                    _sender.SetCoverage(_random.Next(2) == 0 ? Coverage.Partial : Coverage.None);
                    Hold(isStart: true);
                    break;
                case < 99 when !_held.Any(item => item.IsStart):
                    _hasOpenContainer = false;
                    _sender.SetCoverage(Coverage.Full);
                    break;
                case 99:
                    Restart();
                    break;
            }

            Poll();
        }

        public void Heal()
        {
            for (var round = 0; round < 12; round++)
            {
                _nowMs += 1_000;
                _requests.Clear();
                _sender.Record = _cluster.Record;
                _sender.SetCoverage(_held.Count == 0 ? Coverage.Full : Coverage.Partial);
                _hasOpenContainer &= _held.Count > 0;
                Acknowledge(flushes: true);
                Poll();
                _requests.ForEach(request => _cluster.TryRecord(request));
            }
        }

        private T Recent<T>(List<T> items) => items[^(1 + _random.Next(Math.Min(items.Count, _random.Next(3) == 0 ? 30 : 1)))];

        private void Call(bool isFlush)
        {
            // The daemon gives a new sender its record before it starts a container.
            if (_sender.Record is null)
            {
                return;
            }

            _sender.OnAppended(++_written, _nowMs);
            if (isFlush)
            {
                _sender.RequestFlush(_written, _nowMs);
            }

            var (condition, position) = _sender.OnCall(isFlush ? WaitFor.Flush : WaitFor.Progress, _written);
            _calls.Add((condition == WaitFor.Progress ? condition : _sender.Defer(condition), position, isFlush));
        }

        private void Hold(bool isStart)
        {
            _held.Enqueue((_sender.Barrier, _returned, isStart));
            _sender.RequestFlush(_sender.Barrier.Durable, _nowMs);
        }

        /// <summary>The containers end with their sender, but the next ones can read all that those have written.</summary>
        private void Restart()
        {
            (_sender, _hasOpenContainer) = (new FlowControl(++_streams), false);
            _sender.OnAppended(_written, _nowMs);
            _calls.Clear();
            _held.Clear();
        }

        /// <summary>A new connection begins with a flush or a catch-up.</summary>
        private void Acknowledge(bool flushes)
        {
            if (_sender.Record is not null)
            {
                _standby = (_written, flushes || _sender.Standby is null ? _written : _standby.Durable);
                _sender.OnAcknowledged(new Acknowledgement(_standby.Received, _standby.Durable, ReceiverPhase.Ready), _nowMs);
            }
        }

        private void Poll()
        {
            foreach (var call in _calls.Where(call => _sender.TryConfirm(call.Condition, call.Position, _nowMs)).ToList())
            {
                _calls.Remove(call);
                _returned = (
                    Math.Max(_returned.Write, call.Position),
                    Math.Max(_returned.Flush, call.IsFlush ? call.Position : 0)
                );
            }

            while (_held.TryPeek(out var first) && _sender.TryPass(first.Barrier, _nowMs))
            {
                (_told, _hasOpenContainer) = (first.Tells, _hasOpenContainer || first.IsStart);
                _held.Dequeue();
            }

            _told = _hasOpenContainer ? _returned : _told;
            if (_sender.NextRequest(_nowMs, IsWaiting) is { } request)
            {
                _requests.Add(request);
            }
        }
    }
}
