using Pryv.V1;
using Pryvd.Hosting;
using Spectre.Console;

namespace Pryvd.Dev;

/// <summary>Shows the state of the cluster: as a live table on a terminal, otherwise as one line per change.</summary>
internal sealed class DevScreen(DevCluster cluster, TextWriter output)
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(250);

    public Task RunAsync(bool isTerminal, CancellationToken stop) => isTerminal ? LiveAsync(stop) : LinesAsync(stop);

    private Task LiveAsync(CancellationToken stop) =>
        AnsiConsole
            .Live(new Table())
            .StartAsync(async live =>
            {
                while (!stop.IsCancellationRequested)
                {
                    live.UpdateTarget(PageOf(await ReadAsync(), await InstancesAsync()));
                    await DelayAsync(stop);
                }
            });

    private async Task LinesAsync(CancellationToken stop)
    {
        var last = "";
        while (!stop.IsCancellationRequested)
        {
            var statuses = await ReadAsync();
            var line = string.Join(
                "  ",
                statuses
                    .Select(s =>
                        s.Status is { } status
                            ? $"{s.Node.Name}: {status.Role}, term {status.Term}, leader {(status.Leader.Length > 0 ? status.Leader : "none")}"
                            : $"{s.Node.Name}: {DownText(s.Node)}"
                    )
                    .Concat(
                        (await InstancesAsync()).Select(i => $"{i.Id}: {i.State}{(i.Node.Length > 0 ? " on " + i.Node : "")}")
                    )
            );
            if (line != last)
            {
                await output.WriteLineAsync(last = line);
            }

            await DelayAsync(stop);
        }
    }

    private async Task<(DevNode Node, StatusReply? Status)[]> ReadAsync() =>
        await Task.WhenAll(cluster.Nodes.Select(async n => (n, await n.StatusAsync())));

    /// <summary>Asks the nodes in turn for the cluster's instances, and returns the first list that is not empty.</summary>
    private async Task<IReadOnlyList<Instance>> InstancesAsync()
    {
        foreach (var node in cluster.Nodes)
        {
            if (await node.InstancesAsync() is { Count: > 0 } found)
            {
                return found;
            }
        }

        return [];
    }

    private static Rows PageOf(IEnumerable<(DevNode Node, StatusReply? Status)> statuses, IReadOnlyList<Instance> instances) =>
        instances.Count == 0 ? new Rows(NodesOf(statuses)) : new Rows(NodesOf(statuses), InstancesOf(instances));

    private static Table InstancesOf(IEnumerable<Instance> instances)
    {
        var table = new Table().Border(TableBorder.Rounded).AddColumns("instance", "state", "node", "address", "what");
        foreach (var instance in instances)
        {
            var colour = instance.State == "healthy" ? "green" : "yellow";
            var address = string.Join(' ', instance.Ports.Values.Select(port => new HostAndPort(instance.Address, port)));
            table.AddRow(
                Markup.Escape(instance.Id),
                $"[{colour}]{instance.State}[/]",
                Markup.Escape(instance.Node),
                Markup.Escape(address),
                Markup.Escape(instance.Detail)
            );
        }

        return table;
    }

    private static Table NodesOf(IEnumerable<(DevNode Node, StatusReply? Status)> statuses)
    {
        var table = new Table()
            .Border(TableBorder.Rounded)
            .AddColumns("node", "address", "role", "leader", "term", "commit", "applied");
        foreach (var (node, status) in statuses)
        {
            table.AddRow(
                status is null
                    ? [node.Name, node.Address, $"[red]{DownText(node)}[/]", "", "", "", ""]
                    :
                    [
                        node.Name,
                        node.Address,
                        status.Role,
                        status.Leader == node.Name ? "[green]leads[/]" : Markup.Escape(status.Leader),
                        $"{status.Term}",
                        $"{status.CommitIndex}",
                        $"{status.AppliedIndex}",
                    ]
            );
        }

        return table.Caption("A daemon that exits is restarted after 10 s; Ctrl-C stops the cluster and keeps its data");
    }

    private static string DownText(DevNode node) => node.IsSwitchedOff ? "off" : "down";

    private static async Task DelayAsync(CancellationToken stop)
    {
        try
        {
            await Task.Delay(RefreshInterval, TimeProvider.System, stop);
        }
        catch (OperationCanceledException)
        {
            // Ctrl-C was pressed; the caller's loop checks for cancellation and exits.
        }
    }
}
