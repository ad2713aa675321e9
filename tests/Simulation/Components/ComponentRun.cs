using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>
/// A simulated cluster of real leader loops and agents with fault injection, derived from one seed. Time is in milliseconds.
/// </summary>
internal sealed class ComponentRun
{
    /// <summary>Command arguments that make an instance fail its health checks, or pass them but fail verification.</summary>
    public const string Unhealthy = "--unhealthy";
    public const string Unverified = "--unverified";

    /// <summary>The cluster time at the start of a run.</summary>
    public const long StartMs = 1_800_000_000_000;

    private const int ElectionMs = 600;
    private const int WriteEachMs = 10;

    /// <summary>A daemon takes a longer time without a leader for a lost quorum.</summary>
    private const int MaxElectionMs = 10_000;

    private readonly SeededRandom _random;
    private readonly Dictionary<(int Node, long Ticket), Action<AgentReportReply?>> _tickets = [];
    private readonly HashSet<(int From, int To)> _cuts = [];
    private readonly List<string> _logLines = [];
    private SimNode? _leader;
    private long _noQuorumSince = -1;
    private long? _quorumReturnedAt;
    private long _lastTicket;

    /// <param name="drift">Each clock is off by at most this share.</param>
    /// <param name="isCalm">Reports are neither lost nor very late.</param>
    /// <param name="storage">Makes the storage of each node; null for <see cref="CountingStorage"/>.</param>
    public ComponentRun(ulong seed, int nodes, double drift, bool isCalm = false, Func<SimNode, INodeStorage>? storage = null)
    {
        (_random, IsCalm, Checks) = (new SeededRandom(seed), isCalm, new ComponentChecks(this));
        Bootstrap(nodes);
        Nodes = [.. Enumerable.Range(1, nodes).Select(i => new SimNode(this, i, 1 + (Drift() * drift)))];
        foreach (var node in Nodes)
        {
            node.Storage = storage?.Invoke(node) ?? node.Storage;
            node.Start();
            node.Apply(State.Last);
        }
    }

    public bool IsCalm { get; set; }

    /// <summary>Off while a planted bug is searched for, because the wait for promises would hide many bugs in other waits.</summary>
    public bool HasPromises { get; init; } = Environment.GetEnvironmentVariable("SIM_ONE_FAILURE") != "1";

    /// <summary>Whether stateful instances write continuously. Each start must then find all earlier writes.</summary>
    public bool Writes { get; init; }

    /// <summary>A user who writes continuously, or null if there is none.</summary>
    public SimClient? Client { get; init; }

    /// <summary>Simulates the data of replicas. Null if replicas only have roles.</summary>
    public SimReplication? Replication { get; set; }

    /// <summary>Simulates the replicated database of a project, or is null.</summary>
    public SimDatabase? Database { get; set; }

    /// <summary>Returns how long a leader's proposal takes to commit, or null for a random time.</summary>
    public Func<CommandEnvelope, int?> CommitDelayMs { get; set; } = _ => null;

    /// <summary>Called after each command that is committed.</summary>
    public Action? Committed { get; set; }

    /// <summary>The ids of the jobs whose tasks fail on every node.</summary>
    public HashSet<long> FailingJobs { get; } = [];

    public ComponentChecks Checks { get; }

    public SimUpdates Updates => field ??= new SimUpdates(this);

    public EventScheduler Scheduler { get; } = new();

    public ReplicatedState State { get; } = new();

    public IReadOnlyList<SimNode> Nodes { get; private set; }

    /// <summary>The nodes that vote, or null if all do.</summary>
    public IReadOnlyList<SimNode>? Voters { get; set; }

    public SimNode? Leader => _leader;

    /// <summary>The interval at which agents and overseers see their clocks.</summary>
    public int StepMs { get; init; } = 1;

    /// <summary>Cluster time that was skipped instead of simulated. Monotonic clocks do not see it.</summary>
    public long SkippedMs { get; set; }

    /// <summary>The cluster's time.</summary>
    public long NowMs => StartMs + SkippedMs + Scheduler.Now;

    public int Starts { get; private set; }

    /// <summary>Returns a value from -1 to 1. The extremes are favored, because they use up the safety margins.</summary>
    private double Drift() => _random.Next(2) == 0 ? (_random.Next(2) * 2) - 1 : (_random.NextDouble() * 2) - 1;

    public IEnumerable<string> LogLines => _logLines;

