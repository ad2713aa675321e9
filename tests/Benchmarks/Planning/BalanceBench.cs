using System.Diagnostics;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Planning;

namespace Benchmarks.Planning;

/// <summary>Measures the plan of a rebalance for 1,000 nodes and 10,000 mirrored instances.</summary>
internal static class BalanceBench
{
    private const int Nodes = 1_000;
    private const int Rounds = 5;
    private const int GoalMs = 1_000;

    public static Task Run(TextWriter output)
    {
        var full = PlannerBench.Full(Nodes);
        output.WriteLine($"{"case", -46} {"swaps", 6} {"copies", 7} {"most", 5} {"median", 10} {"slowest", 10}");
        var elsewhere = new TagConstraint("group", ["empty"], Not: true);
        (string Name, int Homes, int Standbys, Func<ComponentSpec, ComponentSpec> Restrict)[] cases =
        [
            ("scattered at random", Nodes, Nodes, spec => spec),
            ("a tenth of the nodes is empty", 900, 900, spec => spec),
            ("the same, and their standbys have spread", 900, Nodes, spec => spec),
            ("half of the nodes is empty", 500, 500, spec => spec),
            ("constraints keep all off the empty half", 500, 500, spec => spec with { Constraints = [elsewhere] }),
            ("stays_in keeps all off the empty half", 500, 500, spec => spec with { StaysIn = "group" }),
            ("no other node has enough memory", 500, 500, spec => spec with { Resources = new Resources(0, 100_000) }),
            ("no project may leave its node", 500, 500, spec => spec with { Home = HomePolicy.Wait }),
        ];
        var slowestMs = 0.0;
        foreach (var (name, homes, standbys, restrict) in cases)
        {
            var input = PlannerBench.Input(Scatter(full, homes, standbys, restrict));
            var (plan, times) = (BalancePlanner.Plan(input), new List<double>());
            for (var round = 0; round < Rounds; round++)
            {
                var clock = Stopwatch.StartNew();
                plan = BalancePlanner.Plan(input);
                times.Add(clock.Elapsed.TotalMilliseconds);
            }

            var (median, copies) = (
                times.Order().ElementAt(Rounds / 2),
                plan.Moves.Count(move => move.Action == BalanceAction.Copy)
            );
            slowestMs = Math.Max(slowestMs, median);
            output.WriteLine(
                $"{name, -46} {plan.Moves.Count - copies, 6} {copies, 7} {MostAfter(input.State, plan), 5} {median, 7:F0} ms {times.Max(), 7:F0} ms"
            );
        }

        return slowestMs < GoalMs ? Task.CompletedTask : throw new BenchException($"a plan took more than {GoalMs} ms");
    }

    /// <summary>Gives each instance data, a random one of the first nodes, and a standby that is in sync.</summary>
    private static ClusterState Scatter(ClusterState state, int homes, int standbys, Func<ComponentSpec, ComponentSpec> restrict)
    {
        var (random, nodes, running) = (new Random(1), state.Nodes.Active.ToList(), state.Running);
        foreach (var component in state.Running.Components.Values)
        {
            var spec = restrict(component.Spec with { Home = HomePolicy.Standby, StandbyMs = Standbys.Continuous, Spread = [] });
            running = running with { Components = running.Components.SetItem(spec.Name, component with { Spec = spec }) };
            foreach (var assignment in state.Running.Assignments.ForComponent(spec.Name))
            {
                var home = random.Next(homes);
                var placed = assignment with
                {
                    Spec = spec,
                    HomeMade = true,
                    Node = nodes[home].Id,
                    Standby = nodes[(home + 1 + random.Next(standbys - 1)) % standbys].Id,
                    History = new DataHistory { Sync = new StandbySync(1, 1, InSync: true) },
                };
                running = running with
                {
                    Assignments = running.Assignments.Put(placed),
                    Statuses = running.Statuses.SetItem(
                        placed.Instance,
                        running.Statuses[placed.Instance] with
                        {
                            Node = placed.Node,
                        }
                    ),
                };
            }
        }

        var grouped = nodes.Skip(homes).Aggregate(state.Nodes, (table, node) => table.Put(node with { Group = "empty" }));
        return state with { Running = running, Nodes = grouped };
    }

    private static int MostAfter(ClusterState state, BalancePlan plan)
    {
        var loads = MachineLoads.Score(state).ToDictionary(load => state.Nodes.Find(load.Key)!.Name, load => load.Value.Projects);
        foreach (var move in plan.Moves)
        {
            loads[move.From]--;
            loads[move.To]++;
        }

        return loads.Values.Max();
    }
}
