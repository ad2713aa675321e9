using System.Globalization;
using Pryvd.Model.Projects;

namespace Pryvd.Specs.Compose;

/// <summary>
/// The ports that a compose project publishes on the node, and the host names routed to them. All other ports are reachable only
/// at the addresses of the containers.
/// </summary>
internal sealed class ProjectPorts
{
    private const int MaxNameLength = 32;
    private const string Loopback = "127.0.0.1";

    private readonly IReadOnlyList<Service> _services;
    private readonly List<NodePortMapping> _published = [];
    private readonly List<(HostRoute Route, string Port)> _routes = [];
    private readonly HashSet<string> _variables = new(StringComparer.Ordinal);

    public ProjectPorts(IReadOnlyList<Service> services)
    {
        _services = services;
        foreach (var service in services)
        {
            var usesHostNetwork = ServicePart.NetworkOf(service, services) == "node";
            var published = service
                .Ports.Where(port => port.Published is not null && !usesHostNetwork)
                .GroupBy(port => (port.Number, port.Published, port.IsEphemeral))
                .Select(same => Narrow(service, [.. same]))
                .ToList();
            published.ForEach(same => Add(service, same, published.Count > 1));
            foreach (var route in service.Routes.All.Where(route => !_routes.Exists(known => known.Route.Host == route.Host)))
            {
                _routes.Add((route, RoutedPort(service, route.Port!.Value, usesHostNetwork)));
            }
        }
    }

    /// <summary>
    /// Adds the ports that routes name, but that their services only expose. The name is that of a service with one port, or
    /// SERVICE-NUMBER.
    /// </summary>
    public void AddExposed(IEnumerable<string> names)
    {
        var matches =
            from name in names
            from service in _services
            let numbers = service.Ports.Where(port => port.IsTcp).Select(port => port.Number).Distinct().ToList()
            from number in numbers
            where (name == service.Name && numbers.Count == 1) || name == $"{service.Name}-{number}"
            select (name, service, number);
        foreach (var (name, service, number) in matches.Where(match => _variables.Add(Variable(match.name))))
        {
            var usesHostNetwork = ServicePart.NetworkOf(service, _services) == "node";
            _published.Add(
                new NodePortMapping(
                    name,
                    service,
                    ServicePort.Inferred(number, service.Key.At),
                    "tcp",
                    IsLocal: false,
                    usesHostNetwork
                )
            );
        }
    }

    /// <summary>
    /// Closes the published ports behind the proxy, which would bypass its HTTPS and logins. A port that is open now stays so
    /// until a person agrees.
    /// </summary>
    /// <param name="routed">The ports of the routes under x-pryvd.</param>
    /// <returns>Whether the project has such a port if there is a proxy.</returns>
    public bool CloseRouted(IEnumerable<string> routed, ComposeEnvironment environment)
    {
        var names = routed.Concat(_routes.Select(route => route.Port)).ToHashSet(StringComparer.Ordinal);
        var exposed = _published.FindAll(open =>
            open is { Protocol: "tcp", IsLocal: false, Port: { Published: not null, Public: null } } && names.Contains(open.Name)
        );
        var deployed = environment.Versions.Take(1).SelectMany(version => version.WithAllParts().Ports).ToList();
        foreach (var open in environment.HasProxy ? exposed : [])
        {
            var before = deployed.FindAll(port => port.Part == open.Service.Name && port.Inside == open.Port.Number);
            var staysOpen = !environment.MayClosePorts && (environment.IsTakenOver || before.Exists(port => port.IsPublic));
            if (!staysOpen)
            {
                _published[_published.IndexOf(open)] = open with { IsClosed = true };
            }

            if (staysOpen || before.Count == 0 || before.Exists(port => port.IsPublic))
            {
                var effect = staysOpen
                    ? "is open to the outside, and bypasses the proxy's HTTPS and logins. A deploy with --close-ports closes it"
                    : "will be closed to the outside, because the proxy serves its route";
                open.Service.Keys.AddNote(
                    open.Port.At,
                    "ports",
                    $"{open.Description} {effect}. 'x-pryvd: {{ public: true }}' in the port's long syntax keeps it open"
                );
            }
        }

        return exposed.Count > 0;
    }

