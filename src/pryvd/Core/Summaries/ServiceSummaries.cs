using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using Component = Pryv.V1.Component;

namespace Pryvd.Summaries;

/// <summary>Decides how each service of a project is doing, over all its containers. A component without parts is one service.</summary>
internal static class ServiceSummaries
{
    /// <summary>A service has the state of its instance unless the component contains the states of its parts.</summary>
    public static IEnumerable<ServiceInfo> ListOf(Component component)
    {
        var spec = SpecOf(component);
        if (spec?.WithAllParts() is not { Parts.Count: > 0 } whole)
        {
            var copies = component.Instances.Select(instance => CopyOf(instance, part: null));
            return [Create(component.Name, [.. copies], UrlsOf(component, spec, service: ""))];
        }

        var instances = component.Instances.ToLookup(ProjectSummaries.MemberOf);
        IEnumerable<Copy> CopiesOf(string service) =>
            Enumerable.Concat(
                from process in spec.PartProcesses
                where process.Part.Name == service
                from instance in instances[component.Name]
                select CopyOf(instance, process.Name),
                instances[MemberNames.Create(component.Name, service)].Select(instance => CopyOf(instance, service))
            );

        return whole.Parts.Select(part =>
            Create($"{component.Name}/{part.Name}", [.. CopiesOf(part.Name)], UrlsOf(component, spec, part.Name))
        );
    }

    /// <summary>Returns null if the spec has keys of a newer version.</summary>
    public static ComponentSpec? SpecOf(Component component)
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

    private static ServiceInfo Create(string name, List<Copy> copies, List<string> urls)
    {
        var ready = copies.Count(copy => copy.IsReady);
        var state = copies.Find(copy => !copy.IsReady) switch
        {
            null => copies.Count > 0 ? copies[0].State : "stopped",
            _ when ready > 0 => "degraded",
            var first => first.State,
        };
        var worst = copies.Select(copy => copy.Level).DefaultIfEmpty(Levels.Idle).MinBy(Levels.RankOf)!;
        var isCovered =
            state == "degraded" && worst == Levels.Bad && !copies.Exists(copy => copy is { IsPrimary: true, IsReady: false });
        var detail = copies.Find(copy => copy.Detail != "" && copy.State is not ("healthy" or "done"))?.Detail ?? "";
        var placed = copies.FindAll(copy => copy.Node != "");
        return new ServiceInfo
        {
            Name = name,
            Summary = Levels.Create(isCovered ? Levels.Warning : worst, state, detail),
            Ready = ready,
            Copies = copies.Count,
            Nodes = { placed.Select(copy => copy.Node).Distinct() },
            PrimaryNodes = { placed.Where(copy => copy.IsPrimary).Select(copy => copy.Node).Distinct() },
            Urls = { urls },
        };
    }

    private static List<string> UrlsOf(Component component, ComponentSpec? spec, string service)
    {
        if (spec is null)
        {
            return [];
        }

        var ports = spec.WithAllParts().Ports.Where(port => port.Part == service).ToList();
        var sites = SiteSummaries
            .RoutesOf(spec)
            .Where(route => ports.Exists(port => port.Name == route.Port))
            .Select(SiteSummaries.UrlOf)
            .ToList();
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
        var own = instance.State is "unknown" or "scheduled"
            ? null
            : instance.PartStates.FirstOrDefault(item => item.Id == $"{instance.Id}/{part}" && item.State != "unknown");
        var level = own switch
        {
            null => ProjectSummaries.SummaryOf(instance).Level,
            { State: "scheduled", Runs: [{ Failure.Length: > 0 }, ..] } => Levels.Bad,
            _ => Levels.ForState(own.State),
        };
        return new Copy(
            instance.Node,
            own?.State ?? instance.State,
            level,
            own?.Detail ?? instance.Detail,
            instance.Role == "primary"
        );
    }

    private sealed record Copy(string Node, string State, string Level, string Detail, bool IsPrimary)
    {
        public bool IsReady => Levels.ForState(State) == Levels.Good;
    }
}
