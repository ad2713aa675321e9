using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>The relationships between the services of a compose file.</summary>
internal sealed class ServiceGraph
{
    private const string Completed = "service_completed_successfully";

    private readonly IReadOnlyList<Service> _services;
    private readonly Dictionary<string, Service> _byHost = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<Service, IReadOnlyList<ServicePort>> _ports;
    private readonly Dictionary<Service, IReadOnlyList<Service>> _referenced = [];

    public ServiceGraph(IReadOnlyList<Service> services)
    {
        _services = services;
        foreach (
            var (host, service) in services
                .Select(service => (service.Name, service))
                .Concat(services.SelectMany(service => service.HostNames.Select(host => (host, service))))
        )
        {
            _byHost.TryAdd(host, service);
        }

        var used = services
            .SelectMany(service =>
                Settings(service)
                    .SelectMany(setting =>
                        HostReferences
                            .Find(setting.Name, setting.Value)
                            .Select(found => (found.Host, Port: found.Port ?? CompanionPort(service, setting.Name)))
                    )
            )
            .Distinct()
            .Where(found => found.Port is not null)
            .ToLookup(found => _byHost.GetValueOrDefault(found.Host), found => found.Port!.Value);
        _ports = services.ToDictionary(
            service => service,
            service =>
                (IReadOnlyList<ServicePort>)
                    [
                        .. service
                            .Ports.Where(port => port.IsTcp)
                            .Concat(used[service].Select(port => ServicePort.Inferred(port, service.Key.At)))
                            .DistinctBy(port => port.Number),
                    ]
        );
    }

    /// <summary>
    /// Replaces the host names of compose services in a setting with variables that hold their addresses. The host names do not
    /// resolve in pryvd.
    /// </summary>
    /// <param name="service">The service whose setting is being converted. It can always reach its own address.</param>
    /// <param name="setting">Name of the variable or option.</param>
    /// <param name="needed">Called with the name of each other service that is referenced.</param>
    public string ReplaceHosts(Service service, string setting, string value, Action<string> needed) =>
        HostReferences.Replace(setting, value, (host, _) =>
        {
            if (_byHost.GetValueOrDefault(host) is not { } named)
            {
                return null;
            }

            if (named == service)
            {
                return ComposeInterpolator.Variable(InstanceVariables.Address);
            }

            needed(named.Name);
            return ComposeInterpolator.Variable(ClusterVariables.Prefix + AddressOf(named.Name));
        });

    /// <summary>
    /// Replaces service host names in a command argument. An argument such as --db-host=db is treated as a named setting.
    /// </summary>
    public string ReplaceHosts(Service service, string argument, Action<string> needed)
    {
        var (name, value) = ArgumentOf(argument);
        return argument[..^value.Length] + ReplaceHosts(service, name, value, needed);
    }

    /// <summary>Returns the name of the cluster variable that holds a service's address.</summary>
    public static string AddressOf(string service) => $"{service}.address";

    /// <summary>Returns the ports that a service declares and those that other services use to reach it.</summary>
    public IReadOnlyList<ServicePort> PortsOf(Service service) => _ports[service];

    /// <summary>
    /// Returns the first service that listens on the port and is listed before the given service, or null if there is none.
    /// </summary>
    public string? EarlierServiceOnPort(int port, Service service) =>
        _services
            .TakeWhile(other => other != service)
            .FirstOrDefault(other => PortsOf(other).Any(known => known.Number == port))
            ?.Name;

    /// <summary>Returns another service that mounts the same folder, or null.</summary>
    public string? OtherServiceWithVolume(ServiceVolume volume, Service service) =>
        volume.Source.Length == 0
            ? null
            : _services
                .FirstOrDefault(other =>
                    other != service && other.Volumes.Any(known => known.Source == volume.Source && !known.IsConfiguration)
                )
                ?.Name;

    /// <summary>Whether another service waits for this service to complete.</summary>
    public bool IsAwaited(Service service) => _services.Any(other => other.DependsOn.Contains((service.Name, Completed)));

    /// <summary>Whether the service appears to be a long-running server rather than a one-off task.</summary>
    public bool IsServer(Service service) =>
        !IsAwaited(service)
        && (
            PortsOf(service).Count > 0
            || ServiceRoutes.IsBehindProxy(service)
            || service.Keys.Peek("healthcheck") is not null
            || _services.Any(other => other != service && ReferencedBy(other).Contains(service))
        );

    /// <summary>Whether other services connect to this service while it runs.</summary>
    public bool IsReached(Service service) =>
        _services.Any(other =>
            other != service
            && (
                other.DependsOn.Any(needed => needed.Service == service.Name && needed.Condition != Completed)
                || ReferencedBy(other).Contains(service)
            )
        );

    /// <summary>Returns the services, each after its dependencies.</summary>
    public IReadOnlyList<Service> InDependencyOrder()
    {
        var ordered = new List<Service>();
        var visited = new HashSet<Service>();
        _services.ToList().ForEach(Add);
        return ordered;

        void Add(Service service)
        {
            if (visited.Add(service))
            {
                _services.Where(other => service.DependsOn.Any(needed => needed.Service == other.Name)).ToList().ForEach(Add);
                ordered.Add(service);
            }
        }
    }

    /// <summary>
    /// Returns the services that this service may use without naming them in its settings, for example through hard-coded host
    /// names. One-off tasks are excluded.
    /// </summary>
    public IReadOnlyList<string> ImplicitlyUsedBy(Service service) =>
        [
            .. service
                .DependsOn.Where(needed => needed.Condition != Completed)
                .Select(needed => needed.Service)
                .Except(ReferencedBy(service).Select(named => named.Name), StringComparer.Ordinal)
                .Union(
                    Settings(service)
                        .SelectMany(setting => HostReferences.ExpandRanges(setting.Value))
                        .Select(host => _byHost.GetValueOrDefault(host)?.Name)
                        .OfType<string>(),
                    StringComparer.Ordinal
                ),
        ];

    private IReadOnlyList<Service> ReferencedBy(Service service) =>
        _referenced.TryGetValue(service, out var known) ? known : _referenced[service] = [.. FindReferenced(service).Distinct()];

    private IEnumerable<Service> FindReferenced(Service service) =>
        Settings(service)
            .SelectMany(setting => HostReferences.Find(setting.Name, setting.Value))
            .Select(found => _byHost.GetValueOrDefault(found.Host))
            .OfType<Service>();

    /// <summary>Returns the port from the variable that accompanies a host variable, such as DB_PORT for DB_HOST.</summary>
    private static int? CompanionPort(Service service, string setting) =>
        setting.IndexOf("HOST", StringComparison.Ordinal) is >= 0 and var at
        && int.TryParse(
            service.Environment.FirstOrDefault(variable => variable.Name == $"{setting[..at]}PORT")?.Value,
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out var port
        )
        && port is > 0 and <= 65_535
            ? port
            : null;

    private static IEnumerable<(string Name, string Value)> Settings(Service service) =>
        service.Environment.Select(variable => (variable.Name, variable.Value)).Concat(service.Arguments.Select(ArgumentOf));

    /// <summary>Splits an argument such as --db-host=db into name and value. Other arguments get an empty name.</summary>
    private static (string Name, string Value) ArgumentOf(string argument) =>
        argument.StartsWith('-') && argument.IndexOf('=', StringComparison.Ordinal) is > 0 and var sign
            ? (argument[..sign], argument[(sign + 1)..])
            : ("", argument);
}
