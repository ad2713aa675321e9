using Google.Protobuf;
using Google.Protobuf.Reflection;
using Pryv.Consensus.Core;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>
/// M13: mixed-version clusters. Whatever is requested while nodes are upgraded, downgraded and killed, no node stops and
/// instances keep running.
/// </summary>
public sealed class UpgradeTests
{
    private const int Seeds = 20;

    [Theory]
    [Trait("Length", "Slow")]
    [InlineData(CommandVersions.Floor)]
    public void No_command_of_the_newer_version_reaches_a_node_that_does_not_know_it(uint from)
    {
        for (var seed = 1ul; seed <= ComponentSeeds.Count(Seeds); seed++)
        {
            var run = new ComponentRun(seed, 3, drift: 0.005, isCalm: true);
            try
            {
                Upgrade(run, from, new SeededRandom(seed));
            }
            catch (Exception failure)
            {
                throw new SimulationException(
                    $"from {from}, seed {seed}: {failure.Message}\n{string.Join('\n', run.LogLines.TakeLast(40))}",
                    failure
                );
            }
        }
    }

    private static void Upgrade(ComponentRun run, uint from, SeededRandom random)
    {
        foreach (var node in run.Nodes)
        {
            Install(run, node, from);
        }

        run.Put(
            new ComponentSpec
            {
                Name = "core",
                Count = 3,
                Command = ["/bin/run"],
            }
        );
        run.Advance(6_000);
        var starts = run.Starts;
        var order = run.Nodes.OrderBy(_ => random.Next(1_000)).ToList();
        var needed = 0u;
        foreach (
            var (node, knows) in (ReadOnlySpan<(SimNode, uint)>)
                [
                    (order[0], CommandVersions.Known),
                    (order[0], from),
                    (order[1], CommandVersions.Known),
                    (order[0], CommandVersions.Known),
                    (order[2], CommandVersions.Known),
                ]
        )
        {
            Install(run, node, knows);
            needed = TryAll(run, random);
        }

        Assert.Equal((needed, starts), (run.State.Newest.Cluster!.ClusterVersion, run.Starts));
    }

    /// <summary>Stops the daemon and starts another version, which reports its command version.</summary>
    private static void Install(ComponentRun run, SimNode node, uint knows)
    {
        node.KillDaemon();
        run.Advance(1_000);
        node.CommandVersion = knows;
        node.Start();
        run.Advance(1_000);
        run.Commit(
            new CommandEnvelope
            {
                ReportNode = new ReportNode
                {
                    NodeId = node.Id.Value,
                    Address = $"10.0.0.{node.Number}:7411",
                    Datacenter = "dc1",
                    Version = "0.1.0",
                    CommandVersion = knows,
                },
            }
        );
    }

    /// <summary>
    /// Sends every command with each of its newer fields and values. Most are refused for their content, but only after the
    /// version check.
    /// </summary>
    /// <returns>The highest version that any of the commands needs for its full effect.</returns>
    private static uint TryAll(ComponentRun run, SeededRandom random)
    {
        var needed = CommandVersions.Floor;
        var isMixed = run.Nodes.Any(node => node.CommandVersion < CommandVersions.Known);
        foreach (
            var command in CommandEnvelope
                .Descriptor.Oneofs.Single()
                .Fields.Where(field => field.Name != "raise_cluster_version")
                .SelectMany(field => Samples(field, depth: 0))
        )
        {
            var envelope = new CommandEnvelope();
            command(envelope);
            needed = Math.Max(needed, CommandVersions.PreferredBy(envelope));
            var reply = run.Commit(envelope).Reply;
            Assert.False(!isMixed && reply.Message.Contains("on all nodes", StringComparison.Ordinal), reply.Message);
            if (random.Next(40) == 0 && run.Leader is { IsUp: true } leader)
            {
                leader.KillDaemon();
                run.Scheduler.After(1_000, leader.Start);
                run.Advance(3_000);
            }
        }

        run.Advance(2_000);
        return needed;
    }

    /// <summary>Returns ways to set a field of a message: empty, and with each possible subfield.</summary>
    private static IEnumerable<Action<IMessage>> Samples(FieldDescriptor field, int depth)
    {
        if (field.FieldType == FieldType.Message && !field.IsMap)
        {
            var fillers =
                depth > 3
                    ? []
                    : field.MessageType.Fields.InFieldNumberOrder().SelectMany(subfield => Samples(subfield, depth + 1)).ToList();
            return fillers.Prepend(_ => { }).Select(fill => (Action<IMessage>)(message => Put(field, message, fill)));
        }

        if (field is { FieldType: FieldType.Bool, IsRepeated: false })
        {
            return [message => field.Accessor.SetValue(message, true)];
        }

        var values = field.GetOptions()?.GetExtension(CommandExtensions.Words)?.SelectMany(some => some.List.Split(' ')).ToList()
            ?? [];
        return values.Select(word => (Action<IMessage>)(message => field.Accessor.SetValue(message, word)));
    }

    private static void Put(FieldDescriptor field, IMessage message, Action<IMessage> fill)
    {
        var value = (IMessage)Activator.CreateInstance(field.MessageType.ClrType)!;
        fill(value);
        if (field.IsRepeated)
        {
            ((System.Collections.IList)field.Accessor.GetValue(message)).Add(value);
        }
        else
        {
            field.Accessor.SetValue(message, value);
        }
    }
}
