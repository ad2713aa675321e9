using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// The reverse proxy settings of a service, read from Traefik labels or nginx-proxy variables. No route is created for a service
/// with a restriction that a route cannot apply.
/// </summary>
internal sealed partial record ServiceRoutes(IReadOnlyList<HostRoute> All)
{
    private const int DefaultPort = 80;

    /// <summary>The ports that the labels name, including those of host names that get no route.</summary>
    public IReadOnlyList<int> Ports { get; private init; } = [];

    /// <param name="ports">The ports that the service publishes or exposes.</param>
    public static ServiceRoutes Read(
        string name,
        ComposeSection service,
        IReadOnlyList<ServiceVariable> environment,
        IReadOnlyList<ServicePort> ports,
        ProjectInfo project
    )
    {
        if (project.HasOwnProxy)
        {
            return new ServiceRoutes([]);
        }

        // If the labels specify no port, Traefik uses the lowest port that the container exposes.
        var lowest = ports.Where(port => port.IsTcp).Min(port => (int?)port.Number);
        var routes = TraefikRoutes
            .Read(service, service.Labels(), project)
            .Select(route => route with { Port = route.Port ?? lowest })
            .ToList();
        var labelled = routes.Select(route => route.Port).OfType<int>().ToList();
        var hasOnePort = ports.Where(port => port.IsTcp).Select(port => port.Number).Union(labelled).Count() == 1;
        foreach (var route in routes.Where(route => route.Restriction.Length > 0))
        {
            var port = hasOnePort ? name : $"{name}-{route.Port?.ToString(CultureInfo.InvariantCulture) ?? "PORT"}";
            service.NoteUnrouted("labels", route.Host, NoRouteAdvice(route.Restriction, $"{route.Host}: {port}"));
        }

        routes.RemoveAll(route => route.Restriction.Length > 0);
        foreach (var route in routes.Where(route => route.Port is null))
        {
            service.NoteUnrouted(
                "labels",
                route.Host,
                "no route was created, because the port is not known. Traefik reads it from the image, "
                    + "but pryvd needs it under 'expose'"
            );
        }

        var variables = environment.ToDictionary(variable => variable.Name, variable => variable.Value, StringComparer.Ordinal);
        var virtualPort = ParsePort(variables.GetValueOrDefault("VIRTUAL_PORT")) ?? DefaultPort;
        var isHttps = variables.GetValueOrDefault("VIRTUAL_PROTO") == "https";
        routes.AddRange(FromVariables(service, environment, variables).Select(host => new HostRoute(host, virtualPort, isHttps)));
        return new ServiceRoutes([.. routes.Where(route => route.Port is not null).DistinctBy(route => route.Host)])
        {
            Ports = [.. labelled.Union(routes.Select(route => route.Port).OfType<int>())],
        };
    }

    /// <summary>Whether the service asks a proxy for requests, even if it gets no route.</summary>
    public static bool IsBehindProxy(Service service) =>
        service.Keys.Labels().Any(ProxyLabel().IsMatch) || service.Environment.Any(variable => variable.Name == "VIRTUAL_HOST");

    /// <summary>Returns null if the text is not a port number.</summary>
    public static int? ParsePort(string? text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number is > 0 and <= 65_535
            ? number
            : null;

    /// <param name="ports">The service's ports.</param>
    public void Write(IReadOnlyList<ServicePort> ports, ComponentFileWriter component)
    {
        if (All.Count > 0)
        {
            component.Group("routes", () =>
                All.ToList().ForEach(route => route.Write(component, NameOf(route.Port!.Value, ports)))
            );
        }
    }

    public static string NameOf(int number, IReadOnlyList<ServicePort> ports) => ports.First(port => port.Number == number).Name;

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
            var variable = environment.First(known => known.Name == "VIRTUAL_HOST");
            Array.ForEach(names, name =>
                service.NoteUnrouted(variable, Model.Clip.To(name + path, 256), NoRouteAdvice(reason, "HOST: SERVICE"))
            );
            return [];
        }

        return names.Select(name => name.ToLowerInvariant() + path);
    }

    /// <summary>Returns the message that tells the user why no route was created for a service.</summary>
    /// <param name="reason">Describes which traffic the service accepted under compose.</param>
    /// <param name="route">The entry under 'routes' that opens the host name.</param>
    private static string NoRouteAdvice(string reason, string route) =>
        $"no route was created, because the service received {reason} in compose, and a route would admit all clients. "
        + $"To open it to everybody, add 'x-pryvd: {{ routes: {{ {route} }} }}' at the top of the file. "
        + "The keys login, allow and forward_auth protect such a route";

    // Matches the labels of Traefik's routers and services, and the site labels of caddy-docker-proxy.
    [GeneratedRegex(
        @"^traefik\.((http|tcp|udp)\.(routers|services)\.|([^.=]+\.)?frontend\.|enable=(true|t|1)\z)|^caddy(_[0-9]+)?[.=]",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex ProxyLabel();

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9.-]*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Host();

    [GeneratedRegex(@"^(?:/[A-Za-z0-9._~-]+)*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Path();
}

/// <summary>A route from a host name to a service port.</summary>
/// <param name="Host">The host name, optionally with a path, as in <c>example.com/api</c>.</param>
/// <param name="Port">The port in the container. Null until the container's default port has been filled in.</param>
internal sealed record HostRoute(string Host, int? Port, bool IsHttps = false)
{
    public bool IsSticky { get; init; }

    public RouteRules Rules { get; init; } = RouteRules.None;

    public string HostName => Host.Split('/')[0];

    /// <summary>Describes which requests the service received under compose. Empty if it received all.</summary>
    public string Restriction { get; init; } = "";

    /// <summary>The host name to which visitors are redirected, or empty.</summary>
    public string Redirect { get; init; } = "";

    /// <param name="port">The name of the port.</param>
    public void Write(ComponentFileWriter component, string port)
    {
        var route = PlacementCodecs.WriteRoute(
            new RouteSpec(Host, port)
            {
                IsSticky = IsSticky && Redirect.Length == 0,
                Redirect = Redirect,
                Rules = Rules,
            }
        );
        component.Add(Host, route is YamlMap keys ? keys with { IsFlow = true } : route);
    }
}
