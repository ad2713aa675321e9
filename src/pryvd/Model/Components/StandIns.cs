using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Derives the assignments of stand-ins. A stand-in is a temporary process of the new version. It starts beside the old process,
/// listens on spare ports, and serves the routes while the old process is replaced. The regular process therefore keeps its name,
/// its address and its port numbers, including fixed ones.
/// </summary>
public static class StandIns
{
    /// <summary>
    /// The name suffix of the temporary processes (stand-ins) that serve requests during start-first updates. If the instance has
    /// only one service, the suffix alone is the name of the temporary process.
    /// </summary>
    public const string Name = "stand-in";

    /// <summary>
    /// Time allowed for the proxies on all nodes to reload after the cluster has recorded a new target for a route.
    /// </summary>
    public const int ProxyReloadMs = 3_000;

    /// <summary>
    /// Maximum time to wait for a process to finish its open requests. A limit is needed because some requests, such as
    /// WebSockets, never end.
    /// </summary>
    public const int MaxFinishMs = 30_000;

    // The suffix that turns a port name into the name of the spare port used during a start-first update. Regular port names
    // cannot contain a slash, so the names never collide.
    private const string SpareSuffix = "/spare";

    // Caches the derived assignments, so that callers can detect changes by reference equality.
    private static readonly ConditionalWeakTable<Assignment, IReadOnlyList<Assignment>> _cache = [];

    /// <summary>
    /// Returns the assignments of the temporary processes for a start-first update, one for each process that uses this update
    /// order.
    /// </summary>
    public static IReadOnlyList<Assignment> For(Assignment assignment) =>
        OwnersIn(assignment.Spec).Any() ? _cache.GetValue(assignment, Create) : [];

    /// <summary>
    /// Returns the names of the component's services (parts) that use the start-first update order. For a component without
    /// parts, the name is empty.
    /// </summary>
    public static IEnumerable<string> OwnersIn(ComponentSpec spec) =>
        spec.ProcessSpecs.Where(process => process.StartsFirst).Select(process => spec.Parts.Count > 0 ? process.Name : "");

    /// <summary>
    /// Returns the maximum time that a start-first update waits before it starts the permanent process of the new version. This
    /// is the time needed to observe the temporary process's health, reload the proxies and finish open requests.
    /// </summary>
    public static int MaxHandoverMs(ComponentSpec spec) =>
        OwnersIn(spec).Any() ? spec.EffectiveUpdatePolicy.HealthyForMs + ProxyReloadMs + MaxFinishMs : 0;

    public static string NameOf(string part) => part.Length == 0 ? Name : $"{part}.{Name}";

    /// <summary>
    /// Maps the name of a temporary process in a start-first update to the name of the service (part) that it stands in for. Any
    /// other name is returned unchanged.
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
    /// Returns all ports that need a number on the node: the spec's ports, plus the spare ports used during start-first updates.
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

    /// <summary>Returns the assigned port numbers without the spare ports used during start-first updates.</summary>
    public static IReadOnlyDictionary<string, int> RegularPorts(IEnumerable<KeyValuePair<string, int>> all) =>
        Sorted(all.Where(port => !IsSpare(port.Key)));

    /// <summary>Returns only the assigned numbers of the spare ports used during start-first updates.</summary>
    public static IReadOnlyDictionary<string, int> SparePorts(IEnumerable<KeyValuePair<string, int>> all) =>
        all.Any(port => IsSpare(port.Key)) ? Sorted(all.Where(port => IsSpare(port.Key))) : Assignment.NoPorts;

    public static int? SparePortOf(Assignment assignment, string port) =>
        assignment.SparePorts.TryGetValue(port + SpareSuffix, out var number) ? number : null;

    /// <summary>Whether the process has writable persistent storage.</summary>
    public static bool WritesData(ComponentSpec process)
    {
        var readOnly = process.Container.GetValueOrDefault(ContainerSettings.ReadOnlyData, []);
        var hasFolder =
            process.Folders.Count > 0
                ? process.Folders.Keys.Any(path => !readOnly.Contains(path))
                : process.Image?.Data is not (null or [] or [ImageSpec.DefaultData]);
        return hasFolder
            || process.Files.Any(file => file.IsWritten)
            || process.Container.ContainsKey(ContainerSettings.Shares)
            || process
                .Container.GetValueOrDefault(ContainerSettings.Machine, [])
                .Any(mount => !mount.EndsWith(":ro", StringComparison.Ordinal));
    }

    private static bool IsSpare(string port) => port.EndsWith(SpareSuffix, StringComparison.Ordinal);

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
        var ports = owner.Spec.Ports.Select(port => port.Part == owner.Instance.Part ? port with { Fixed = null } : port);
        var numbers = owner.Ports.Select(port => KeyValuePair.Create(port.Key, SparePortOf(owner, port.Key) ?? port.Value));
        return owner with
        {
            Instance = IdOf(owner.Instance),
            Owner = owner.Instance,
            Verify = 0,
            Ports = Sorted(numbers),
            Spec = owner.Spec with { Ports = [.. ports], Hooks = new Dictionary<string, HookSpec>() },
        };
    }
}