    /// <summary>Returns a random delay from 1 ms up to the maximum.</summary>
    public int Delay(int maxMs) => 1 + _random.Next(maxMs);

    public int Next(int exclusive) => _random.Next(exclusive);

    public void Log(string what)
    {
        Starts += what.Contains(" starts ", StringComparison.Ordinal) ? 1 : 0;
        _logLines.Add($"{Scheduler.Now, 7} {what}");
    }

    public void Cut(SimNode from, SimNode to) => _cuts.Add((from.Number, to.Number));

    public void Isolate(SimNode node)
    {
        foreach (var other in Nodes)
        {
            Cut(node, other);
            Cut(other, node);
        }
    }

    public bool Votes(NodeId node) => Voters?.Any(voter => voter.Id == node) != false;

    /// <summary>Adds a machine to the cluster.</summary>
    public SimNode Join()
    {
        var node = new SimNode(this, Nodes.Count + 1, rate: 1);
        var record = new NodeRecord(Record(node.Number)) { CommandVersion = CommandVersions.Known };
        Array.ForEach(AdmissionOf(record, node.Number, NowMs), command => Commit(command));
        Nodes = [.. Nodes, node];
        node.Start();
        node.Apply(State.Last);
        return node;
    }

    public void HealLinks() => _cuts.Clear();

    /// <summary>Whether a new leader learns of a lost quorum, and then waits for machines that may only have been shut down.</summary>
    public bool ReportsLostQuorum { get; set; }

    public TimeSpan QuorumAge =>
        ReportsLostQuorum && _quorumReturnedAt is { } since
            ? TimeSpan.FromMilliseconds(Scheduler.Now - since)
            : TimeSpan.MaxValue;

    /// <summary>Whether a quorum currently accepts the node as its leader.</summary>
    public bool Leads(SimNode node) => node == _leader && node.LeaderLoop.ThinksItLeads && HasQuorum(node);

    /// <summary>Commits a command as the leader's session does, after checking that nodes of older versions allow it.</summary>
    public (LogIndex Index, CommandReply Reply) Commit(CommandEnvelope command)
    {
        if (CommandVersions.RequiredBy(command) > (_leader?.CommandVersion ?? CommandVersions.Known))
        {
            return (
                State.Last,
                new CommandReply
                {
                    Code = ReplyCodes.Invalid,
                    Message = "the leader is of an older version, which has no such command",
                }
            );
        }

        if (CommandVersions.CheckBeforePropose(State.Newest, command, out var raise) is { } rejection)
        {
            return (State.Last, rejection);
        }

        if (raise > 0)
        {
            Write(new CommandEnvelope { RaiseClusterVersion = new RaiseClusterVersion { Version = raise } });
        }

        return Write(command);
    }

    /// <summary>
    /// M13: no node may ever stop at a command of a newer version. Nodes that are down apply the command later.
    /// </summary>
    private (LogIndex Index, CommandReply Reply) Write(CommandEnvelope command)
    {
        var needs = Math.Max(CommandVersions.RequiredBy(command), command.RaiseClusterVersion?.Version ?? 0);
        SimulationException.Require(
            Nodes.All(node => node.CommandVersion >= needs),
            $"{command.CommandCase} needs command set {needs}, and a node knows {Nodes.Min(node => node.CommandVersion)}"
        );
        var committed = State.Commit(command, NowMs);
        foreach (var node in Nodes)
        {
            Replicate(node, committed.Index);
        }

        Committed?.Invoke();
        return committed;
    }

    /// <summary>
    /// Sends a report to a node that believes it leads: the current leader, or one that does not yet know it was deposed.
    /// </summary>
    public void Send(SimNode from, AgentReport report, Action<AgentReportReply?> answer)
    {
        var leaders = Nodes.Where(node => node.LeaderLoop.ThinksItLeads).ToList();
        var to = leaders.Count == 0 ? null : leaders[_random.Next(leaders.Count)];
        if (to is null || !Reaches(from, to) || (!IsCalm && _random.Next(50) == 0))
        {
            return;
        }

        var copy = AgentReport.Parser.ParseFrom(report.ToByteArray());
        Scheduler.After(from == to ? 1 : Delay(!IsCalm && _random.Next(20) == 0 ? 2_000 : 20), () =>
        {
            if (to.IsUp && !to.IsFrozen)
            {
                Checks.OnReport(to, copy);
                _tickets[(to.Number, ++_lastTicket)] = reply => Return(to, from, reply, answer);
                to.LeaderLoop.Handle(new LeaderEvent.Reported(_lastTicket, copy));
            }
        });
    }

