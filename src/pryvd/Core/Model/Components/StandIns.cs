using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Plans the processes (stand-ins) that run the new version beside the old one during an update. The stand-in of a container
/// stays when the old container has exited. Any other stand-in serves on spare ports while the regular process restarts.
/// </summary>
public static class StandIns
{
    /// <summary>
    /// Name suffix of a temporary process that serves requests during an update. If the instance has only one service, this is
    /// the whole name.
    /// </summary>
    public const string Name = "stand-in";

    /// <summary>
    /// Minimum time allowed for the proxies on all nodes to reload after the cluster has recorded a new target for a route.
    /// </summary>
    public const int ProxyReloadMs = 3_000;

    /// <summary>The default of <see cref="UpdatePolicy.DrainMs"/>.</summary>
    public const int MaxFinishMs = 30_000;

    // Appended to a port name to name the extra port that an update needs when it starts the new process before stopping the old
    // one. Normal port names cannot contain a slash, so the names never collide.
    private const string SpareSuffix = "/spare";

    // Caches the results, so that callers can detect a change by comparing references.
    private static readonly ConditionalWeakTable<Assignment, IReadOnlyList<Assignment>> _cache = [];

    /// <summary>
    /// Returns the assignments of the temporary processes for a start-first update, one for each process that uses this update
    /// order.
    /// </summary>
    public static IReadOnlyList<Assignment> For(Assignment assignment) =>
        OwnersIn(assignment.Spec).Any() ? _cache.GetValue(assignment, Create) : [];

    /// <summary>
    /// Returns the names of the services whose new version starts before the old one stops. A component with a single program
    /// uses the empty name.
    /// </summary>
    public static IEnumerable<string> OwnersIn(ComponentSpec spec) =>
        spec.ProcessSpecs.Where(process => process.StartsFirst).Select(process => spec.Parts.Count > 0 ? process.Name : "");

    /// <summary>
    /// Returns the longest time from a stand-in's first passed check until all nodes send their requests to it.
    /// </summary>
    public static int MaxHandoverMs(ComponentSpec spec) =>
        OwnersIn(spec).Any() ? spec.EffectiveUpdatePolicy.HealthyForMs + RouteUpdates.TimeoutMs + RouteUpdates.SettleMs : 0;

    public static string NameOf(string part) => part.Length == 0 ? Name : $"{part}.{Name}";

    /// <summary>
    /// Given the name of a temporary process that serves requests during an update, returns the name of the service it replaces.
    /// Other names are returned unchanged.
    /// </summary>
    public static string OwnerOf(string name)
    {
        if (name == Name)
        {
            return "";
        }

        return name.EndsWith($".{Name}", StringComparison.Ordinal) ? name[..^(Name.Length + 1)] : name;
    }

    public static InstanceId IdOf(InstanceId owner) => owner with { Part = NameOf(owner.Part) };

    /// <summary>
    /// Returns all ports that need a port number on the node. This includes the extra ports that are used while the old and new
    /// version run side by side during an update.
    /// </summary>
    public static IReadOnlyList<PortSpec> WithSparePorts(ComponentSpec spec)
    {
        if (spec.Ports.Count == 0 || !OwnersIn(spec).Any())
        {
            return spec.Ports;
        }

        var spare = spec
            .Ports.Where(port => OwnersIn(spec).Contains(port.Part))
            .Select(port => port with { Name = port.Name + SpareSuffix, Fixed = null });
        return [.. spec.Ports, .. spare];
    }

    /// <summary>Returns the assigned port numbers, without the spare ports for running two versions side by side.</summary>
    public static IReadOnlyDictionary<string, int> RegularPorts(IEnumerable<KeyValuePair<string, int>> all) =>
        Sorted(all.Where(port => !IsSpare(port.Key)));

    /// <summary>Returns only the assigned numbers of the spare ports, which stand-ins and copies use.</summary>
    public static IReadOnlyDictionary<string, int> SparePorts(IEnumerable<KeyValuePair<string, int>> all) =>
        all.Any(port => IsSpare(port.Key)) ? Sorted(all.Where(port => IsSpare(port.Key))) : Assignment.NoPorts;

    public static int? SparePortOf(Assignment assignment, string port) =>
        assignment.SparePorts.TryGetValue(port + SpareSuffix, out var number) ? number : null;

    /// <summary>Whether the process has writable persistent storage.</summary>
    public static bool WritesData(ProcessSpec process)
    {
        var readOnly = process.Container.GetValueOrDefault(ContainerSettings.ReadOnlyData, []);
        var hasFolder =
            process.Folders.Count > 0
                ? process.Folders.Keys.Any(path => !readOnly.Contains(path))
                : process.Image?.Data is not (null or [] or [ImageSpec.DefaultData]);
        return hasFolder
            || process.Files.Any(file => file.IsWritten)
            || process.Container.ContainsKey(ContainerSettings.Shares)
            || HostMount.AllIn(process.Container).Any(mount => mount.Options != HostMount.ReadOnly);
    }

    private static bool IsSpare(string port) => port.Contains('/', StringComparison.Ordinal);

    private static SortedDictionary<string, int> Sorted(IEnumerable<KeyValuePair<string, int>> ports) =>
        new(ports.ToDictionary(), StringComparer.Ordinal);

    private static IReadOnlyList<Assignment> Create(Assignment assignment) =>
        [
            .. PartAssignments
                .For(assignment)
                .Where(owner => OwnersIn(assignment.Spec).Contains(owner.Instance.Part))
                .Select(CreateFor),
        ];

    private static Assignment CreateFor(Assignment owner)
    {
        var moved = OnSparePorts(owner);
        return moved with
        {
            Instance = IdOf(owner.Instance),
            Owner = owner.Instance,
            Verify = 0,
            Spec = moved.Spec with { Hooks = new Dictionary<string, HookSpec>() },
        };
    }

    internal static Assignment OnSparePorts(Assignment owner)
    {
        var ports = owner.Spec.Ports.Select(port => port.Part == owner.Instance.Part ? port with { Fixed = null } : port);
        var numbers = owner.Ports.Select(port => KeyValuePair.Create(port.Key, SparePortOf(owner, port.Key) ?? port.Value));
        return owner with { Ports = Sorted(numbers), Spec = owner.Spec with { Ports = [.. ports] } };
    }
}
