using Pryv.Consensus.Core;

namespace Simulation;

/// <summary>
/// Cuts links for a while: into two halves, around one machine, in one direction only, or so that a single machine bridges both
/// halves.
/// </summary>
public sealed class Partitioner(Cluster cluster)
{
    private SeededRandom Random => cluster.Random;

    /// <summary>Isolates the leader and slows its clock, so that it takes long to notice that a new leader was elected.</summary>
    public void Isolate()
    {
        const long slow = 4 * SimOptions.Tick;
        if (cluster.Leader() is not { } leader || leader.TickLength == slow)
        {
            return;
        }

        var tick = leader.TickLength;
        leader.TickLength = slow;
        cluster.Network.Links.Partition([leader.Number], [.. cluster.Machines.Select(m => m.Number)]);
        cluster.Trace.Add("net", $"has {leader.Name} alone");
        cluster.Scheduler.After(4 * cluster.Options.Replica.Raft.ElectionTicks * SimOptions.Tick, () =>
        {
            leader.TickLength = tick;
            Heal();
        });
    }

    public void Partition()
    {
        var machines = Shuffled();
        if (machines.Count < 2)
        {
            return;
        }

        var links = cluster.Network.Links;
        var cut = 1 + Random.Next(machines.Count - 1);
        switch (Random.Next(4))
        {
            case 0:
                links.Partition(machines[..cut], machines[cut..]);
                break;
            case 1:
                links.Partition([cluster.Leader()?.Number ?? machines[0]], machines);
                break;
            case 2:
                CutOneWay(machines, cut);
                break;
            default:
                links.Partition(machines[1..(1 + (machines.Count / 2))], machines[(1 + (machines.Count / 2))..]);
                break;
        }

        cluster.Trace.Add("net", "is partitioned");
        cluster.Scheduler.After(Random.Next((int)(8 * cluster.Options.Replica.Raft.ElectionTicks * SimOptions.Tick)), Heal);
    }

    private void Heal()
    {
        cluster.Network.Links.Heal();
        cluster.Trace.Add("net", "is whole");
    }

    private void CutOneWay(List<int> machines, int cut)
    {
        foreach (var from in machines[..cut])
        {
            foreach (var to in machines[cut..])
            {
                cluster.Network.Links.CutOneWay(from, to);
            }
        }
    }

    private List<int> Shuffled()
    {
        var machines = cluster.Machines.Select(m => m.Number).ToList();
        for (var i = machines.Count - 1; i > 0; i--)
        {
            var other = Random.Next(i + 1);
            (machines[i], machines[other]) = (machines[other], machines[i]);
        }

        return machines;
    }
}
