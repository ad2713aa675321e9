using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Summaries;
using Component = Pryv.V1.Component;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats one service of a project.</summary>
internal sealed class ServiceStatus(ServiceInfo service)
{
    public string Name => service.Name;

    public string State => service.Summary.State;

    public string Healthy => $"{service.Ready}/{service.Copies}";

    public string Nodes =>
        string.Join(
            ",",
            service
                .Nodes.Order(StringComparer.Ordinal)
                .Select(node => service.PrimaryNodes.Contains(node) ? $"{node} (primary)" : node)
        );

    public string Detail => service.Summary.Text;

    public IReadOnlyList<string> Urls => service.Urls;

    /// <summary>Lists and watches send no services, so these follow from the instances.</summary>
    public static IReadOnlyList<ServiceStatus> ListOf(Component component)
    {
        var services = component.Services.Count > 0 ? component.Services : ServiceSummaries.ListOf(component);
        return [.. services.Select(item => new ServiceStatus(item))];
    }

    public static TextTable Table(IEnumerable<ServiceStatus> services)
    {
        var rows = services.ToList();
        var hasDetails = rows.Exists(row => row.Detail != "");
        string[] Cells(string[] all) => hasDetails ? all : all[..^1];
        var table = new TextTable(Cells(["SERVICE", "STATE", "READY", "NODES", "URL", "DETAIL"]));
        rows.ForEach(row =>
            table.Row(Cells([row.Name, row.State, row.Healthy, row.Nodes, string.Join(' ', row.Urls), row.Detail]))
        );
        return table;
    }

    public static IEnumerable<RouteSpec> SitesOf(Component component) =>
        ServiceSummaries.SpecOf(component) is { } spec ? SiteSummaries.RoutesOf(spec) : [];

    public JsonObject ToJson() =>
        new()
        {
            ["name"] = Name,
            ["state"] = State,
            ["ready"] = service.Ready,
            ["copies"] = service.Copies,
            ["nodes"] = JsonText.Array(service.Nodes, node => (JsonNode)node),
            ["urls"] = JsonText.Array(Urls, url => (JsonNode)url),
            ["detail"] = JsonText.OrNull(Detail),
            ["level"] = service.Summary.Level,
        };
}
