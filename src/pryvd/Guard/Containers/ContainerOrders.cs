using System.Text.Json.Nodes;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Guard.Containers;

/// <summary>Builds the engine request that creates the container of an instance.</summary>
internal static class ContainerOrders
{
    /// <summary>
    /// The label on every container that belongs to a guard. Its value is the guard's marker. Containers without it are never
    /// touched.
    /// </summary>
    public const string Label = "pryvd.guard";

    /// <summary>The label that holds the instance id.</summary>
    public const string Instance = "pryvd.instance";

    private const long LeastLogBytes = 16 << 20;
    private const long NanosPerMilli = 1_000_000;

    /// <summary>True if SELinux is enabled. Containers can then access only folders that are labelled for them.</summary>
    private static readonly bool _hasLabels = File.Exists("/sys/fs/selinux/enforce");

    /// <param name="guard">The guard's marker.</param>
    /// <param name="mark">NAME=VALUE that marks all processes of the run.</param>
    /// <param name="network">The network that the instance's containers share, or null.</param>
    /// <param name="name">The name of that network.</param>
    /// <param name="container">The name of the container.</param>
    public static byte[] Json(GuardContainerOrder order, string guard, string mark, InstanceNetwork? network = null, string name = "", string container = "") => Json(order, guard, mark, _hasLabels, network, name, container);

    /// <param name="hasLabels">Whether mounted folders need SELinux labels.</param>
    internal static byte[] Json(GuardContainerOrder order, string guard, string mark, bool hasLabels, InstanceNetwork? network = null, string name = "", string container = "")
    {
        var start = order.Order;
        var body = new JsonObject
        {
            ["Image"] = order.Image,
            ["Env"] = Texts(start.Environment.Append(mark)),
            ["User"] = start.User,
            ["Labels"] = new JsonObject { [Label] = guard, [Instance] = InstanceOf(order) },
            ["HostConfig"] = Host(order, hasLabels),
        };
        if (start.Command.Count > 0)
        {
            body["Cmd"] = Texts(start.Command);
        }

        NetworkOrders.Add(body, order, network, name);
        if (order.Settings.Length > 0)
        {
            var settings = JsonNode.Parse(order.Settings)!.AsObject();
            NetworkOrders.LeaveNames(body, settings);
            Merge(body, settings);
        }

        if (order.Volumes.Count > 0)
        {
            Merge(body, new JsonObject { ["HostConfig"] = new JsonObject { ["Mounts"] = new JsonArray([.. ContainerVolumes.Mounts(container, order.Volumes)]) } });
        }

        return System.Text.Encoding.UTF8.GetBytes(body.ToJsonString());
    }

    /// <summary>Returns the value of the <see cref="Instance"/> label.</summary>
    public static string InstanceOf(GuardContainerOrder order) => $"{InstanceId.Of(order.Order.Component, order.Order.Ordinal) with { Part = order.Order.Part }}";

    /// <summary>A request for a container that never runs, used to read files from an image.</summary>
    public static byte[] Empty(string image) =>
        System.Text.Encoding.UTF8.GetBytes(new JsonObject { ["Image"] = image, ["Cmd"] = Texts(["-"]), ["Labels"] = new JsonObject { [Label] = "-" } }.ToJsonString());

    /// <summary>
    /// Size of each of the engine's two log files. The engine needs to keep output only until it is copied to the instance's log,
    /// but may lose lines when it rotates. To make rotation rare, both files together are as large as the instance's log, with a
    /// minimum so that a program cannot quickly outrun the copy.
    /// </summary>
    private static long LogBytes(GuardOrder order) => Math.Max(LeastLogBytes, order.LogFileBytes * Math.Max(2, order.LogFiles) / 2);

    private static JsonObject Host(GuardContainerOrder order, bool hasLabels) => new()
    {
        ["RestartPolicy"] = new JsonObject { ["Name"] = "no" },
        ["LogConfig"] = new JsonObject { ["Type"] = "json-file", ["Config"] = new JsonObject { ["max-size"] = $"{LogBytes(order.Order)}", ["max-file"] = "2" } },
        ["Mounts"] = hasLabels ? null : new JsonArray([.. order.Mounts.Select(mount => new JsonObject { ["Type"] = "bind", ["Source"] = mount.Source, ["Target"] = mount.Target, ["ReadOnly"] = mount.ReadOnly })]),

        // Only the older Binds form supports SELinux labels. Z is private to one container; parts use z, because they may share a
        // folder.
        ["Binds"] = hasLabels ? Texts(order.Mounts.Select(mount => $"{mount.Source}:{mount.Target}:{(mount.ReadOnly ? "ro," : "")}{(order.Order.Part.Length > 0 ? "z" : "Z")}")) : null,
        ["Memory"] = order.MemoryBytes,
        ["NanoCpus"] = order.CpuMillis * NanosPerMilli,
        ["PidsLimit"] = order.Tasks,
    };

    /// <summary>Merges objects recursively and appends to arrays. Any other value replaces the existing one.</summary>
    private static void Merge(JsonObject into, JsonObject more)
    {
        foreach (var (name, value) in more)
        {
            if (into[name] is JsonObject group && value is JsonObject entries)
            {
                Merge(group, entries);
            }
            else
            {
                into[name] = into[name] is JsonArray list && value is JsonArray items ? new JsonArray([.. list.Concat(items).Select(item => item?.DeepClone())]) : value?.DeepClone();
            }
        }
    }

    private static JsonArray Texts(IEnumerable<string> texts) => new([.. texts.Select(text => (JsonNode)text)]);
}
