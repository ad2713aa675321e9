using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Replication;

namespace Simulation;

/// <summary>Injects random faults, which may overlap, until it is stopped.</summary>
public sealed class Chaos
{
    private readonly Cluster _cluster;
    private readonly List<Action> _faults = [];
    private bool _isOver;

    public Chaos(Cluster cluster)
    {
        _cluster = cluster;
        var faults = cluster.Options.Faults;
        AddFault(faults.PowerCuts, () => Down(machine => machine.CutPower()));
        AddFault(faults.Kills, () => Down(machine => machine.Kill("kill -9")));
        AddFault(faults.Pauses, Pause);
        AddFault(faults.Partitions, () => new Partitioner(cluster).Partition());
        AddFault(faults.Isolations, () => new Partitioner(cluster).Isolate());
        AddFault(faults.SlowDisks, SlowDisk);
        AddFault(faults.HangingDisks, HangDisk);
        AddFault(faults.FailingFlushes, () => PickMachine().Disk.Faults.FailingFlush = 1 + Random.Next(4));
        AddFault(faults.Transfers, Transfer);
        AddFault(faults.Joins, Join);
        AddFault(faults.Removals, Remove);
        AddFault(faults.Wipes, Wipe);
        AddFault(faults.Blackouts, Blackout);
        AddFault(faults.BitFlips, FlipBit);
    }

    private SeededRandom Random => _cluster.Random;

    private long Election => _cluster.Options.Replica.Raft.ElectionTicks * SimOptions.Tick;

    public void Start()
    {
        if (_faults.Count > 0)
        {
            _cluster.Scheduler.After(Random.Next((int)(2 * _cluster.Options.Faults.MeanIntervalTicks * SimOptions.Tick)), Next);
        }
    }

    /// <summary>Stops injecting faults. Faults in progress may still end on their own.</summary>
    public void End() => _isOver = true;

    private void Next()
    {
        if (!_isOver)
        {
            _faults[Random.Next(_faults.Count)]();
            Start();
        }
    }

    private void AddFault(int weight, Action fault) => _faults.AddRange(Enumerable.Repeat(fault, weight));

    private Machine PickMachine() =>
        Random.Next(3) == 0 && _cluster.Leader() is { } leader ? leader : _cluster.Machines[Random.Next(_cluster.Machines.Count)];

    private void Down(Action<Machine> how)
    {
        var machine = PickMachine();
        how(machine);
        _cluster.StartLater(machine);
    }

    private void Blackout()
    {
        foreach (var machine in _cluster.Machines)
        {
            machine.CutPower();
            _cluster.StartLater(machine);
        }
    }

    private void Pause()
    {
        var machine = PickMachine();
        if (machine.IsUp)
        {
            machine.Pause();
            _cluster.Scheduler.After(Random.Next((int)(5 * Election)), machine.Resume);
        }
    }

    private void SlowDisk()
    {
        var machine = PickMachine();
        machine.FlushDelay = SimOptions.Tick * (1 + Random.Next(20));
        _cluster.Scheduler.After(Random.Next((int)(10 * Election)), () => machine.FlushDelay = SimOptions.Tick / 4);
    }

    private void HangDisk()
    {
        var machine = PickMachine();
        machine.HangDisk();
        _cluster.Scheduler.After(Random.Next((int)(20 * Election)), machine.UnblockDisk);
    }

    private void Transfer()
    {
        if (_cluster.Leader() is { } leader)
        {
            var to = Random.Next(2) == 0 ? default : _cluster.Machines[Random.Next(_cluster.Machines.Count)].Member;
            leader.Now(() => leader.Process!.Submit(token => new ReplicaEvent.TransferAsked(token, to), _ => { }));
        }
    }

    private void Join()
    {
        if (
            !_cluster.Operator.IsBusy
            && _cluster.SettledConfiguration() is { } settled
            && _cluster.Machines.FirstOrDefault(m => settled.Find(m.Member) is null) is { } spare
        )
        {
            var wanted = Random.Next(4) == 0 ? (WantedRole)(1 + Random.Next(3)) : WantedRole.Auto;
            _cluster.Operator.Join(spare, wanted);
        }
    }

    private void Remove()
    {
        if (!_cluster.Operator.IsBusy && _cluster.SettledConfiguration() is { } settled && settled.Members.Count > 1)
        {
            _cluster.Operator.Remove(settled.Members.Keys.ElementAt(Random.Next(settled.Members.Count)));
        }
    }

    private void Wipe()
    {
        if (PickExpendable() is var (machine, member, settled))
        {
            Lose(machine, member, settled);
        }
    }

    private void FlipBit()
    {
        if (PickExpendable() is not var (machine, member, settled))
        {
            return;
        }

        if (machine.SurvivesBitFlip())
        {
            _cluster.StartLater(machine);
        }
        else
        {
            Lose(machine, member, settled);
        }
    }

    /// <summary>
    /// Picks a member whose disk may be lost without losing a majority of disks. That case needs forced recovery.
    /// </summary>
    private (Machine Machine, Member Member, Configuration Settled)? PickExpendable()
    {
        if (_cluster.Operator.IsBusy || _cluster.SettledConfiguration() is not { } settled)
        {
            return null;
        }

        var member = settled.Members.Values.ElementAt(Random.Next(settled.Members.Count));
        return settled.Voters.Count() < 3 && (member.Votes || member.Wanted == WantedRole.Voter)
            ? null
            : (_cluster.Machines.First(m => m.Member == member.Id), member, settled);
    }

    private void Lose(Machine machine, Member member, Configuration settled)
    {
        // A change that leaves only witnesses is refused, so the last ordinary voter must stay until its successor votes.
        var hasOtherVoter = settled.Voters.Any(voter => voter.Id != member.Id && voter.Role == MemberRole.Voter);
        if (Random.Next(2) == 0 && hasOtherVoter)
        {
            _cluster.Operator.Rejoin(machine, member);
        }
        else
        {
            _cluster.Operator.RejoinInSteps(machine, member);
        }
    }
}