    public void Answer(SimNode leader, long ticket, AgentReportReply? reply)
    {
        if (_tickets.Remove((leader.Number, ticket), out var answer))
        {
            answer(reply);
        }
    }

    /// <summary>Advances time one millisecond at a time and checks the invariants after each.</summary>
    public void Advance(long ms)
    {
        for (var end = Scheduler.Now + ms; Scheduler.Now < end; )
        {
            var isDue = false;
            Scheduler.After(StepMs, () => isDue = true);
            while (!isDue)
            {
                Scheduler.RunNext();
            }

            foreach (var node in Nodes)
            {
                node.Tick();
            }

            Elect();
            Checks.Tick();
            Replication?.Tick();
            Database?.Tick();
            if (Scheduler.Now % WriteEachMs == 0)
            {
                Client?.Write(Nodes);
            }
        }
    }

    public IEnumerable<SimNode> Running(InstanceId instance) =>
        Nodes.Where(node => node.Alive.Any(run => run.Instance.Parent == instance));

    public void Put(ComponentSpec spec) =>
        Commit(
            new CommandEnvelope
            {
                Cause = "test",
                PutComponent = new PutComponent
                {
                    Writes =
                    {
                        new ComponentWrite { Name = spec.Name, SpecJson = SpecJson.Write(spec) },
                    },
                },
            }
        );

    /// <summary>Makes all nodes report the newest command version, and raises the cluster to it.</summary>
    public void RaiseVersion()
    {
        const uint version = CommandVersions.Known;
        foreach (var node in State.Newest.Nodes.Active.ToList())
        {
            Commit(
                new CommandEnvelope
                {
                    ReportNode = new ReportNode
                    {
                        NodeId = node.Id.Value,
                        Address = node.Address,
                        Datacenter = node.Datacenter,
                        Version = node.Version,
                        CommandVersion = version,
                    },
                }
            );
        }

        Commit(new CommandEnvelope { RaiseClusterVersion = new RaiseClusterVersion { Version = version } });
        SimulationException.Require(State.Newest.Cluster!.ClusterVersion == version, "the cluster's version was not raised");
    }

    public void SetState(SimNode node, NodeState from, NodeState to) =>
        Commit(
            new CommandEnvelope
            {
                Cause = "test",
                ChangeNodeState = new ChangeNodeState
                {
                    Node = node.Id.Value,
                    From = from.Word(),
                    To = to.Word(),
                },
            }
        );

    public void SetDeadTimeout(int ms) =>
        Commit(
            new CommandEnvelope
            {
                Cause = "test",
                SetVars = new SetVars
                {
                    Writes =
                    {
                        new VarWrite
                        {
                            Scope = "cluster",
                            Key = "pryvd.dead_timeout_ms",
                            Json = ByteString.CopyFromUtf8($"{ms}"),
                        },
                    },
                },
            }
        );

    public bool Reaches(SimNode from, SimNode to) => from == to || !_cuts.Contains((from.Number, to.Number));

    private bool HasQuorum(SimNode node) =>
        node.IsUp
        && !node.IsFrozen
        && Votes(node.Id)
        && (Voters ?? Nodes).Count(other => other.IsUp && !other.IsFrozen && Reaches(node, other) && Reaches(other, node)) * 2
            > (Voters ?? Nodes).Count;

    private void Return(SimNode from, SimNode to, AgentReportReply? reply, Action<AgentReportReply?> answer) =>
        Scheduler.After(from == to ? 1 : Delay(20), () =>
        {
            if (Reaches(from, to) && to.IsUp)
            {
                answer(reply);
            }
        });

    private void Replicate(SimNode node, LogIndex index) => Scheduler.After(Delay(50), () =>
        {
            if (node.IsOffForGood)
            {
                return;
            }

            if (node.IsUp && _leader is { } leader && !Reaches(leader, node))
            {
                Scheduler.After(200, () => Replicate(node, index));
            }
            else if (node.IsStalled || node.IsFrozen || !node.IsUp)
            {
                Scheduler.After(200, () => Replicate(node, index));
            }
            else
            {
                node.Apply(index);
            }
        });

