using System.Globalization;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats the current resource use of nodes and instances. Unknown values are shown as empty cells.</summary>
internal sealed class CurrentMetrics(GetFiguresReply reply)
{
    private const double Kilo = 1_000;
    private static readonly string[] _units = ["B", "KB", "MB", "GB", "TB", "PB"];

    private readonly Dictionary<string, SubjectFigures> _bySubject = reply.Figures.ToDictionary(
        metrics => metrics.Subject,
        StringComparer.Ordinal
    );

    /// <summary>Whether a later read has newer sizes of data folders.</summary>
    public bool IsMeasuring => reply.IsMeasuring;

    /// <summary>Returns empty metrics if the daemon is too old to provide them or does not respond.</summary>
    public static async Task<CurrentMetrics> Read(Call call, bool withSpace = false)
    {
        var request = new GetFiguresRequest { WithSpace = withSpace };
        try
        {
            return new CurrentMetrics(await call.Once(options => call.Daemon.Metrics.GetFiguresAsync(request, options)));
        }
        catch (RpcException) when (!call.Stop.IsCancellationRequested)
        {
            return new CurrentMetrics(new GetFiguresReply());
        }
    }

    /// <summary>Returns a node's CPU, memory and disk use in percent, and its network throughput.</summary>
    public string[] ForNode(string name) =>
        _bySubject.GetValueOrDefault($"node/{name}") is not { } node
            ? ["", "", "", ""]
            :
            [
                Percent(node.Cpu, node.CpuMost),
                Percent(node.Memory, node.MemoryMost),
                Percent(node.Disk, node.DiskMost),
                node.Network is [>= 0 and var bytes, ..] ? $"{Size(bytes)}/s" : "",
            ];

    /// <summary>Returns the total cores and memory that the instances use.</summary>
    public string[] ForInstances(IEnumerable<Instance> instances)
    {
        var known = FiguresOf(instances);
        return [Sum(known.SelectMany(one => one.Cpu), Cores), Sum(known.SelectMany(one => one.Memory), Size)];
    }

    /// <summary>Returns the total space of the instances' data folders, and the bytes that they read and write.</summary>
    public string[] ForDisks(IEnumerable<Instance> instances)
    {
        var known = FiguresOf(instances);
        return
        [
            Sum(known.Where(one => one.HasSpaceBytes).Select(one => (float)one.SpaceBytes), Size),
            Sum(known.SelectMany(one => one.Disk), bytes => $"{Size(bytes)}/s"),
        ];
    }

    /// <summary>Returns how long the calls and packets of the instances wait for their standbys.</summary>
    public string ForStandbyWaits(IEnumerable<Instance> instances)
    {
        var known = FiguresOf(instances);
        (string Kind, float? Seconds)[] waits =
        [
            ("calls", known.Max(one => (float?)one.CallWaitSeconds)),
            ("packets", known.Max(one => (float?)one.PacketWaitSeconds)),
        ];
        return string.Join(
            ", ",
            waits
                .Where(wait => wait.Seconds > 0)
                .Select(wait => string.Create(CultureInfo.InvariantCulture, $"{wait.Kind} {wait.Seconds * Kilo:0.0} ms"))
        );
    }

    /// <summary>Returns the cores and the memory that a node uses for anything but the given instances.</summary>
    public string ForOtherPrograms(string name, IEnumerable<Instance> instances)
    {
        if (_bySubject.GetValueOrDefault($"node/{name}") is not { Cpu: [>= 0 and var cores], Memory: [>= 0 and var bytes] })
        {
            return "";
        }

        var known = FiguresOf(instances);
        return $"{Cores(Rest(cores, one => one.Cpu))} cores, {Size(Rest(bytes, one => one.Memory))}";

        double Rest(float total, Func<SubjectFigures, IEnumerable<float>> used) =>
            Math.Max(0, total - known.SelectMany(used).Sum(value => Math.Max(0, value)));
    }

    private List<SubjectFigures> FiguresOf(IEnumerable<Instance> instances) =>
        [.. instances.Select(instance => _bySubject.GetValueOrDefault($"instance/{instance.Id}")).OfType<SubjectFigures>()];

    private static string Cores(double cores) => cores.ToString("0.00", CultureInfo.InvariantCulture);

    public JsonArray Json() => Json(reply.Figures);

    public JsonArray Json(IEnumerable<Instance> instances) => Json(FiguresOf(instances));

    private static JsonArray Json(IEnumerable<SubjectFigures> all) => JsonText.Array(all, metrics => new JsonObject
        {
            ["subject"] = metrics.Subject,
            ["cpu"] = Value(metrics.Cpu),
            ["memory"] = Value(metrics.Memory),
            ["disk"] = Value(metrics.Disk),
            ["network"] = Value(metrics.Network),
            ["space"] = metrics.HasSpaceBytes ? metrics.SpaceBytes : null,
            ["call_wait_seconds"] = metrics.HasCallWaitSeconds ? metrics.CallWaitSeconds : null,
            ["packet_wait_seconds"] = metrics.HasPacketWaitSeconds ? metrics.PacketWaitSeconds : null,
            ["cpu_most"] = Capacity(metrics.CpuMost),
            ["memory_most"] = Capacity(metrics.MemoryMost),
            ["disk_most"] = Capacity(metrics.DiskMost),
        });

    private static string Percent(IReadOnlyList<float> values, float capacity) =>
        values is [>= 0 and var value, ..] && capacity > 0
            ? string.Create(CultureInfo.InvariantCulture, $"{value / capacity * 100:0} %")
            : "";

    private static string Sum(IEnumerable<float> values, Func<double, string> text) =>
        values.Where(value => value >= 0).ToList() is { Count: > 0 } known ? text(known.Sum(value => (double)value)) : "";

    public static string Size(double bytes)
    {
        var unit = 0;
        for (; bytes >= Kilo && unit < _units.Length - 1; unit++)
        {
            bytes /= Kilo;
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"{bytes.ToString(bytes >= 10 || unit == 0 ? "0" : "0.0", CultureInfo.InvariantCulture)} {_units[unit]}"
        );
    }

    private static JsonValue? Value(IReadOnlyList<float> values) =>
        values is [>= 0 and var value, ..] ? JsonValue.Create(value) : null;

    private static JsonValue? Capacity(float value) => value > 0 ? JsonValue.Create(value) : null;
}
