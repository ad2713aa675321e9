using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryvd.Model;

namespace Simulation.Quorum;

/// <summary>
/// Planned work between failures, on one to seven nodes with slow links. No accepted command may end the quorum, and no large
/// entry or snapshot may cause an election.
/// </summary>
internal sealed class QuorumRun
{
    private const int Rounds = 14;
    private const int MaxTicks = 4_000;

    private readonly PlannedCluster _cluster;

    public QuorumRun(ulong seed, bool isTraced = false)
    {
        _cluster = new PlannedCluster(seed, isTraced);
        Operator = new QuorumOperator(_cluster);
    }

    public QuorumOperator Operator { get; }

    public Trace Trace => _cluster.Cluster.Trace;

    private SeededRandom Random => _cluster.Cluster.Random;

    public void Run()
    {
        _cluster.Voters = Random.Next(3) == 0 ? 5 : 3;
        Settle();
        for (var round = 0; round < Rounds; round++)
        {
            Disturb();
            Drive("a command does not end", [.. Enumerable.Range(0, 1 + Random.Next(2)).Select(_ => DrawCommand())]);
            Write("an accepted command has ended the quorum", bytes: 10);
        }

        Drive("a node does not return", [.. _cluster.Members.Select(Operator.Restore)]);
        Settle();
        RequireVoterCount();
    }

    private Machine DrawMachine() => _cluster.Members.ElementAt(Random.Next(_cluster.Members.Count()));

    private IEnumerable<bool> DrawCommand() =>
        Random.Next(14) switch
        {
            < 6 => Operator.Maintenance(DrawMachine()),
            < 9 => Operator.Restore(DrawMachine()),
            9 => Operator.Decommission(DrawMachine()),
            10 => Operator.DropDuty(DrawMachine()),
            11 => Operator.Roll(),
            12 => Operator.Upgrade(),
            _ => ToggleVoters(),
        };

    private IEnumerable<bool> ToggleVoters()
    {
        _cluster.Voters = _cluster.Voters == 3 ? 5 : 3;
        yield break;
    }

    private void Disturb()
    {
        switch (Random.Next(5))
        {
            case 0:
                Settle();
                FailMachine();
                break;
            case 1:
                Settle();
                WriteLargeEntries();
                break;
        }
    }

    /// <summary>Cuts the power of a machine whose loss the voters survive. The next commands follow at once.</summary>
    private void FailMachine()
    {
        var (victim, voters) = (DrawMachine(), _cluster.Configuration!.Voters.ToList());
        if (2 * voters.Count(voter => voter.Id != victim.Member && _cluster.Answers(voter.Id)) > voters.Count)
        {
            victim.CutPower();
        }
    }

    /// <summary>Each entry occupies a link for several election timeouts. A machine that was down then has to catch up.</summary>
    private void WriteLargeEntries()
    {
        var term = _cluster.Leader!.Core.Term;
        var learner = _cluster.Members.FirstOrDefault(machine =>
            machine.IsUp && !_cluster.Configuration!.IsVoter(machine.Member)
        );
        learner?.Kill("it is to catch up");
        for (var count = 0; count < 3; count++)
        {
            Write("a large entry is not committed", bytes: 20_000, mustKeep: term);
        }

        learner?.Start();
        Drive("a member does not catch up", [QuorumOperator.Until(HaveAllCaughtUp)]);
        SimulationException.Require(_cluster.Leader?.Core.Term == term, "catching up has caused an election");
    }

    private bool HaveAllCaughtUp() =>
        _cluster.Leader?.Core is { } leader
        && _cluster.Members.All(machine => !machine.IsUp || machine.Process!.Core.LastIndex == leader.LastIndex);

    /// <param name="mustKeep">The term in which the write must succeed, or null if it may be repeated at another leader.</param>
    private void Write(string failure, int bytes, Pryv.Consensus.Term? mustKeep = null)
    {
        var (isApplied, nextAttempt) = (false, 0L);
        Drive(
            failure,
            [
                QuorumOperator.Until(() =>
                {
                    SimulationException.Require(
                        mustKeep is null || _cluster.Leader?.Core.Term == mustKeep,
                        "a large entry has deposed the leader"
                    );
                    if (_cluster.Ticks >= nextAttempt)
                    {
                        nextAttempt = mustKeep is null ? _cluster.Ticks + 50 : long.MaxValue;
                        _cluster.Write(bytes, () => isApplied = true);
                    }

                    return isApplied;
                }),
            ]
        );
    }

    /// <summary>Waits until the autopilot has nothing left to do.</summary>
    private void Settle()
    {
        var (last, since) = (default(Configuration), 0L);
        Drive(
            "the voters do not settle",
            [
                QuorumOperator.Until(() =>
                {
                    if (_cluster.Configuration is null || _cluster.Configuration != last || !HaveAllCaughtUp())
                    {
                        (last, since) = (_cluster.Configuration, _cluster.Ticks);
                    }

                    return _cluster.Ticks - since > 2 * PlannedCluster.DeadTicks;
                }),
            ]
        );
    }

    private void RequireVoterCount()
    {
        var nodes = _cluster.Members.Select(_cluster.NodeOf).ToList();
        var expected = Math.Min(_cluster.Voters, nodes.Count - (1 - (nodes.Count % 2)));
        var actual = _cluster.Configuration!.Voters.Count();
        SimulationException.Require(
            actual == expected || nodes.Exists(node => node.Role == NodeRole.Voter),
            $"{actual} of {nodes.Count} nodes vote, and pryvd.voters is {_cluster.Voters}"
        );
    }

    /// <summary>Runs the commands side by side until all have ended.</summary>
    private void Drive(string failure, List<IEnumerable<bool>> commands)
    {
        var running = commands.ConvertAll(command => command.GetEnumerator());
        var deadline = _cluster.Ticks + MaxTicks;
        while (running.RemoveAll(command => !command.MoveNext()) >= 0 && running.Count > 0)
        {
            SimulationException.Require(_cluster.Ticks < deadline, failure);
            _cluster.Tick();
        }
    }
}
