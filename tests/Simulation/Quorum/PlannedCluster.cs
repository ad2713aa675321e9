using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Replication;
using Pryvd.Health;
using Pryvd.Model;
using Simulation.Components;

namespace Simulation.Quorum;

/// <summary>
/// Real Raft members, the records of their nodes, and the leader's duties that connect the two. The records are not in the log;
/// they change only while there is a leader.
/// </summary>
internal sealed class PlannedCluster
{
    public const int ElectionTicks = 10;
    public const int StableTicks = 10;
    public const int DeadTicks = 60;

    private ClusterState _state;
    private long _writes;

    public PlannedCluster(ulong seed, bool isTraced)
    {
        Cluster = new Cluster(OptionsOf(seed), isTraced);
        Cluster.Start();
        _state = new ComponentRun(seed, Cluster.Machines.Count, drift: 0).State.Newest;
        foreach (var machine in Cluster.Machines)
        {
            Change(machine, node => node with { Member = machine.Member, Role = DrawRole(machine) });
        }

        Cluster.Checks.Voters.MayBeTwo = _state.Nodes.Active.Any(node => node.Role == NodeRole.Voter);
    }

    public Cluster Cluster { get; }

    /// <summary>The setting pryvd.voters.</summary>
    public int Voters { get; set; } = 3;

    public IEnumerable<Machine> Members => Cluster.Machines.Where(machine => !NodeOf(machine).IsRemoved);

    public SimProcess? Leader => Cluster.Leader()?.Process is { Core.HasCommittedInTerm: true } leader ? leader : null;

    /// <summary>Null while there is no leader, or the voters are being changed.</summary>
    public Configuration? Configuration =>
        Leader?.Core is { Configuration.IsJoint: false } core && core.ConfigurationIndex <= core.Commit
            ? core.Configuration
            : null;

    /// <summary>Whether a running learner lacks committed entries.</summary>
    public bool IsCatchingUp =>
        Configuration is { } configuration
        && Members.Any(machine =>
            machine.IsUp && !configuration.IsVoter(machine.Member) && machine.Process!.Core.LastIndex < Leader!.Core.Commit
        );

    public long Ticks => Cluster.Scheduler.Now / SimOptions.Tick;

    public Node NodeOf(Machine machine) => _state.Nodes.Find(new NodeId($"id-{machine.Name}"))!;

    public void Change(Machine machine, Func<Node, Node> change) =>
        _state = _state with { Nodes = _state.Nodes.Put(change(NodeOf(machine))) };

    /// <summary>
    /// Returns null while there is no leader, or the voters are being changed. Like the daemon, it also waits until each member has
    /// either answered or been silent for long enough to count as dead.
    /// </summary>
    public QuorumVerdict? Evaluate(Machine machine, Departure departure, bool mayHandOver) =>
        Configuration is { } configuration && !Cluster.Machines.Any(other => !other.IsUp && WasHeardRecently(other.Member))
            ? QuorumBudget
                .Create(_state, configuration, node => Answers(node.Member))
                .Evaluate(machine.Name, departure, mayHandOver)
            : null;

    public bool Answers(MemberId member) =>
        Cluster.Machines.Any(machine => machine.Member == member && machine.IsUp) && WasHeardRecently(member);

    /// <summary>Proposes a write to the leader, if there is one.</summary>
    public void Write(int bytes, Action applied) =>
        Leader?.Propose(new Command(Cluster.NextName(), 1, 0, ++_writes).Encode(bytes), done =>
        {
            if (done.Status == ProposalStatus.Applied)
            {
                applied();
            }
        });

    public void Tick()
    {
        var isDue = false;
        Cluster.Scheduler.After(SimOptions.Tick, () => isDue = true);
        while (!isDue)
        {
            Cluster.Scheduler.RunNext();
        }

        // The duties take their time, so that commands and the autopilot also meet a configuration that is not updated yet.
        if (Cluster.Random.Next(5) == 0 && Configuration is { } configuration)
        {
            RunDuties(Leader!, configuration);
        }
    }

    private static SimOptions OptionsOf(ulong seed)
    {
        var random = new SeededRandom(seed);
        var members = 1 + random.Next(7);
        return SimOptions.FromSeed(seed) with
        {
            Machines = members,
            Members = members,
            Voters = 1,
            HasWitness = false,
            Network = NetworkOptions.Healthy with { BytesPerTick = 200 << random.Next(4) },
            Replica = new ReplicaOptions
            {
                Raft = new RaftOptions
                {
                    HeartbeatTicks = 2,
                    ElectionTicks = ElectionTicks,
                    MaxAppendBytes = 4096,
                },
                CheckpointEntries = 10,
                KeepEntries = random.Next(2) * 100,
                ChunkBytes = 4096,
                ChunkRetryTicks = 20,
                AutopilotTicks = 3,
            },
            Policy = new AutopilotPolicy { Prepared = [] },
            Log = new LogOptions(1 << 16),
        };
    }

    private bool WasHeardRecently(MemberId member) =>
        Leader?.Core is { } core
        && (
            member == core.Self
            || core.ReadProgress().Any(other => other.Id == member && other is { EverHeard: true, SilentTicks: < ElectionTicks })
        );

    private NodeRole DrawRole(Machine machine) =>
        (machine.Number, Cluster.Random.Next(8)) switch
        {
            (> 1, 0) => NodeRole.Witness,
            (> 1, 1) => NodeRole.Voter,
            _ => NodeRole.Auto,
        };

    private void RunDuties(SimProcess leader, Configuration configuration)
    {
        var changes = new List<MemberChange>();
        foreach (var machine in Members.Where(machine => configuration.Find(machine.Member) is not null))
        {
            // A member gets its role when it joins, which these members never did.
            var (node, member) = (NodeOf(machine), configuration.Members[machine.Member]);
            var joined =
                member.Wanted == WantedRole.Auto ? member with { Wanted = Enum.Parse<WantedRole>($"{node.Role}") } : member;
            var wanted = QuorumNode.WantedRoleOf(node, joined, configuration);
            if (wanted != member.Wanted)
            {
                changes.Add(new MemberChange.Put(member with { Wanted = wanted }));
            }
        }

        if (changes.Count > 0)
        {
            leader.Submit(token => new ReplicaEvent.ChangeAsked(token, changes), _ => { });
            return;
        }

        leader.Replica.Step(
            new ReplicaEvent.PolicyChanged(
                new AutopilotPolicy
                {
                    TargetVoters = Voters,
                    MaxVoters = Voters,
                    StableTicks = StableTicks,
                    DeadTicks = DeadTicks,
                    Prepared = [.. configuration.Members.Keys.Where(Answers)],
                }
            )
        );
    }
}