    /// <summary>
    /// Makes the ports private that compose does not publish: those that only a route or a check needs, and all ports of a service
    /// in internal networks.
    /// </summary>
    public void CloseUnpublished(ProjectNetworks networks)
    {
        foreach (var (i, open) in _published.Index().ToList())
        {
            var network = ServicePart.NetworkOf(open.Service, _services);
            var host = _services.FirstOrDefault(other => other.Name == network) ?? open.Service;
            if (!networks.IsIsolated(host) || open.Port.Public is not null)
            {
                continue;
            }

            if (open.Port.Published is null)
            {
                _published[i] = open with { IsClosed = true };
            }
            else if (networks.IsInternal(host) && !open.IsLocal && !open.IsClosed)
            {
                _published[i] = open with { IsClosed = true };
                open.Service.Keys.AddNote(
                    open.Port.At,
                    "ports",
                    $"{open.Description} is closed to the outside, because all networks of the service "
                        + "are internal. 'x-pryvd: { public: true }' in the port's long syntax keeps it open"
                );
            }
        }
    }

    public void Write(ComponentFileWriter component, bool opensFreePorts)
    {
        void WriteRoute((HostRoute Route, string Port) known)
        {
            component.At = _published.First(port => port.Name == known.Port).Service.PositionOf("labels", "environment");
            known.Route.Write(component, known.Port);
        }

        void WritePort(NodePortMapping port)
        {
            component.At = port.Port.At;
            component.Add(port.Name, port.Entries(opensFreePorts));
        }

        if (_routes.Count > 0)
        {
            component.Group("routes", () => _routes.ForEach(WriteRoute));
        }

        if (_published.Count > 0)
        {
            component.At = _published[^1].Port.At;
            component.Group("ports", () => _published.ForEach(WritePort));
        }
    }

    /// <summary>
    /// Filters the compose port mappings for one published port. pryvd binds TCP and UDP to the same addresses: those of the
    /// first protocol listed. A mapping for another protocol with different addresses is dropped, because it could be exposed
    /// more widely than intended.
    /// </summary>
    private static IReadOnlyList<ServicePort> Narrow(Service service, IReadOnlyList<ServicePort> same)
    {
        var byProtocol = same.GroupBy(port => port.Protocol)
            .Select(ports => (Ports: ports.ToList(), Addresses: AddressOf([.. ports])))
            .ToList();
        foreach (var (ports, _) in byProtocol.Where(other => other.Addresses != byProtocol[0].Addresses))
        {
            service.Keys.AddNote(
                ports[0].At,
                "ports",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{ports[0].Published}/{ports[0].Protocol} is left out: it is bound to different addresses than the "
                        + $"{byProtocol[0].Ports[0].Protocol} port, and pryvd binds both protocols of a port to the same "
                        + $"addresses"
                )
            );
        }

