using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Derives the assignments of stand-ins. A stand-in is a temporary process of the new version. It starts beside the old process,
/// listens on spare ports, and serves the routes while the old process is replaced. The regular process therefore keeps its name,
/// its address and its port numbers, including fixed ones.
/// </summary>
public static class StandIns
{
    /// <summary>The part name of the stand-in of an instance without parts, and the suffix of all other stand-ins.</summary>
    public const string Name = "stand-in";

    /// <summary>Time for proxies on all nodes to reload after the cluster has recorded that a route leads elsewhere.</summary>
    public const int ProxyReloadMs = 3_000;

    /// <summary>Maximum time for a process to finish its requests. A WebSocket, for example, never ends by itself.</summary>
    public const int MaxFinishMs = 30_000;

    // A port name cannot contain a slash, so the name of a spare port never collides with one.
    private const string SpareSuffix = "/spare";

    // Cached like the assignments of parts, so that a comparison by reference sees no change.
    private static readonly ConditionalWeakTable<Assignment, IReadOnlyList<Assignment>> _cache = [];

    /// <summary>Returns one assignment for each process that is replaced start-first.</summary>
    public static IReadOnlyList<Assignment> For(Assignment assignment) =>
        OwnersIn(assignment.Spec).Any() ? _cache.GetValue(assignment, Create) : [];

    /// <summary>Returns the names of the parts that have a stand-in. The name is empty for a component without parts.</summary>
    public static IEnumerable<string> OwnersIn(ComponentSpec spec) =>
        spec.ProcessSpecs.Where(process => process.StartsFirst).Select(process => spec.Parts.Count > 0 ? process.Name : "");

    /// <summary>The time that an update spends on purpose before the regular process of the new version starts.</summary>
    public static int MaxHandoverMs(ComponentSpec spec) =>
        OwnersIn(spec).Any() ? spec.EffectiveUpdatePolicy.HealthyForMs + ProxyReloadMs + MaxFinishMs : 0;

    public static string NameOf(string part) => part.Length == 0 ? Name : $"{part}.{Name}";

    /// <summary>Returns the part that a stand-in stands in for. Any other name is returned unchanged.</summary>
    public static string OwnerOf(string name)
    {
        if (name == Name)
        {
            return "";
        }

        return name.EndsWith($".{Name}", StringComparison.Ordinal) ? name[..^(Name.Length + 1)] : name;
    }

    public static InstanceId IdOf(InstanceId owner) => owner with { Part = NameOf(owner.Part) };

    /// <summary>Returns all ports that need a number on the node: the ports of the spec, and the spare ports.</summary>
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

    /// <summary>Returns the regular ports among the numbers that a decision assigns.</summary>
    public static IReadOnlyDictionary<string, int> RegularPorts(IEnumerable<KeyValuePair<string, int>> all) =>
        Sorted(all.Where(port => !IsSpare(port.Key)));

    /// <summary>Returns the spare ports among the numbers that a decision assigns.</summary>
    public static IReadOnlyDictionary<string, int> SparePorts(IEnumerable<KeyValuePair<string, int>> all) =>
        all.Any(port => IsSpare(port.Key)) ? Sorted(all.Where(port => IsSpare(port.Key))) : Assignment.NoPorts;

    public static int? SparePortOf(Assignment assignment, string port) =>
        assignment.SparePorts.TryGetValue(port + SpareSuffix, out var number) ? number : null;

    /// <summary>Whether the spec gives a process a place where it can write data that outlives the process.</summary>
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
