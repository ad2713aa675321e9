using System.Diagnostics;
using Benchmarks.Planning;
using Benchmarks.Products;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Network;

namespace Benchmarks.Networking;

/// <summary>
/// Measures the private network of a cluster with 1,000 nodes and 10,000 instances: what one instance's change costs a node, and
/// a connection through that table and the tunnel beside a direct one. The part in the kernel is measured by network.py.
/// </summary>
internal static class NetworkBench
{
    private const int Nodes = 1_000;
    private const int Rounds = 21;

    public static async Task RunAsync(TextWriter output, CancellationToken stop)
    {
        var state = WithNetwork(PlannerBench.Full(Nodes));
        var server = state.Running.Assignments.All.First();
        var client = state.Nodes.Active.First(node => node.Id != server.Node).Id;
        var failing = state.Running.Statuses[server.Instance] with { State = InstanceState.Unhealthy };
        var changed = state with
        {
            Running = state.Running with { Statuses = state.Running.Statuses.SetItem(server.Instance, failing) },
        };
        var (before, after) = (Plan(state, client), Plan(changed, client));

        var cpuBefore = Environment.CpuUsage.TotalTime;
        var times = Enumerable.Range(0, Rounds).Select(_ => TimeChange(before, changed, client)).Order().ToList();
        var cpu = (Environment.CpuUsage.TotalTime - cpuBefore) / Rounds;
        int Elements(string script) => script.Split('\n').Count(line => line.EndsWith(','));
        output.WriteLine(
            $"{Nodes} nodes, {state.Running.Assignments.Count} instances, {Elements(Ruleset.Full(before))} elements"
        );
        output.WriteLine(
            $"one change in the daemon: {times[Rounds / 2].TotalMilliseconds:F1} ms, {cpu.TotalMilliseconds:F1} ms of CPU, "
                + $"{Elements(Ruleset.Difference(before, after))} elements deleted or added"
        );

        var folder = Directory.CreateTempSubdirectory("pryvd-bench-").FullName;
        try
        {
            await File.WriteAllTextAsync(Path.Combine(folder, "client.nft"), Ruleset.Full(before), stop);
            await File.WriteAllTextAsync(Path.Combine(folder, "server.nft"), Ruleset.Full(Plan(state, server.Node)), stop);
            await File.WriteAllTextAsync(Path.Combine(folder, "change.nft"), Ruleset.Difference(before, after), stop);
            await File.WriteAllTextAsync(Path.Combine(folder, "undo.nft"), Ruleset.Difference(after, before), stop);
            string[] keys = [AddressKeys.Node(client), AddressKeys.Node(server.Node), AddressKeys.Instance(server.Instance)];
            string[] arguments =
            [
                .. "--net --mount --pid --fork --kill-child --mount-proc python3".Split(' '),
                Path.Combine(AppContext.BaseDirectory, "Networking", "network.py"),
                folder,
                .. keys.Select(key => $"{state.AddressOf(key)}"),
                $"{server.Ports["http"]}",
            ];
            output.Write(await Tool.RunAsync("unshare", arguments, stop));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static TimeSpan TimeChange(NetworkPlan before, ClusterState changed, NodeId node)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var after = Plan(changed, node);
        _ = (Ruleset.Difference(before, after), after.Revokes(before));
        return Stopwatch.GetElapsedTime(startedAt);
    }

    private static NetworkPlan Plan(ClusterState state, NodeId node) =>
        NetworkPlanner.Plan(state, new LocalNetwork(node, Ipv4.Parse("192.0.2.2")))!;

    private static ClusterState WithNetwork(ClusterState state)
    {
        var keys = state
            .Nodes.Active.SelectMany(AddressKeys.For)
            .Concat(state.Running.Components.Values.SelectMany(AddressKeys.For))
            .Concat(state.Running.Assignments.All.SelectMany(AddressKeys.For));
        var components = state.Running.Components.Select(item =>
            KeyValuePair.Create(
                item.Key,
                item.Value with
                {
                    Spec = item.Value.Spec with { Ports = [new PortSpec("http", null) { Internal = 80 }] },
                }
            )
        );
        return state with
        {
            Cluster = new ClusterInfo
            {
                Id = "",
                Name = "",
                Epoch = default,
                ClusterVersion = 5,
                AuthorityCertificate = Google.Protobuf.ByteString.Empty,
                WrappedKeys = Google.Protobuf.ByteString.Empty,
                RecoveryPublicKey = Google.Protobuf.ByteString.Empty,
                Network = new PrivateNetwork(
                    Ipv4.Parse("10.74.0.0")!.Value,
                    PrivateNetwork.DefaultPort,
                    PrivateNetwork.DefaultMtu
                ),
            },
            Nodes = state.Nodes.Active.Aggregate(state.Nodes, (table, node) => table.Put(node with { NetworkKey = node.Name })),
            Running = state.Running with { Components = state.Running.Components.SetItems(components) },
            Addresses = keys.Aggregate(AddressTable.Empty, (table, key) => table.Put(key, table.FindFree(key)!.Value)),
        };
    }
}
