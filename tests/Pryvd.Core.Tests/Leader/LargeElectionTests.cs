using System.Collections.Immutable;
using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Leader;

/// <summary>The leader of 1,000 nodes dies, and they need 18 s to connect to the next one. The network delivers at once.</summary>
public sealed class LargeElectionTests
{
    private const int Nodes = 1_000;
    private const int ElectedMs = 2_000;
    private const int ReconnectMs = 18_000;
    private const int StepMs = 100;
    private const int PromiseTtlMs = 2_000;

    private static readonly LogIndex Applied = new(1_000_000);
    private static readonly ImmutableArray<NodeId> Voters = [new("id-n0"), new("id-n1"), new("id-n2")];
    private static readonly NodeId Dead = Voters[2];
    private static readonly ByteString Secret = ByteString.CopyFrom(new byte[32]);

    private readonly LeaderLoop _loop = new(Voters[0]);
    private readonly PromiseIssuer _guard = new(Secret, startedMs: 0);
    private readonly List<CommandEnvelope> _proposed = [];
    private readonly long[] _leaseEndMs = [.. Enumerable.Repeat(3_000L, Nodes)];
    private readonly ClusterState _state = CreateState();
    private long _nowMs;

    [Fact]
    [Trait("Length", "Slow")]
    public void Losing_the_leader_ends_no_lease_and_declares_no_healthy_node_dead()
    {
        var alive = _state
            .Running.Assignments.All.Where(item => item.Node != Dead)
            .OrderBy(item => item.Node != Voters[0])
            .ToList();
        var collectors = alive.ConvertAll(assignment => CreateCollector(assignment.Node));
        _guard.Configure(new PromiseSettings { Holders = { alive.ToDictionary(assignment => assignment.Node.Value, _ => 1L) } });
        for (; _nowMs < ElectedMs + ReconnectMs + 7_000; _nowMs += StepMs)
        {
            Step(_nowMs == ElectedMs ? new LeaderEvent.LeadershipGained(_state, Applied, Epoch.First) : new LeaderEvent.Tick());
            foreach (var (index, assignment) in alive.Index())
            {
                Assert.True(_leaseEndMs[index] > _nowMs, $"the lease on {assignment.Node} ended after {_nowMs} ms");
                AskForPromises(index, collectors[index]);
                var connectedMs = _nowMs - ElectedMs - (index * ReconnectMs / Nodes / StepMs * StepMs);
                if (connectedMs >= 0 && connectedMs % 1_000 == 0)
                {
                    Step(new LeaderEvent.Reported(index, CreateReport(assignment)));
                }
            }
        }

        Assert.Equal(Nodes - 1, alive.Count);
        Assert.Equal([Dead.Value], _proposed.Select(command => command.ChangeNodeState?.Node).OfType<string>());
        Assert.DoesNotContain(_proposed, command => command.ChangePromiseGroups is not null);
    }

    private static ClusterState CreateState()
    {
        var world = new PlanWorld();
        for (var number = 0; number < Nodes; number++)
        {
            world.AddNode($"n{number}", new NodeCapacity(8_000, 8_000));
        }

        world.PutComponent(TestSpec.Create("core", Nodes));
        world.Settle();
        var groups = world.State.Nodes.Active.ToImmutableDictionary(
            node => node.Id,
            node => new PromiseGroup(node.Id, Index: 1, Epoch.First.Value, Voters, Needed: 2, PromiseTtlMs)
        );
        return world.State with { Running = world.State.Running with { PromiseGroups = groups } };
    }

    private static PromiseCollector CreateCollector(NodeId holder)
    {
        var key = ByteString.CopyFrom(PromiseDatagram.KeyOf(Secret, holder.Value));
        var list = new PromiserList
        {
            Group = 1,
            Needed = 2,
            TtlMs = PromiseTtlMs,
        };
        list.Promisers.Add(Voters.Select(voter => new Promiser { Node = voter.Value, Key = key }));
        var collector = new PromiseCollector(nonce: 1);
        collector.Configure(new PromiseSettings { Node = holder.Value, Promisers = list });
        return collector;
    }

    private AgentReport CreateReport(Assignment assignment) =>
        new()
        {
            NodeId = assignment.Node.Value,
            RunId = "1",
            Sequence = _nowMs,
            Capacity = new Capacity { CpuMillis = 8_000, MemoryMb = 8_000 },
            Score = 100,
            Applied = Applied.Value,
            Claims =
            {
                new LeaseClaim
                {
                    Component = "core",
                    Ordinal = assignment.Instance.Number,
                    Generation = assignment.Generation,
                },
            },
        };

    private void AskForPromises(int index, PromiseCollector collector)
    {
        var requests = collector.NextRequestMs(_leaseEndMs[index]) <= _nowMs ? collector.CreateRequests(_nowMs) : [];
        foreach (var (_, request) in requests.Where(request => request.To.Node != Dead.Value))
        {
            collector.Accept(PromiseDatagram.Parse(_guard.Answer(PromiseDatagram.Parse(request)!, _nowMs))!);
            _leaseEndMs[index] = Math.Max(_leaseEndMs[index], collector.CoveredUntilMs);
        }
    }

    private void Step(LeaderEvent input)
    {
        foreach (var effect in _loop.Step(input, TimeSpan.FromMilliseconds(_nowMs)))
        {
            switch (effect)
            {
                case LeaderEffect.Confirm round:
                    Step(new LeaderEvent.Confirmed(round.Round, Leads: true, _state, Applied));
                    break;
                case LeaderEffect.Reply reply:
                    _leaseEndMs[reply.Ticket] = _nowMs - StepMs + Assert.Single(reply.Message.Leases).TtlMs;
                    break;
                case LeaderEffect.Propose propose:
                    _proposed.Add(propose.Command);
                    break;
            }
        }
    }
}
