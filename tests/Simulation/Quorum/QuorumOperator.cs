using Pryv.Consensus.Replication;
using Pryvd.Health;
using Pryvd.Model;

namespace Simulation.Quorum;

/// <summary>
/// The commands that take a voter away, with the steps of the daemon's <c>QuorumGate</c>. The operator switches off whatever pryvd
/// says may go. Each command is a coroutine that yields once for each tick, so that several can run at once.
/// </summary>
internal sealed class QuorumOperator(PlannedCluster cluster)
{
    private const int HandoverTicks = 400;

    private static readonly TagSet NoManager = TagSet.From([KeyValuePair.Create("duty.manager", "no")]);

    /// <summary>The nodes that a running command works on.</summary>
    private readonly HashSet<Machine> _busy = [];

    /// <summary>The running commands that have switched off the only voter.</summary>
    private int _announcedPauses;

    public int Accepted { get; private set; }

    public int Refused { get; private set; }

    public IEnumerable<bool> Maintenance(Machine machine) => OnReadyNode(machine, SwitchOff(machine));

    public IEnumerable<bool> Decommission(Machine machine) => OnReadyNode(machine, Remove(machine));

    public IEnumerable<bool> DropDuty(Machine machine) =>
        OnReadyNode(machine, Run(machine, Departure.DutyChange, node => node with { Tags = NoManager }, _ => []));

    public IEnumerable<bool> Roll() =>
        cluster
            .Members.ToList()
            .SelectMany(machine => OnReadyNode(machine, SwitchOff(machine).Concat(Wait(20)).Concat(Return(machine))));

    public IEnumerable<bool> Upgrade() =>
        cluster.Members.ToList().SelectMany(machine => OnReadyNode(machine, RestartDaemon(machine)));

    /// <summary>Starts the machine, ends its maintenance and makes it a manager again.</summary>
    public IEnumerable<bool> Restore(Machine machine) =>
        Exclusively(
            machine,
            Return(machine).Concat(Do(() => cluster.Change(machine, node => node with { Tags = TagSet.Empty })))
        );

    public static IEnumerable<bool> Wait(int ticks) => Enumerable.Repeat(true, ticks);

    public static IEnumerable<bool> Until(Func<bool> condition)
    {
        while (!condition())
        {
            yield return true;
        }
    }

    private static IEnumerable<bool> Do(Action action)
    {
        action();
        yield break;
    }

    private IEnumerable<bool> OnReadyNode(Machine machine, IEnumerable<bool> command) =>
        Exclusively(machine, command, node => node.State == NodeState.Ready);

    private IEnumerable<bool> Exclusively(Machine machine, IEnumerable<bool> command, Func<Node, bool>? applies = null)
    {
        if (applies?.Invoke(cluster.NodeOf(machine)) == false || !_busy.Add(machine))
        {
            yield break;
        }

        foreach (var tick in command)
        {
            yield return tick;
        }

        _busy.Remove(machine);
    }

    private IEnumerable<bool> Return(Machine machine) =>
        Do(machine.Start)
            .Concat(Until(() => cluster.Answers(machine.Member) || cluster.NodeOf(machine).IsRemoved))
            .Concat(
                Do(() =>
                    cluster.Change(machine, node => node.State == NodeState.Maintenance ? node.WithState(NodeState.Ready) : node)
                )
            );

    private IEnumerable<bool> SwitchOff(Machine machine) =>
        Run(
            machine,
            Departure.SwitchOff,
            node => node.WithState(NodeState.Maintenance),
            verdict =>
            {
                var off = Wait(cluster.Cluster.Random.Next(30)).Concat(Do(machine.CutPower));

                // The operator has been told that writes pause, and starts the only voter again.
                return verdict.Message.Length > 0
                    ? Do(() => _announcedPauses++)
                        .Concat(off)
                        .Concat(Wait(20))
                        .Concat(Return(machine))
                        .Concat(Do(() => _announcedPauses--))
                    : off;
            }
        );

