using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;

namespace Simulation;

/// <summary>M11: a majority is permanently lost during fault injection, and one survivor continues in a new epoch.</summary>
public sealed class RecoveryTests
{
    private const ulong Seeds = 80;

    /// <summary>A register that no earlier client has written.</summary>
    private const int Untouched = 1000;

    [Fact]
    public void M11_from_whatever_chaos_leaves_a_survivor_goes_on_alone_loses_nothing_it_knew_to_be_committed_and_takes_others_in()
    {
        var recovered = 0;
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            try
            {
                recovered += Recover(seed) ? 1 : 0;
            }
            catch (SimulationException broken)
            {
                throw new SimulationException($"seed {seed}: {broken.Message}", broken);
            }
        }

        Assert.True(recovered > (int)Seeds / 2, $"only {recovered} of {Seeds} runs had a survivor with a state");
    }

    /// <summary>Returns false if no machine had applied anything yet.</summary>
    private static bool Recover(ulong seed)
    {
        var options = OptionsOf(seed);
        var old = AfterChaos(options);
        if (old.Machines.Where(m => m.Store.Current.Applied.Index > LogIndex.Zero).MaxBy(m => m.Durable.Last) is not { } survivor)
        {
            return false;
        }

        var known = Committed(survivor, options);
        var cluster = new Cluster(options with { Machines = 3, Network = NetworkOptions.Healthy, Faults = FaultOptions.None }, isTraced: false);
        cluster.BeginFrom(survivor);
        Within(cluster, "it leads alone", () => cluster.Leader() is { } leader && leader.Process!.Core.HasCommittedInTerm);
        var core = cluster.Machines[0].Process!.Core;
        foreach (var (index, term) in known)
        {
            SimulationException.Require(core.TermAt(index) == term, $"{index}/{term} was known to be committed and is {core.TermAt(index)} now");
        }

        foreach (var spare in cluster.Machines.Skip(1))
        {
            cluster.Operator.Join(spare, WantedRole.Auto);
            Within(cluster, $"{spare.Name} is a member", () => !cluster.Operator.IsBusy);
        }

        // Skips the client ids used before the recovery, because the state still remembers their requests.
        for (var used = old.NextName(); cluster.NextName() < used;)
        {
        }

        var isDone = false;
        var client = new Client(cluster);
        client.Write(Untouched, () => client.Read(Untouched, () => isDone = true));
        Within(cluster, "three vote, all have the same state, clients are served", () =>
            isDone && WhyNotWhole.Tell(cluster) is null && cluster.Leader()!.Process!.Core.Configuration.Voters.Count() == 3);
        cluster.History.RequireLinearizable();
        return true;
    }

    /// <summary>Disables log compaction, so that the checks in the new epoch see the entire log.</summary>
    private static SimOptions OptionsOf(ulong seed)
    {
        var drawn = SimOptions.FromSeed(seed);
        return drawn with
        {
            Machines = Math.Max(drawn.Machines, 3),
            Policy = drawn.Policy with { TargetVoters = 3 },
            Replica = drawn.Replica with { CheckpointEntries = int.MaxValue, CheckpointBytes = long.MaxValue },
        };
    }

    private static Cluster AfterChaos(SimOptions options)
    {
        var cluster = new Cluster(options, isTraced: false);
        var chaos = new Chaos(cluster);
        cluster.Begin();
        for (var i = 0; i < options.Clients; i++)
        {
            Work(cluster, new Client(cluster));
        }

        chaos.Start();
        while (cluster.Heart.Now < options.ChaosTicks * SimOptions.Tick / 2 && cluster.Heart.Beat())
        {
        }

        foreach (var machine in cluster.Machines)
        {
            machine.CutPower();
            machine.Disk.Faults.FailingFlush = 0;
        }

        return cluster;
    }

    private static void Work(Cluster cluster, Client client) =>
        client.Write(cluster.Random.Next(cluster.Options.Keys), () => cluster.Heart.After(SimOptions.Tick, () => Work(cluster, client)));

    /// <summary>
    /// Returns the entries that the survivor itself knows are committed. Entries known only to the others may be lost, as the
    /// operator is warned.
    /// </summary>
    private static List<(LogIndex Index, Term Term)> Committed(Machine survivor, SimOptions options)
    {
        using var log = DurableLog.Open(survivor.Disk, options.Log);
        var known = new List<(LogIndex, Term)>();
        for (var index = log.First; index <= LogIndex.Max(log.HardState.Commit, survivor.Store.Current.Applied.Index) && index <= log.Last; index = index.Next())
        {
            known.Add((index, log.TermAt(index)));
        }

        return known;
    }

    private static void Within(Cluster cluster, string what, Func<bool> condition)
    {
        var deadline = cluster.Heart.Now + (cluster.Options.ConvergenceTicks * SimOptions.Tick);
        while (!condition())
        {
            SimulationException.Require(cluster.Heart.Now < deadline && cluster.Heart.Beat(), $"not within {cluster.Options.ConvergenceTicks} ticks: {what}");
        }
    }
}
