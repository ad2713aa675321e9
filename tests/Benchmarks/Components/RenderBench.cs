using System.Diagnostics;
using Benchmarks.Planning;
using Google.Protobuf;
using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Benchmarks.Components;

/// <summary>
/// Measures the time to render the files of 10,000 instances again after one variable changes (R6), as if one node ran them all.
/// In a real cluster each node, including the leader, renders only the files of its own instances.
/// </summary>
internal static class RenderBench
{
    private const int Nodes = 1_000;
    private const int Rounds = 5;
    private static readonly FileSpec File = new(
        "peers",
        "{{ var.value }}\n{% for peer in instances[instance.component] %}{{ peer.address }}:{{ peer.ports.http }} {% endfor %}",
        FileSpec.DefaultMode,
        null,
        FileChange.Nothing,
        "",
        []
    );

    public static async Task RunAsync(TextWriter output, CancellationToken stop)
    {
        var state = PlannerBench.Full(Nodes);
        var assignments = state
            .Running.Assignments.All.Select(item => item with { Spec = item.Spec with { Files = [File] } })
            .ToList();
        var secrets = new SecretCache((_, _) => throw new InvalidOperationException("there is no secret"));
        var times = new List<double>();
        TemplateData? cluster = null;
        for (var round = 0; round <= Rounds; round++)
        {
            var started = Stopwatch.GetTimestamp();
            cluster = new TemplateData(state with { Vars = state.Vars.Put(Value(round)) }, Self(state), cluster);
            foreach (var assignment in assignments)
            {
                await new ConfigurationLoader(assignment, cluster, secrets).RenderAsync(File, stop);
            }

            // The first round includes JIT compilation and is not counted.
            times.AddRange(round == 0 ? [] : [Stopwatch.GetElapsedTime(started).TotalSeconds]);
        }

        output.WriteLine(
            $"Rendering the files of {assignments.Count} instances on one node after one variable changed, without writing them: {Spread.Format(times)}"
        );
    }

    private static AgentSelf Self(ClusterState state)
    {
        var node = state.Nodes.Active.First();
        return new AgentSelf(
            node.Id,
            "run",
            node.Name,
            node.Datacenter,
            node.Host,
            "/run/pryvd/pryvd.sock",
            new AgentPaths("/var/lib/pryvd")
        );
    }

    private static ExtraVar Value(int number) =>
        new()
        {
            Name = new VarName(VarScope.Cluster, "value"),
            Value = Utf8Text.From($"{number}"),
            Sealed = ByteString.Empty,
            Deleted = false,
            Version = number + 1,
            OldestVersion = 1,
            Index = new LogIndex(number + 1),
            TimeMs = 0,
            Actor = new Actor("", -1, 0),
        };
}
