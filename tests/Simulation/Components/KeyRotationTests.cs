using System.Globalization;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Model.Networking;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>G7: keys are rotated while daemons crash, links are cut and secrets are written.</summary>
public sealed class KeyRotationTests
{
    private const int Rotations = 3;
    private const int PollMs = 250;
    private const int FaultyMs = 90_000;
    private const int HealedMs = 60_000;

    [Fact]
    [Trait("Length", "Slow")]
    public void Rotating_keys_never_splits_the_cluster_or_loses_a_secret()
    {
        var only = Setting("SIM_COMPONENT_SEED");
        for (var seed = only ?? 1; seed <= (only ?? ComponentSeeds.Count(100)); seed++)
        {
            var run = new ComponentRun(seed, seed % 2 == 0 ? 3 : 5, drift: 0.005, isCalm: true) { StepMs = 10 };
            try
            {
                Simulate(run);
            }
            catch (SimulationException failure)
            {
                throw new SimulationException(
                    $"{failure.Message}\nSIM_COMPONENT_SEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(40))}",
                    failure
                );
            }
        }
    }

    private static ulong? Setting(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? ulong.Parse(text, CultureInfo.InvariantCulture) : null;

    private static void Simulate(ComponentRun run)
    {
        var nodes = new List<SimKeys>();
        nodes.AddRange(run.Nodes.Select(node => new SimKeys(run, node, nodes)));
        run.RaiseVersion();
        var network = new SetNetwork
        {
            Enabled = true,
            Range = "10.74.0.0/16",
            Port = PrivateNetwork.DefaultPort,
            Mtu = PrivateNetwork.DefaultMtu,
        };
        run.Commit(new CommandEnvelope { SetNetwork = network });
        run.Advance(2_000);
        nodes.ForEach(node => node.ReportNetworkKey());
        run.Advance(1_000);
        for (var rotation = 0; rotation < Rotations; rotation++)
        {
            var before = run.State.Newest;
            Rotate(run, nodes);
            RequireReplaced(run, nodes, before);
        }
    }

    private static void Rotate(ComponentRun run, List<SimKeys> nodes)
    {
        run.Commit(
            new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(RotateKeysJob.Create(ByteString.Empty), [])) }
        );
        for (var elapsed = 0; RotateKeysJob.FindOpen(run.State.Newest) is { } job; elapsed += PollMs)
        {
            SimulationException.Require(elapsed < FaultyMs + HealedMs, $"the rotation is stuck at {job.Step}: {job.Message}");
            run.IsCalm = elapsed >= FaultyMs;
            if (!run.IsCalm && run.Next(10) == 0)
            {
                InjectFault(run);
            }

            if (run.Next(3) == 0)
            {
                nodes.Find(node => node.Node.LeaderLoop.ThinksItLeads)?.WriteSecret($"secret{run.Next(3)}");
            }

            nodes.ForEach(node => node.Poll());
            run.Advance(PollMs);
            RequireWhole(run, nodes);
        }
    }

    private static void InjectFault(ComponentRun run)
    {
        var victim = run.Next(2) == 0 ? run.Leader! : run.Nodes[run.Next(run.Nodes.Count)];
        if (run.Next(2) == 0 && victim.IsUp)
        {
            victim.KillDaemon();
            run.Scheduler.After(run.Delay(6_000), victim.Start);
            return;
        }

        foreach (var other in run.Nodes.Where(_ => run.Next(4) > 0))
        {
            run.Cut(victim, other);
            run.Cut(other, victim);
        }

        run.Scheduler.After(run.Delay(6_000), run.HealLinks);
    }

    /// <summary>Checks the disks of all nodes, including those that are down, because any of them may become the leader.</summary>
    private static void RequireWhole(ComponentRun run, List<SimKeys> nodes)
    {
        var secrets = run.State.VarVersions.Concat(run.State.Newest.Vars.All()).Where(item => item.IsSecret).ToList();
        foreach (var keys in nodes)
        {
            var (name, ids) = ($"n{keys.Node.Number}", keys.Stored.Select(SimKeys.IdOf).ToList());
            SimulationException.Require(
                nodes.TrueForAll(peer => peer.Accepts(keys.Issuer)),
                $"split: {name} is refused by a peer"
            );
            SimulationException.Require(
                keys.Stored.Contains(run.State.Newest.Cluster!.AuthorityCertificate),
                $"{name} lacks the current keys"
            );
            SimulationException.Require(
                secrets.TrueForAll(secret => ids.Exists(id => SealedValue.HasKey(secret.Sealed, id))),
                $"{name} cannot decrypt a secret"
            );
        }
    }

    private static void RequireReplaced(ComponentRun run, List<SimKeys> nodes, ClusterState before)
    {
        var old = before.Cluster!.AuthorityCertificate;
        SimulationException.Require(!nodes.Exists(node => node.Accepts(old)), "a node still accepts the old CA");
        SimulationException.Require(
            !run.State.VarVersions.Any(item => SealedValue.HasKey(item.Sealed, SimKeys.IdOf(old))),
            "the old key still opens a secret"
        );
        SimulationException.Require(
            before.Nodes.Active.All(node => node.NetworkKey != run.State.Newest.Nodes.Find(node.Id)!.NetworkKey),
            "a node still has its old WireGuard key"
        );
    }
}
