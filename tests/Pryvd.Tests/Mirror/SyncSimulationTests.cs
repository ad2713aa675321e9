using Pryvd.Mirror.Control;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Wire;

namespace Pryvd.Tests.Mirror;

/// <summary>
/// Runs the sender's decisions against the cluster's command. Requests are delayed, lost and repeated, the sender sees outdated
/// records and restarts, and the standby stalls or is replaced.
/// </summary>
public sealed class SyncSimulationTests
{
    [Fact]
    [Trait("Length", "Slow")]
    public void A_standby_that_may_take_over_by_itself_has_every_confirmed_flush()
    {
        var (confirmedAlone, intact) = (0, 0);
        for (var seed = 1; seed <= 100; seed++)
        {
            var run = new Run(seed);
            for (var step = 0; step < 600; step++)
            {
                run.Step();
                Assert.False(run.MayTakeOver && run.StandbyLacksFlush, $"seed {seed}, step {step}");
                intact += run.MayTakeOver && !run.IsInSync ? 1 : 0;
                confirmedAlone += run.StandbyLacksFlush ? 1 : 0;
            }

            run.Heal();
            Assert.True(
                run is { IsInSync: true, StandbyLacksFlush: false, HasWaitingFlush: false },
                $"seed {seed} did not converge"
            );
        }

        Assert.True(confirmedAlone > 0, "the sender never continued alone");
        Assert.True(intact > 0, "the standby was never behind with all flushes");
    }

    private sealed class Run(int seed)
    {
        private readonly Random _random = new(seed);
        private readonly MirroredCluster _cluster = new();
        private readonly List<SyncRecord> _requests = [];
        private readonly List<(SyncRecord Record, long Standby)> _records = [];

        /// <summary>The flushed position of each standby, by its term.</summary>
        private readonly Dictionary<long, long> _durable = [];

        private FlowControl _sender = new(stream: 1);
        private long _streams = 1;
        private long _target;
        private long _nowMs;
        private long _written;
        private long _confirmed;

        public bool IsInSync => _cluster.Record.InSync;

        public bool MayTakeOver => _cluster.Assignment.History.Sync.HasAllWrites;

        public bool StandbyLacksFlush => _durable.GetValueOrDefault(Standby) < _confirmed;

        public bool HasWaitingFlush => _confirmed < _written;

        private long Standby => _cluster.Assignment.History.StandbyTerm;

        public void Step()
        {
            _nowMs += _random.Next(4) == 0 ? _random.Next(2_000) : 1;
            _records.Add((_cluster.Record, Standby));
            switch (_random.Next(40))
            {
                case < 8:
                    _sender.OnAppended(++_written, _nowMs);
                    _sender.RequestFlush(_written, _nowMs);
                    break;
                case < 15:
                    Acknowledge(flushes: _random.Next(3) > 0);
                    break;
                case < 25 when _requests.Count > 0:
                    _cluster.TryRecord(Recent(_requests));
                    break;
                case < 35:
                    Configure(Recent(_records));
                    break;
                case < 38:
                    _sender.OnDisconnected();
                    break;
                case 38:
                    _sender = new FlowControl(++_streams);
                    break;
                default:
                    _cluster.Decide("standby", _cluster.Assignment.Standby!.Value.Value == "id2" ? "n3" : "n2");
                    break;
            }

            Poll();
        }

        public void Heal()
        {
            for (var round = 0; round < 8; round++)
            {
                _nowMs += 1_000;
                _requests.Clear();
                Configure((_cluster.Record, Standby));
                Acknowledge(flushes: true);
                Poll();
                _requests.ForEach(request => _cluster.TryRecord(request));
            }
        }

        private T Recent<T>(List<T> items) => items[^(1 + _random.Next(Math.Min(items.Count, _random.Next(3) == 0 ? 30 : 1)))];

        private void Configure((SyncRecord Record, long Standby) seen)
        {
            if (seen.Standby != _target)
            {
                _sender.OnDisconnected();
            }

            (_sender.Record, _target) = seen;
        }

        /// <summary>A new connection begins with a flush or a catch-up.</summary>
        private void Acknowledge(bool flushes)
        {
            if (flushes || _sender.Standby is null)
            {
                _durable[_target] = _written;
            }

            if (_sender.Record is not null)
            {
                _sender.OnAcknowledged(new Acknowledgement(_written, _durable[_target], ReceiverPhase.Ready), _nowMs);
            }
        }

        private void Poll()
        {
            if (HasWaitingFlush && _sender.TryConfirm(WaitFor.Flush, _written, _nowMs))
            {
                _confirmed = _written;
            }

            if (_sender.NextRequest(_nowMs, HasWaitingFlush) is { } request)
            {
                _requests.Add(request);
            }
        }
    }
}
