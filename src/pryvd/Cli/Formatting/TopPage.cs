using Pryv.V1;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Formatting;

/// <summary>Shows the whole cluster on one screen: overall health, alerts, then nodes and components.</summary>
internal sealed class TopPage(Terminal terminal)
{
    private const int MaxAlerts = 12;

    /// <param name="jobs">All jobs, including finished ones.</param>
    public void Print(
        StatusReply status,
        IReadOnlyList<Node> nodes,
        IReadOnlyList<Component> components,
        IReadOnlyList<Job> jobs,
        CurrentMetrics metrics
    )
    {
        var instances = components
            .SelectMany(component => component.Instances)
            .Where(instance => instance.State != "stopped")
            .ToList();
        var leadership = status.Quorum ? $"{status.Leader} leads" : "NO LEADER";
        Line(
            $"{status.Cluster}  {leadership}  nodes: {nodes.Count}  instances: {instances.Count(ComponentFormatter.IsHealthy)} of {instances.Count} healthy"
        );
        if (!status.Quorum)
        {
            var age = status.Info is { AgeMs: >= 0 } info
                ? $"{DurationText.Format(TimeSpan.FromMilliseconds(info.AgeMs))} ago"
                : "last";
            Line(
                "Nothing can be changed. Running projects continue, except those with automatic failover, which stop "
                    + $"when their leases expire. This view shows the state of {status.Node} from {age}."
            );
        }

        Alerts(status, nodes, components, instances, jobs);
        Section(
            "NODES",
            new TextTable("NAME", "STATE", "DATACENTER", "HEALTHY", "CPU", "MEMORY", "DISK", "NETWORK", "OTHER PROGRAMS"),
            nodes,
            (table, node) =>
            {
                var here = instances.Where(instance => instance.Node == node.Name).ToList();
                table.Row([
                    node.Name,
                    Lines.State(node),
                    node.Datacenter,
                    $"{here.Count(ComponentFormatter.IsHealthy)}/{here.Count}",
                    .. metrics.ForNode(node.Name),
                    metrics.ForOtherPrograms(node.Name, here),
                ]);
            }
        );
        Section(
            "COMPONENTS",
            new TextTable("NAME", "STATE", "HEALTHY", "VERSION", "CORES", "MEMORY", "DATA", "DISK TRAFFIC", "STANDBY WAIT"),
            components,
            (table, component) =>
                table.Row([
                    component.Name,
                    ComponentFormatter.StateWithUpdate(component),
                    ComponentFormatter.Healthy(component),
                    $"{component.Version}",
                    .. metrics.ForInstances(component.Instances),
                    .. metrics.ForDisks(component.Instances),
                    metrics.ForStandbyWaits(component.Instances),
                ])
        );
    }

    private void Alerts(
        StatusReply status,
        IReadOnlyList<Node> nodes,
        IReadOnlyList<Component> components,
        List<Instance> instances,
        IReadOnlyList<Job> jobs
    )
    {
        List<string[]> rows =
        [
            // Skip alerts about outages, because the rows for nodes and components already show them.
            .. status
                .Needs.Where(alert => AlertText.IsCritical(alert) && !alert.Outage)
                .Select(alert => new[] { AlertText.Name(alert), alert.Code, alert.Text }),
            .. nodes.Where(node => node.State is "dead" or "unreachable").Select(node => new[] { node.Name, node.State, "" }),
            .. jobs.Where(job => job.State is "halted" or "waiting")
                .Select(job => new[] { $"job {job.Id}", job.State, job.Message }),
            .. components
                .Where(component => component.Update is { State: "halted" or "waiting" or "paused" })
                .Select(component => new[] { component.Name, component.Update.State, component.Update.Detail }),
            .. instances
                .Where(instance => !ComponentFormatter.IsHealthy(instance))
                .OrderByDescending(ComponentFormatter.NeedsOperator)
                .Select(instance => new[] { instance.Id, instance.State, instance.Detail }),
        ];
        Section(
            rows.Count > MaxAlerts ? $"ALERTS, {MaxAlerts} of {rows.Count}" : "ALERTS",
            new TextTable("NAME", "STATE", "REASON"),
            [.. rows.Take(MaxAlerts)],
            (table, row) => table.Row(row)
        );
    }

    private void Section<T>(string title, TextTable table, IReadOnlyList<T> items, Action<TextTable, T> add)
    {
        if (items.Count > 0)
        {
            Line("");
            Line(title);
            items.ToList().ForEach(item => add(table, item));
            table.Print(terminal);
        }
    }

    private void Line(string text) => terminal.Out.WriteLine(Visible.Sanitize(text));
}
