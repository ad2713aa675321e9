using System.Text.Json.Nodes;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

internal static class ComposePs
{
    public static Verb Create(ComposeNoun noun)
    {
        var named = Services();
        var all = Flag("--all", "Also show the services that are stopped or have exited", "-a");
        var names = Flag("--services", "Print only the names of the services");
        var quiet = Flag("--quiet", "Print only their full names, which other pryvd commands take", "-q");
        var status = Flags.OneOf("--status", "Only the services in this state", "running", "restarting", "exited");
        var format = Flags.OneOf("--format", "json prints one object for each service [default: table]", "table", "json");
        var verb = new Verb("ps", "List the services with their state, nodes and URLs", "pryvd compose ps -a")
        {
            named,
            all,
            names,
            quiet,
            status,
            format,
        };
        return noun.With(verb, async (call, project) =>
        {
            var selected = call.Optional(named) is [_, ..] some ? project.Select(some) : null;
            var current = (await project.Services.FindAsync())?.Component;
            var deployed = current is null ? [] : ServiceStatus.ListOf(current);
            var services = deployed
                .Where(service => selected?.Contains(NameOf(service)) != false)
                .Where(service =>
                    call.Value(status) is { } state ? StateOf(service) == state : call.Value(all) || StateOf(service) != "exited"
                )
                .ToList();
            var json = new JsonObject { ["services"] = JsonText.Array(services, service => service.ToJson()) };
            if (call.Value(names) || call.Value(quiet))
            {
                call.Output.Print(json, [.. services.Select(service => call.Value(names) ? NameOf(service) : service.Name)]);
            }
            else if (call.Value(format) == "json")
            {
                call.Output.Print(
                    json,
                    [.. services.Select(service => JsonText.Line(ToJson(project, service, PortsOf(current!, NameOf(service)))))]
                );
            }
            else
            {
                call.Output.Print(
                    json,
                    ServiceStatus.Table(services),
                    $"no service of {project.Name} matches; 'pryvd compose ps -a' lists all that are deployed."
                );
            }

            return ExitCode.Done;
        });
    }

    private static string NameOf(ServiceStatus service) => service.Name.Split('/')[^1];

    /// <summary>Returns the state as docker names it.</summary>
    private static string StateOf(ServiceStatus service) =>
        service.State switch
        {
            "stopped" or "done" or ComponentFormatter.GaveUp or ComponentFormatter.Scheduled => "exited",
            "healthy" or "unhealthy" or "degraded" or "starting" => "running",
            _ => "restarting",
        };

    private static List<Publisher> PortsOf(Pryv.V1.Component component, string service) =>
        [
            .. (
                from port in SpecJson.Read(component.SpecJson).WithAllParts().Ports
                where port.Part == service
                from instance in component.Instances
                where instance.Ports.ContainsKey(port.Name)
                from protocol in new[] { PortProtocol.Tcp, PortProtocol.Udp }
                where port.Protocol == protocol || port.Protocol == PortProtocol.Both
                from address in port.Address.Length > 0 ? port.Address.Split(',') : [port.IsLocal ? "127.0.0.1" : "0.0.0.0"]
                let published = instance.Ports[port.Name]
                select new Publisher(address, port.Inside ?? published, published, protocol == PortProtocol.Tcp ? "tcp" : "udp")
            ).Distinct(),
        ];

    private static JsonObject ToJson(LocalProject project, ServiceStatus service, List<Publisher> ports) =>
        new()
        {
            ["Name"] = service.Name,
            ["Project"] = project.Model.Name,
            ["Service"] = NameOf(service),
            ["State"] = StateOf(service),
            ["Health"] = StateOf(service) == "running" ? service.State : "",
            ["Ports"] = string.Join(
                ", ",
                ports.Select(port => $"{port.Address}:{port.Published}->{port.Target}/{port.Protocol}")
            ),
            ["Publishers"] = JsonText.Array(ports, port => new JsonObject
            {
                ["URL"] = port.Address,
                ["TargetPort"] = port.Target,
                ["PublishedPort"] = port.Published,
                ["Protocol"] = port.Protocol,
            }),
        };

    private sealed record Publisher(string Address, int Target, int Published, string Protocol);
}
