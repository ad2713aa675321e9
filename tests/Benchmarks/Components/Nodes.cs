using System.Text.Json;
using Benchmarks.Products;
using Pryv.V1;

namespace Benchmarks.Components;

/// <summary>A cluster of real daemons on this machine. Disposing it kills the daemons and everything they run.</summary>
internal sealed class Nodes : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    private readonly string _program;
    private readonly string _folder;
    private readonly bool _withDashboard;

    private Nodes(string program, string folder, int count, bool withDashboard)
    {
        (_program, _folder, _withDashboard) = (program, folder, withDashboard);
        All = [.. Enumerable.Range(1, count).Select(CreateNode)];
    }

    public IReadOnlyList<NodeProcess> All { get; }

    /// <summary>Forms the cluster as an operator would: run, init, then a token and a join for each other node.</summary>
    public static async Task<Nodes> FormAsync(
        string program,
        string directory,
        int count,
        CancellationToken stop,
        bool withDashboard = false
    )
    {
        // Keep the path short: a Unix socket path is limited to 107 bytes.
        var folder = Path.Combine(directory, $"n{Environment.ProcessId}-{Random.Shared.Next(1_000)}");
        Directory.CreateDirectory(folder);
        var nodes = new Nodes(program, folder, count, withDashboard);
        try
        {
            await nodes.All[0].StartAsync(stop);
            await nodes.CliAsync(nodes.All[0], ["init", "--cluster", "bench", "-o", "json"], stop);
            foreach (var node in nodes.All.Skip(1))
            {
                await nodes.JoinAsync(node, stop);
            }

            await nodes.ReadyAsync(stop);
            return nodes;
        }
        catch
        {
            await nodes.DisposeAsync();
            throw;
        }
    }

    public Task<string> CliAsync(NodeProcess node, string[] line, CancellationToken stop) =>
        Tool.RunAsync(_program, [.. line, "--socket", node.Socket], stop);

    /// <summary>Waits until the first node sees all nodes as ready.</summary>
    public Task ReadyAsync(CancellationToken stop) =>
        Until.HoldsAsync(
            $"{All.Count} nodes are ready",
            async () =>
            {
                try
                {
                    var reply = await new Pryv.V1.Nodes.NodesClient(All[0].Channel).ListNodesAsync(
                        new ListNodesRequest { Mode = new ReadMode() },
                        deadline: DateTime.UtcNow.AddSeconds(2)
                    );
                    return reply.Nodes.Count(node => node.State == "ready") >= All.Count;
                }
                catch (Grpc.Core.RpcException)
                {
                    return false;
                }
            },
            Timeout,
            stop
        );

    /// <summary>Name of the leader as a node sees it.</summary>
    public static async Task<string> LeaderAsync(NodeProcess node) =>
        (
            await new Pryv.V1.Cluster.ClusterClient(node.Channel).GetStatusAsync(
                new StatusRequest(),
                deadline: DateTime.UtcNow.AddSeconds(2)
            )
        ).Leader;

    public async ValueTask DisposeAsync()
    {
        foreach (var node in All)
        {
            await node.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private NodeProcess CreateNode(int number)
    {
        var (name, address) = ($"n{number}", $"127.0.{1 + (number / 200)}.{1 + (number % 200)}");
        return new NodeProcess(
            _program,
            _folder,
            name,
            $"{address}:{FreePort.Find(address)}",
            _withDashboard ? $"{address}:{FreePort.Find(address)}" : ""
        );
    }

    private async Task JoinAsync(NodeProcess node, CancellationToken stop)
    {
        await node.StartAsync(stop);
        using var created = JsonDocument.Parse(await CliAsync(All[0], ["token", "create", "-o", "json"], stop));
        var file = Path.Combine(_folder, $"{node.Name}.token");
        await File.WriteAllTextAsync(file, created.RootElement.GetProperty("token").GetString(), stop);
        await CliAsync(node, ["join", All[0].Address, "--token-file", file], stop);
    }
}
