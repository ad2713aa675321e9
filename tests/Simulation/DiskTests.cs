namespace Simulation;

/// <summary>The effect of a single faulty disk on an otherwise healthy cluster.</summary>
public sealed class DiskTests
{
    private const ulong Seeds = 30;

    /// <summary>
    /// Invariant 2: the flush neither fails nor returns, and all messages are delivered, so no follower would start an election
    /// by itself.
    /// </summary>
    [Fact]
    public void A_leader_whose_disk_hangs_costs_a_few_election_timeouts()
    {
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            var cluster = Healthy(seed);
            var old = cluster.Leader()!;
            var isWritten = false;
            old.HangDisk();
            new Client(cluster).Write(0, () => isWritten = true);
            Within(cluster, elections: 14, $"seed {seed}: another leads and takes writes", () =>
                isWritten && cluster.Leader() != old
            );

            cluster.Heal();
            Within(cluster, elections: 20, $"seed {seed}: whole again", () => ConvergenceCheck.FindObstacle(cluster) is null);
        }
    }

    /// <summary>Returns a cluster of three with an established leader.</summary>
    private static Cluster Healthy(ulong seed)
    {
        var drawn = SimOptions.FromSeed(seed);
        var cluster = new Cluster(
            drawn with
            {
                Machines = 3,
                Members = 3,
                Voters = 3,
                HasWitness = false,
                Network = NetworkOptions.Healthy,
                Faults = FaultOptions.None,
            },
            isTraced: false
        );
        cluster.Start();
        Within(cluster, elections: 20, $"seed {seed}: somebody leads", () =>
            cluster.Leader()?.Process!.Core.HasCommittedInTerm == true
        );
        return cluster;
    }

    private static void Within(Cluster cluster, long elections, string what, Func<bool> condition)
    {
        var deadline = cluster.Scheduler.Now + (elections * cluster.Options.Replica.Raft.ElectionTicks * SimOptions.Tick);
        while (!condition())
        {
            Assert.True(
                cluster.Scheduler.Now < deadline && cluster.Scheduler.RunNext(),
                $"not within {elections} election timeouts: {what}"
            );
        }
    }
}