    /// <summary>Replaces a leader without a quorum. The old leader finds out late, or when it hears from the new one.</summary>
    private void Elect()
    {
        if (_leader is { LeaderLoop.ThinksItLeads: true } && HasQuorum(_leader))
        {
            _noQuorumSince = -1;
            return;
        }

        if (_noQuorumSince < 0)
        {
            _noQuorumSince = Scheduler.Now;
        }

        if (
            Scheduler.Now - _noQuorumSince < ElectionMs
            || Nodes.Where(node => HasQuorum(node) && !node.IsStalled).ToList() is not { Count: > 0 } candidates
        )
        {
            return;
        }

        Depose();
        _leader = candidates[_random.Next(candidates.Count)];
        _quorumReturnedAt = Scheduler.Now - _noQuorumSince > MaxElectionMs ? Scheduler.Now : _quorumReturnedAt;
        _noQuorumSince = -1;
        Log($"n{_leader.Number} leads");
        _leader.Lead();
    }

    /// <summary>Commits the first entry of a new leader. It is left out unless a long lease depends on it.</summary>
    public void BeginTerm()
    {
        if (State.Newest.Running.Assignments.All.Any(assignment => assignment.LongLease.MaxTtlMs > 0))
        {
            State.BeginTerm();
            foreach (var node in Nodes)
            {
                Replicate(node, State.Last);
            }
        }
    }

    /// <summary>Transfers leadership to another node.</summary>
    public void HandOver(SimNode from)
    {
        if (
            _leader == from
            && Nodes.Where(node => node != from && HasQuorum(node) && !node.IsStalled).ToList() is { Count: > 0 } candidates
        )
        {
            from.LeaderLoop.StepDown();
            _leader = candidates[_random.Next(candidates.Count)];
            Log($"n{from.Number} makes way, n{_leader.Number} leads");
            _leader.Lead();
        }
    }

    private void Depose()
    {
        if (_leader is { } deposed)
        {
            Scheduler.After(Delay(8_000), () =>
            {
                if (deposed != _leader && deposed.LeaderLoop.ThinksItLeads)
                {
                    deposed.LeaderLoop.StepDown();
                }
            });
        }
    }

    private void Bootstrap(int nodes)
    {
        State.Commit(
            new CommandEnvelope
            {
                BootstrapCluster = new BootstrapCluster
                {
                    ClusterId = "c",
                    Name = "c",
                    Node = Record(1),
                    AuthorityCertificate = ByteString.CopyFromUtf8("a"),
                    WrappedKeys = ByteString.CopyFromUtf8("w"),
                    RecoveryPublicKey = ByteString.CopyFromUtf8("r"),
                    ClusterVersion = CommandVersions.Floor,
                },
            },
            1
        );
        foreach (var command in Enumerable.Range(2, nodes - 1).SelectMany(number => AdmissionOf(Record(number), number, 0)))
        {
            State.Commit(command, 1);
        }

        SimulationException.Require(
            State.Newest.Nodes.Active.Count(node => node.State == NodeState.Ready) == nodes,
            "the cluster was not founded"
        );
    }

    private static CommandEnvelope[] AdmissionOf(NodeRecord node, int number, long nowMs)
    {
        var (token, hash) = ($"t{number}", ByteString.CopyFrom(Enumerable.Repeat((byte)number, 32).ToArray()));
        return
        [
            new()
            {
                CreateToken = new CreateToken
                {
                    Id = token,
                    Hash = hash,
                    Role = "auto",
                    ExpiresMs = nowMs + 3_600_000,
                },
            },
            new()
            {
                AdmitNode = new AdmitNode
                {
                    TokenId = token,
                    TokenHash = hash,
                    Node = node,
                },
            },
            new()
            {
                ChangeNodeState = new ChangeNodeState
                {
                    Node = node.Id,
                    From = "commissioning",
                    To = "ready",
                },
            },
        ];
    }

    private static NodeRecord Record(int number) =>
        new()
        {
            Id = $"id-n{number}",
            Name = $"n{number}",
            Address = $"10.0.0.{number}:7411",
            Member = number.ToString(System.Globalization.CultureInfo.InvariantCulture),
            Datacenter = "dc1",
            Role = "auto",
            Version = "0.1.0",
            CommandVersion = CommandVersions.Floor,
            SealingKey = ByteString.CopyFromUtf8("s"),
            Certificate = new CertificateRecord
            {
                Serial = "c0" + number,
                KeyHash = ByteString.CopyFrom(Enumerable.Repeat((byte)number, 32).ToArray()),
                Der = ByteString.CopyFromUtf8("d"),
                NotAfterMs = 9_000_000_000_000,
            },
        };
}
