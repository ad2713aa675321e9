using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using Component = Pryv.V1.Component;

namespace Pryvd.Cli.Formatting;

/// <summary>One service of a project, over all its containers. A component without parts is a single service.</summary>
/// <param name="Name">Such as <c>shop/web</c>.</param>
/// <param name="Urls">Its routes or else its public ports, and the ports that all nodes forward.</param>
internal sealed record ServiceStatus(string Name, IReadOnlyList<ServiceStatus.Copy> Copies, IReadOnlyList<string> Urls)
{
    /// <summary>The state that all copies have, or "degraded" if only some are healthy.</summary>
    public string State =>
        Copies.FirstOrDefault(copy => !copy.IsHealthy) switch
        {
            null => Copies.Count > 0 ? Copies[0].State : "stopped",
            _ when Copies.Any(copy => copy.IsHealthy) => "degraded",
            var first => first.State,
        };

    public string Healthy => $"{Copies.Count(copy => copy.IsHealthy)}/{Copies.Count}";

    public string Nodes =>
        string.Join(
            ",",
            Copies
                .Where(copy => copy.Node != "")
                .GroupBy(copy => copy.Node)
                .OrderBy(here => here.Key, StringComparer.Ordinal)
                .Select(here => here.Any(copy => copy.IsPrimary) ? $"{here.Key} (primary)" : here.Key)
        );

    public string Detail =>
        Copies.FirstOrDefault(copy => copy.Detail != "" && copy.State is not ("healthy" or "done"))?.Detail ?? "";

    /// <summary>A service has the state of its instance unless the component contains the states of its parts.</summary>
    public static IReadOnlyList<ServiceStatus> ListOf(Component component)
    {
        if (SpecOf(component) is not { Parts.Count: > 0 } spec)
        {
            var copies = component.Instances.Select(instance => CopyOf(instance, part: null));
            return [new ServiceStatus(component.Name, [.. copies], UrlsOf(component, service: ""))];
        }

        var instances = component.Instances.ToLookup(instance => instance.Id.Split('/')[0]);
        IEnumerable<Copy> CopiesOf(string service) =>
            Enumerable.Concat(
                from process in spec.PartProcesses
                where process.Part.Name == service
                from instance in instances[component.Name]
                select CopyOf(instance, process.Name),
                instances[MemberNames.Create(component.Name, service)].Select(instance => CopyOf(instance, service))
            );

        return
        [
            .. spec.WithAllParts()
                .Parts.Select(part => new ServiceStatus(
                    $"{component.Name}/{part.Name}",
                    [.. CopiesOf(part.Name)],
                    UrlsOf(component, part.Name)
                )),
        ];
    }

    public static TextTable Table(IEnumerable<ServiceStatus> services)
    {
        var rows = services.ToList();
        var hasDetails = rows.Exists(service => service.Detail != "");
        string[] Cells(string[] all) => hasDetails ? all : all[..^1];
        var table = new TextTable(Cells(["SERVICE", "STATE", "READY", "NODES", "URL", "DETAIL"]));
        rows.ForEach(row =>
            table.Row(Cells([row.Name, row.State, row.Healthy, row.Nodes, string.Join(' ', row.Urls), row.Detail]))
        );
        return table;
    }

    /// <summary>Returns the routes that visitors can open.</summary>
    public static IEnumerable<RouteSpec> SitesOf(Component component) =>
        SpecOf(component)?.WithAllParts().Routes.Where(route => route is { IsPrivate: false, Redirect: "" }) ?? [];

    public static string UrlOf(RouteSpec route) => $"https://{route.Host}{route.Path}";

    public JsonObject ToJson() =>
        new()
        {
            ["name"] = Name,
            ["state"] = State,
            ["ready"] = Copies.Count(copy => copy.IsHealthy),
            ["copies"] = Copies.Count,
            ["nodes"] = JsonText.Array(Copies.Select(copy => copy.Node).Where(node => node != "").Distinct(), node =>
                (JsonNode)node
            ),
            ["urls"] = JsonText.Array(Urls, url => (JsonNode)url),
            ["detail"] = JsonText.OrNull(Detail),
        };

    /// <summary>Returns null if the spec has keys of a newer version.</summary>
    private static ComponentSpec? SpecOf(Component component)
    {
        try
        {
            return SpecJson.Read(component.SpecJson);
        }
        catch (RowDamageException)
        {
            return null;
        }
    }

    private static List<string> UrlsOf(Component component, string service)
    {
        var ports = SpecOf(component)?.WithAllParts().Ports.Where(port => port.Part == service).ToList() ?? [];
        var sites = SitesOf(component).Where(route => ports.Exists(port => port.Name == route.Port)).Select(UrlOf).ToList();
        var published =
            from port in ports
            where port is { IsPublic: true, Exposure: not PortExposure.AllNodes }
            from instance in component.Instances
            where
                instance.Role != "follower"
                && instance.Ports.TryGetValue(port.Name, out var number)
                && number == (port.Fixed ?? number)
            select $"{instance.Node}:{instance.Ports[port.Name]}";
        var everywhere = ports.Where(port => port.Exposure == PortExposure.AllNodes).Select(port => $"*:{port.Fixed}");
        return [.. sites.Count > 0 ? sites : published.Distinct(), .. everywhere];
    }

    private static Copy CopyOf(Instance instance, string? part)
    {
        var own = instance.State is ComponentFormatter.Unknown or ComponentFormatter.Scheduled
            ? null
            : instance.PartStates.FirstOrDefault(item =>
                item.Id == $"{instance.Id}/{part}" && item.State != ComponentFormatter.Unknown
            );
        return new Copy(instance.Node, own?.State ?? instance.State, own?.Detail ?? instance.Detail, instance.Role == "primary");
    }

    internal sealed record Copy(string Node, string State, string Detail, bool IsPrimary)
    {
        public bool IsHealthy => State is "healthy" or "done" or ComponentFormatter.Scheduled;
    }
}