    private IEnumerable<bool> Remove(Machine machine) =>
        Run(
            machine,
            Departure.Removal,
            node => node.WithState(NodeState.Decommissioning),
            _ =>
                Until(() => TryRemoveMember(machine))
                    .Concat(Do(() => cluster.Change(machine, node => node.WithState(NodeState.Decommissioned))))
                    .Concat(Do(machine.CutPower))
        );

    private bool TryRemoveMember(Machine machine)
    {
        if (cluster.Configuration is not { } configuration)
        {
            return false;
        }

        if (configuration.Find(machine.Member) is null)
        {
            return true;
        }

        if (cluster.Evaluate(machine, Departure.Removal, mayHandOver: false) is { Outcome: QuorumOutcome.Spared })
        {
            cluster.Leader!.Submit(token => new ReplicaEvent.RemovalAsked(token, machine.Member), _ => { });
        }

        return false;
    }

    /// <summary>An upgrade leaves no record of the node that it restarts, so the next command sees only that it is down.</summary>
    private IEnumerable<bool> RestartDaemon(Machine machine)
    {
        QuorumVerdict? verdict;
        while ((verdict = cluster.Evaluate(machine, Departure.SwitchOff, mayHandOver: false)) is null)
        {
            yield return true;
        }

        if (verdict.Outcome == QuorumOutcome.Spared && machine.IsUp)
        {
            machine.Kill("upgrade");
            foreach (var tick in Wait(40).Concat(Do(() => RequireLeader(verdict))).Concat(Return(machine)))
            {
                yield return tick;
            }
        }
    }

    private void RequireLeader(QuorumVerdict verdict) =>
        SimulationException.Require(
            verdict.Message.Length > 0
                || _announcedPauses > 0
                || cluster.Cluster.Machines.Any(machine => HasRunningMajority(machine)),
            "an upgrade has ended the quorum"
        );

    private bool HasRunningMajority(Machine machine) =>
        machine.Process?.Core.Configuration.Voters.ToList() is { Count: > 0 } voters
        && 2 * voters.Count(voter => cluster.Cluster.Machines.Any(other => other.IsUp && other.Member == voter.Id))
            > voters.Count;

    /// <param name="commit">The change of the node's record.</param>
    /// <param name="accepted">Runs when the command has returned without an error.</param>
    private IEnumerable<bool> Run(
        Machine machine,
        Departure departure,
        Func<Node, Node> commit,
        Func<QuorumVerdict, IEnumerable<bool>> accepted
    )
    {
        QuorumVerdict? verdict;
        while ((verdict = cluster.Evaluate(machine, departure, mayHandOver: true)) is null)
        {
            yield return true;
        }

        var before = cluster.NodeOf(machine);
        var deadline = cluster.Ticks + HandoverTicks;
        if (verdict.Outcome != QuorumOutcome.Needed)
        {
            cluster.Change(machine, commit);
            while (
                (verdict = cluster.Evaluate(machine, departure, cluster.Ticks < deadline))
                    is null
                        or { Outcome: QuorumOutcome.AfterHandover }
            )
            {
                // The time that a learner needs for large entries does not count.
                deadline = cluster.IsCatchingUp ? cluster.Ticks + HandoverTicks : deadline;
                yield return true;
            }
        }

        cluster.Cluster.Trace.Add("op", $"{departure} of {machine.Name}: {verdict.Outcome}. {verdict.Message}");
        SimulationException.Require(
            cluster.Ticks < deadline,
            $"{machine.Name} has not passed its vote on, although a learner could take it"
        );
        if (verdict.Outcome == QuorumOutcome.Needed)
        {
            Refused++;
            cluster.Change(machine, _ => before);
            yield break;
        }

        Accepted++;
        foreach (var tick in accepted(verdict))
        {
            yield return tick;
        }
    }
}
