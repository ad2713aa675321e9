using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Simulation.Components;
using Xunit.Abstractions;

namespace Simulation.Protection;

/// <summary>Checks the default protection for projects with any needs on clusters that grow and shrink.</summary>
[Trait("Length", "Slow")]
public sealed class ProtectionPropertyTests(ITestOutputHelper output)
{
    private const int Seeds = 90;
    private const int MaxChanges = 5;
    private const int MaxFailoverMs = 25_000;

    private readonly SortedDictionary<string, int> _counts = [];

    [Fact]
    public void Every_project_gets_the_protection_that_its_needs_allow_and_that_its_plan_states()
    {
        var failures = new List<string>();
        for (var seed = 1UL; seed <= ComponentSeeds.Count(Seeds); seed++)
        {
            var cluster = new GrowingCluster(seed, nodes: 1 + (int)(seed % GrowingCluster.MaxNodes));
            try
            {
                Live(cluster);
                LoseMachine(cluster);
            }
            catch (SimulationException failure)
            {
                var events = cluster.Run.LogLines.Where(line => !line.Contains(" commits ", StringComparison.Ordinal));
                failures.Add($"SEED={seed}: {failure.Message}\n{cluster.Project}\n{string.Join('\n', events.TakeLast(25))}");
            }
        }

        output.WriteLine(string.Join(", ", _counts.Select(count => $"{count.Key}: {count.Value}")));
        Assert.True(failures.Count == 0, $"{failures.Count} seeds fail.\n{string.Join("\n\n", failures.Take(10))}");

        // Few projects have no node for a copy, so a short run may meet none.
        Assert.Equal(["returns by itself", "second copy", "waits"], _counts.Keys.Where(outcome => outcome != "no copy"));
    }

    private void Live(GrowingCluster cluster)
    {
        cluster.Deploy();
        CheckCopy(cluster);
        for (var changes = cluster.Run.Next(MaxChanges); changes > 0; changes--)
        {
            var size = cluster.Members.Count;
            if (size == 1 || (size < GrowingCluster.MaxNodes && cluster.Run.Next(2) == 0))
            {
                cluster.Grow();
            }
            else if (cluster.Run.Next(3) == 0)
            {
                cluster.Move();
            }
            else
            {
                cluster.Shrink();
            }

            Action decide = cluster.Run.Next(2) == 0 ? cluster.Renew : cluster.Deploy;
            decide();
            CheckCopy(cluster);
        }
    }

    private void CheckCopy(GrowingCluster cluster)
    {
        if (!cluster.Project.HasData || cluster.Members.Count == 1)
        {
            return;
        }

        Count(cluster.HasSecondCopy ? "second copy" : "no copy");
        SimulationException.Require(cluster.HasSecondCopy || !cluster.Trusted.Any(), "the data has no second copy");
        var isExplained = Says(cluster, "gets no copy on another machine, because") || cluster.ExplainStandby() is not null;
        SimulationException.Require(cluster.HasSecondCopy || isExplained, "nothing says why the data has no second copy");
    }

    private void LoseMachine(GrowingCluster cluster)
    {
        var (home, hadCopy) = (cluster.Home, cluster.HasSecondCopy);
        var others = cluster.Project.HasData ? cluster.Trusted : cluster.Members.Where(node => node != home);
        var couldReturn = cluster.Members.Count >= 3 && others.Any(cluster.WorksOn);
        var wasInSync = cluster.Assignment.History.Sync.InSync;
        GrowingCluster.Destroy(home);
        var returns = cluster.Pass(MaxFailoverMs, () => cluster.Home != home && cluster.IsServing);

        Count(returns ? "returns by itself" : "waits");
        var outcome = $"the project on n{home.Number} {(returns ? "returns by itself" : "stays down")}";
        SimulationException.Require(returns || !couldReturn, $"{outcome}, although another machine could run it");
        SimulationException.Require(returns == Says(cluster, "restart on another node after"), $"{outcome}, against its plan");
        SimulationException.Require(
            returns || Says(cluster, "no restart until you act") || Says(cluster, "it waits for that machine"),
            $"{outcome}, and its plan does not say so"
        );
        SimulationException.Require(!hadCopy || !Says(cluster, "all data is lost"), "the plan denies the second copy");
        SimulationException.Require(hadCopy || !Says(cluster, "the writes"), "the plan counts on a copy that does not exist");
        if (Says(cluster, "write is lost"))
        {
            var failover = cluster.State.Jobs.Values.LastOrDefault(job => job.Kind == FailoverJob.Kind.Name);
            SimulationException.Require(returns ? failover!.Get(Job.Lossless) : wasInSync, "the plan denies a loss of writes");
        }
    }

    private static bool Says(GrowingCluster cluster, string text) =>
        cluster.Notes.Exists(note => note.Contains(text, StringComparison.Ordinal));

    private void Count(string outcome) => _counts[outcome] = _counts.GetValueOrDefault(outcome) + 1;
}