        return [.. byProtocol.Where(other => other.Addresses == byProtocol[0].Addresses).SelectMany(other => other.Ports)];
    }

    /// <summary>Returns the comma-separated bind addresses; empty for all addresses of the node.</summary>
    private static string AddressOf(IReadOnlyList<ServicePort> ports) =>
        ports.Any(port => port.Address.Length == 0)
            ? ""
            : string.Join(
                ',',
                ports
                    .Select(port => port.Address == "localhost" ? Loopback : port.Address)
                    .Distinct(StringComparer.Ordinal)
                    .Order(StringComparer.Ordinal)
            );

    private void Add(Service service, IReadOnlyList<ServicePort> same, bool isOneOfSeveral)
    {
        var port = same[0];
        if (
            !port.IsEphemeral
            && _published.Find(open => open.Port.Published == port.Published && !open.Port.IsEphemeral) is { } taken
        )
        {
            service.Keys.AddNote(
                port.At,
                "ports",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"host port {port.Published} is published for both port {port.Number} of '{service.Name}' and port "
                        + $"{taken.Port.Number} of '{taken.Service.Name}'. A host port can have only one target, even with "
                        + $"different addresses or protocols, so this mapping was skipped"
                )
            );
            return;
        }

        _published.Add(
            new NodePortMapping(
                NameFor(service, port, isOneOfSeveral),
                service,
                port,
                ProtocolOf(same),
                same.All(item => item.Address is Loopback or "localhost" or "::1")
            )
            {
                Address = AddressOf(same),
            }
        );
    }

    /// <summary>Returns the name for a service's port that receives requests for a host name.</summary>
    public string NameOf(Service service, int number) =>
        RoutedPort(service, number, ServicePart.NetworkOf(service, _services) == "node");

    /// <summary>
    /// Returns the name of the port that receives a route's requests, and adds the port if it is not published.
    /// </summary>
    private string RoutedPort(Service service, int number, bool usesHostNetwork)
    {
        var target = _published.Find(open => open.Service == service && open.Port.Number == number && open.Protocol != "udp");
        if (target is null)
        {
            var port = ServicePort.Inferred(number, service.Key.At);
            target = new NodePortMapping(
                NameFor(service, port, _published.Exists(open => open.Service == service)),
                service,
                port,
                "tcp",
                IsLocal: false,
                usesHostNetwork
            );
            _published.Add(target);
        }

        return target.Name;
    }

    private static string ProtocolOf(IEnumerable<ServicePort> same) =>
        same.Select(port => port.Protocol).Distinct().ToList() is [var one] ? one : "both";

    /// <summary>Returns a unique port name. If a service has only one port, the port is named after the service.</summary>
    private string NameFor(Service service, ServicePort port, bool isOneOfSeveral)
    {
        var number = port.Number.ToString(CultureInfo.InvariantCulture);
        var word = service.Name.Replace('.', '-');
        var usual = isOneOfSeveral ? $"{word}-{number}" : word;
        if (!char.IsAsciiLetter(word[0]) || word.Length > MaxNameLength - number.Length - 1)
        {
            usual = $"port-{number}";
        }

        var name = port.IsNamed ? port.Name : usual;
        return Enumerable
            .Range(1, _services.Count + _published.Count + 1)
            .Select(i => i == 1 ? name : string.Create(CultureInfo.InvariantCulture, $"{name}-{i}"))
            .First(candidate => _variables.Add(Variable(candidate)));
    }

    /// <summary>
    /// Converts a port name to the name of its environment variable. Variable names must be unique, like port names.
    /// </summary>
    private static string Variable(string name) => name.ToUpperInvariant().Replace('-', '_');

    private sealed record NodePortMapping(
        string Name,
        Service Service,
        ServicePort Port,
        string Protocol,
        bool IsLocal,
        bool UsesHostNetwork = false
    )
    {
        /// <summary>Comma-separated bind addresses; empty for all.</summary>
        public string Address { get; init; } = "";

        public bool IsClosed { get; init; }

        /// <summary>Names a published port by the number to which visitors connect, if it has a fixed one.</summary>
        public string Description =>
            Port.IsEphemeral
                ? $"the node's port for port {Port.Number} of '{Service.Name}'"
                : $"port {Port.Published} of '{Service.Name}'";

        public IEnumerable<(string Key, string Value)> Entries(bool opensFreePorts)
        {
            yield return ("part", Service.Name);
            yield return (UsesHostNetwork ? "node" : "port", Port.Number.ToString(CultureInfo.InvariantCulture));
            if (Port is { Published: { } outside, IsEphemeral: false })
            {
                yield return ("node", outside.ToString(CultureInfo.InvariantCulture));
            }

            if (Protocol != "tcp")
            {
                yield return ("protocol", Protocol);
            }

            if (IsLocal)
            {
                yield return ("local", "true");
            }
            else if (Address.Length > 0)
            {
                yield return ("address", Address);
            }
            else if (Port is { IsEphemeral: true, Public: null } && opensFreePorts && !IsClosed)
            {
                // Compose publishes this port on a random free host port, so the port has no fixed number on the node. Mark it as
                // public, because pryvd's private network would otherwise block such a port.
                yield return ("public", "true");
            }

            if ((IsClosed ? "false" : Port.Public) is { } exposure)
            {
                yield return ("public", exposure);
            }
        }
    }
}
