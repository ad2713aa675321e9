using System.Collections.Immutable;
using System.Diagnostics;
using Google.Protobuf;
using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Benchmarks.Planning;

/// <summary>
/// Measures planning time as a cluster grows, with ten instances per node. The cases are: place everything, nothing to do, a
/// tenth of the nodes dead, a rack of a hundred nodes dead, and one more instance of each component with no capacity left. Also
/// measures checking the first plan.
/// </summary>
internal static class PlannerBench
{
    private const int Rounds = 5;

    public static Task Run(TextWriter output)
    {
        output.WriteLine(
            $"{"nodes", 6} {"instances", 10} {"place all", 12} {"nothing", 12} {"10 % dead", 12} {"replaced", 9} {"rack dead", 12} {"no room", 12} {"checked", 12}   (medians of {Rounds})"
        );
        foreach (var nodes in (int[])[100, 1_000, 5_000])
        {
            output.WriteLine(Row(nodes));
        }

        return Task.CompletedTask;
    }

    /// <summary>A cluster that runs ten instances for each node.</summary>
    public static ClusterState Full(int nodes)
    {
        var empty = Input(Components(Nodes(ClusterState.Empty, nodes), nodes));
        return ApplyPlan(empty.State, Planner.Plan(empty));
    }

    private static string Row(int nodes)
    {
        var empty = Input(Components(Nodes(ClusterState.Empty, nodes), nodes));
        var (first, placing) = Timed(empty);
        var full = empty with { State = ApplyPlan(empty.State, first) };
        var (_, idle) = Timed(full);
        var dying = full with { State = Killed(full.State, nodes / 10) };
        var (failover, replacing) = Timed(dying);
        var (_, rack) = Timed(full with { State = Killed(full.State, 100) });
        var (_, crowded) = Timed(full with { State = Grown(full.State) });
        var clock = Stopwatch.StartNew();
        var errors = PlanValidator.Validate(empty, first).Count;
        var checking = clock.Elapsed;
        errors += PlanValidator.Validate(dying, failover).Count;
        var wrong = errors == 0 ? "" : $"   {errors} PROBLEMS";
        return $"{nodes, 6} {nodes * 10, 10} {Ms(placing)} {Ms(idle)} {Ms(replacing)} {failover.Decisions.Count, 9} {Ms(rack)} {Ms(crowded)} {Ms(checking)}{wrong}";
    }

    private static string Ms(TimeSpan time) => $"{time.TotalMilliseconds, 9:F1} ms";

    private static (Plan Plan, TimeSpan Time) Timed(PlanInput input)
    {
        var plan = Planner.Plan(input);
        var times = new List<TimeSpan>();
        for (var i = 0; i < Rounds; i++)
        {
            var clock = Stopwatch.StartNew();
            plan = Planner.Plan(input);
            times.Add(clock.Elapsed);
        }

        return (plan, times.Order().ElementAt(Rounds / 2));
    }

    /// <summary>Adds one instance to each component and makes it need a whole node, so that it cannot be placed.</summary>
    private static ClusterState Grown(ClusterState state)
    {
        var components = state.Running.Components.ToImmutableSortedDictionary(
            item => item.Key,
            item => item.Value with { Spec = item.Value.Spec with { Count = 11, Resources = new Resources(16_000, 64_000) } },
            StringComparer.Ordinal
        );
        return state with { Running = state.Running with { Components = components } };
    }

    /// <summary>Builds an input in which all nodes have just reported and no earlier lease remains.</summary>
    public static PlanInput Input(ClusterState state)
    {
        var now = TimeSpan.FromHours(1);
        var view = state.Nodes.Active.Aggregate(ClusterView.Create(TimeSpan.Zero), (current, node) =>
            current.Observe(Report(node.Id), now)
        );
        return new PlanInput
        {
            State = state,
            View = view,
            Leases = LeaseTable.Create(TimeSpan.Zero),
            Now = now,
            FreshAsOf = now,
            TimeMs = state.TimeMs,
        };
    }

    private static NodeReport Report(NodeId node) =>
        new()
        {
            Node = node,
            Run = "1",
            Sequence = 1,
            Capacity = new NodeCapacity(16_000, 64_000),
            Score = 100,
            Applied = 0,
        };

    private static ClusterState Nodes(ClusterState state, int count) =>
        Enumerable.Range(0, count).Aggregate(state, (result, i) => result with { Nodes = result.Nodes.Put(NodeOf(i)) });

    private static Node NodeOf(int i) =>
        new()
        {
            Id = new NodeId($"id{i}"),
            Name = $"n{i:D5}",
            Address = "10.0.0.1:7411",
            Member = MemberId.None,
            State = NodeState.Ready,
            Role = NodeRole.Auto,
            Datacenter = $"dc{i % 3}",
            Group = "",
            Tags = TagSet.From([new("rack", $"r{i / 20}"), new("host", $"h{i}")]),
            ReportedTags = TagSet.Empty,
            Version = "",
            CommandVersion = 1,
            Certificate = new Certificate("", ByteString.Empty, ByteString.Empty, 0),
            SealingKey = ByteString.Empty,
            Transitions = 1,
            Changed = new LogIndex(1),
        };

    private static ClusterState Components(ClusterState state, int count)
    {
        var components = Enumerable
            .Range(0, count)
            .Aggregate(state.Running.Components, (result, i) => result.SetItem($"c{i:D5}", ComponentOf($"c{i:D5}")));
        return state with { Running = state.Running with { Components = components } };
    }

    private static Component ComponentOf(string name) =>
        new()
        {
            Spec = new ComponentSpec
            {
                Name = name,
                Count = 10,
                Command = ["run"],
                Home = HomePolicy.Anywhere,
                Resources = new Resources(100, 256),
                Ports = [new PortSpec("http", null)],
                Spread = ["datacenter", "rack"],
            },
            SpecJson = "",
            Version = 1,
            RunVersion = 1,
            Stopped = false,
            Deleting = false,
            Changed = new LogIndex(1),
        };

    private static ClusterState ApplyPlan(ClusterState state, Plan plan)
    {
        var running = plan.Decisions.Aggregate(state.Running, (result, decision) => result with { Assignments =
                    result.Assignments.Put(
                        new Assignment
                        {
                            Instance = decision.Instance,
                            Node = decision.Node,
                            Generation = 2,
                            SpecVersion = 1,
                            RunVersion = 1,
                            Spec = result.Components[decision.Instance.Component].Spec,
                            Wanted = true,
                            HomeMade = false,
                            Restart = 0,
                            Ports = decision.Ports,
                            Reason = decision.Reason,
                            Changed = new LogIndex(2),
                        }
                    ), Statuses = result.Statuses.SetItem(decision.Instance, new InstanceStatus(decision.Instance, decision.Node, 2, 1, 0, InstanceState.Healthy, "", 0, new LogIndex(3))) });
        return state with { Running = running };
    }

    private static ClusterState Killed(ClusterState state, int count) =>
        state
            .Nodes.Active.Take(count)
            .Aggregate(state, (result, node) => result with { Nodes = result.Nodes.Put(node with { State = NodeState.Dead }) });
}
