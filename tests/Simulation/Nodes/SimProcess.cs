using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryv.Consensus.Replication;

namespace Simulation;

/// <summary>
/// One process lifetime of a member: the real replica on the real log, with a simulated host whose operations each take a random
/// time.
/// </summary>
public sealed partial class SimProcess : IDisposable
{
    private readonly Machine _machine;
    private readonly Cluster _cluster;
    private readonly DurableLog _log;
    private readonly Worker _logWorker = new();
    private readonly Worker _stateWorker = new();
    private readonly Dictionary<long, Action<ReplicaEffect.ProposalDone>> _proposals = [];
    private readonly Dictionary<long, Action<ReplicaEffect.ReadDone>> _reads = [];
    private long _tokens;
    private bool _drainIsDue;

    public SimProcess(Machine machine, Cluster cluster, DurableLog log)
    {
        (_machine, _cluster, _log) = (machine, cluster, log);
        Replica = new Replica(
            log.Identity,
            log,
            log.Base,
            log.Configurations,
            log.HardState,
            machine.Store.Current.Applied.Index,
            cluster.Options.Replica,
            cluster.Random.NextUnsigned()
        );
        Replica.Step(new ReplicaEvent.PolicyChanged(cluster.Options.Policy));
    }

    public Replica Replica { get; }

    public RaftCore Core => Replica.Core;

    private SeededRandom Random => _cluster.Random;

    public void Dispose() => _log.Dispose();

    public void Tick() => Step(new ReplicaEvent.Ticked());

    public void Receive(Message message)
    {
        if (_cluster.Trace.IsOn)
        {
            _cluster.Log(_machine, $"gets {Describe.Format(message)}");
        }

        Step(new ReplicaEvent.Received(message));
    }

    public void Propose(byte[] command, Action<ReplicaEffect.ProposalDone> reply) =>
        Submit(token => new ReplicaEvent.Proposed(token, command), reply);

    public void Submit(Func<long, ReplicaEvent> request, Action<ReplicaEffect.ProposalDone> reply)
    {
        _proposals[++_tokens] = reply;
        Step(request(_tokens));
    }

    public void Read(Action<ReplicaEffect.ReadDone> reply)
    {
        _reads[++_tokens] = reply;
        Step(new ReplicaEvent.ReadAsked(_tokens));
    }

    public long Get(int key) => _machine.Store.Current.Get(key);

    /// <summary>The host drains the replica's effects sometimes after every event and sometimes after several.</summary>
    private void Step(ReplicaEvent input)
    {
        Replica.Step(input);
        _cluster.Checks.Stepped(_machine);
        if (_drainIsDue)
        {
            return;
        }

        if (Random.NextDouble() < _cluster.Options.Faults.Batching)
        {
            _drainIsDue = true;
            _machine.Later(Random.Next((int)SimOptions.Tick / 4), Drain);
        }
        else
        {
            Drain();
        }
    }

    private void Drain()
    {
        _drainIsDue = false;
        var effects = Replica.Drain();
        _cluster.Checks.Stepped(_machine);
        foreach (var effect in effects)
        {
            Execute(effect);
        }
    }

    private void Execute(ReplicaEffect effect)
    {
        switch (effect)
        {
            case ReplicaEffect.Send e:
                Send(e.Message);
                break;
            case ReplicaEffect.Persist e:
                _logWorker.Do(done => Persist(e, done));
                break;
            case ReplicaEffect.Compact e:
                _logWorker.Do(done => Compact(e, done));
                break;
            case ReplicaEffect.Apply e:
                _stateWorker.Do(done => Apply(e, done));
                break;
            case ReplicaEffect.Checkpoint:
                Checkpoint();
                break;
            case ReplicaEffect.TakeSnapshot:
                _stateWorker.Do(TakeSnapshot);
                break;
            case ReplicaEffect.LoadChunk e:
                Load(e);
                break;
            case ReplicaEffect.StoreChunk e:
                Store(e);
                break;
            case ReplicaEffect.InstallSnapshot e:
                Install(e);
                break;
            case ReplicaEffect.ProposalDone e:
                Answer(e);
                break;
            case ReplicaEffect.ReadDone e:
                Answer(e);
                break;
            default:
                throw new SimulationException($"no hand for {effect.GetType().Name}");
        }
    }

    private void Send(Message message)
    {
        _cluster.Checks.Sending(_machine, message);
        _cluster.Network.Send(_machine.Number, message);
    }

    private void Answer(ReplicaEffect.ProposalDone done)
    {
        SimulationException.Require(_proposals.Remove(done.Token, out var reply), $"proposal {done.Token} was answered twice");
        reply!(done);
    }

    private void Answer(ReplicaEffect.ReadDone done)
    {
        SimulationException.Require(_reads.Remove(done.Token, out var reply), $"read {done.Token} was answered twice");
        reply!(done);
    }
}
