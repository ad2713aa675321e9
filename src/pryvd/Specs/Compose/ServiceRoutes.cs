using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>
/// The reverse proxy settings of a service, read from Traefik labels or nginx-proxy variables. No route is created for a service
/// with restricted access, because pryvd routes are open to all clients.
/// </summary>
/// <param name="Hosts">The host names routed to the service, optionally with a path, as in <c>example.com/api</c>.</param>
/// <param name="Port">The port that receives the requests; null if not specified.</param>
internal sealed partial record ServiceRoutes(IReadOnlyList<string> Hosts, int? Port)
{
    private const int DefaultPort = 80;

    public static ServiceRoutes Read(ComposeSection service, IReadOnlyList<ServiceVariable> environment, ProjectInfo project)
    {
        if (project.HasOwnProxy)
        {
            return new ServiceRoutes([], null);
        }

        var labels = service.Labels();
        var variables = environment.ToDictionary(variable => variable.Name, variable => variable.Value, StringComparer.Ordinal);
        var hosts = TraefikRoutes.Read(service, labels, project).Concat(FromVariables(service, environment, variables));
        var port = labels.Select(label => PortLabel().Match(label)).FirstOrDefault(match => match.Success)?.Groups[1].Value
            ?? variables.GetValueOrDefault("VIRTUAL_PORT");
        int? defaultPort = variables.ContainsKey("VIRTUAL_HOST") ? DefaultPort : null;
        return new ServiceRoutes(
            [.. hosts.Distinct()],
            int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number is > 0 and <= 65_535
                ? number
                : defaultPort
        );
    }

    /// <summary>Writes the routes.</summary>
    /// <param name="ports">The service's ports.</param>
    public void Write(IReadOnlyList<ServicePort> ports, ComponentFileWriter component)
    {
        if (Hosts.Count > 0 && (ports.FirstOrDefault(port => port.Number == Port) ?? ports.FirstOrDefault()) is { } target)
        {
            component.Group("routes", () => Hosts.ToList().ForEach(name => component.Add(name, target.Name)));
        }
    }

    private static IEnumerable<string> FromVariables(
        ComposeSection service,
        IReadOnlyList<ServiceVariable> environment,
        Dictionary<string, string> variables
    )
    {
        var names = (variables.GetValueOrDefault("VIRTUAL_HOST") ?? "").Split(
            ',',
            StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
        );
        if (names.Length == 0)
        {
            return [];
        }

        var path = (variables.GetValueOrDefault("VIRTUAL_PATH") ?? "").TrimEnd('/');
        var reason = "";
        if (!Path().IsMatch(path) || variables.GetValueOrDefault("VIRTUAL_DEST") is { Length: > 0 })
        {
            reason = $"only requests for {Model.Clip.To(path, 64)}";
        }
        else if (variables.GetValueOrDefault("NETWORK_ACCESS") == "internal")
        {
            reason = "only requests from internal networks";
        }
        else if (!names.All(name => Host().IsMatch(name)))
        {
            reason = "requests for a host name pattern";
        }

        if (reason.Length > 0)
        {
            service.AddNote(environment.First(variable => variable.Name == "VIRTUAL_HOST"), NoRouteAdvice(reason));
            return [];
        }

        return names.Select(name => name.ToLowerInvariant() + path);
    }

    /// <summary>Returns the note for a service that gets no route.</summary>
    /// <param name="reason">The traffic that the service received in compose.</param>
    public static string NoRouteAdvice(string reason) =>
        $"the service received {reason} in compose, but a route would admit all clients, so no route was created. Enforce the restriction in the proxy or the program, or add 'routes' if open access is intended";

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9.-]*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Host();

    [GeneratedRegex(@"^(?:/[A-Za-z0-9._~-]+)*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Path();

    [GeneratedRegex(@"\.loadbalancer\.server\.port=(\d+)\z", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex PortLabel();
}
