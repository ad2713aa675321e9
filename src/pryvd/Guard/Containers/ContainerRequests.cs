using System.Text.Json.Nodes;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Guard.Containers;

/// <summary>Builds the engine request that creates the container of an instance.</summary>
internal static class ContainerRequests
{
    /// <summary>
    /// The container label that stores the id of the guard process that owns the container. Containers without this label are
    /// never modified.
    /// </summary>
    public const string Label = "pryvd.guard";

    /// <summary>The label that holds the instance id.</summary>
    public const string Instance = "pryvd.instance";

    private const long MinLogBytes = 16 << 20;
    private const long NanosPerMilli = 1_000_000;

    /// <summary>True if SELinux is enabled. Containers can then access only folders that are labelled for them.</summary>
    private static readonly bool _hasSeLinux = File.Exists("/sys/fs/selinux/enforce");

    /// <summary>Builds the JSON request that creates the container.</summary>
    /// <param name="guard">The id of the guard process that owns the container.</param>
    /// <param name="marker">The environment variable (NAME=VALUE) that marks all processes of this container.</param>
    /// <param name="network">The network that the instance's containers share, or null.</param>
    /// <param name="name">The name of the network that the instance's containers share.</param>
    /// <param name="container">The name of the container.</param>
    public static byte[] Json(
        GuardContainerOrder request,
        string guard,
        string marker,
        InstanceNetwork? network = null,
        string name = "",
        string container = ""
    ) => Json(request, guard, marker, _hasSeLinux, network, name, container);

    /// <param name="hasSeLinux">Whether mounted folders need SELinux labels.</param>
    internal static byte[] Json(
        GuardContainerOrder request,
        string guard,
        string marker,
        bool hasSeLinux,
        InstanceNetwork? network = null,
        string name = "",
        string container = ""
    )
    {
        var start = request.Order;
        var body = new JsonObject
        {
            ["Image"] = request.Image,
            ["Env"] = StringArray(start.Environment.Append(marker)),
            ["User"] = start.User,
            ["Labels"] = new JsonObject { [Label] = guard, [Instance] = InstanceOf(request) },
            ["HostConfig"] = Host(request, hasSeLinux),
        };
        if (start.Command.Count > 0)
        {
            body["Cmd"] = StringArray(start.Command);
        }

        if (request.Attached)
        {
            // The output may be a whole database dump.
            body["HostConfig"]!["LogConfig"] = new JsonObject { ["Type"] = "none" };
            Array.ForEach(["OpenStdin", "StdinOnce", "AttachStdin", "AttachStdout", "AttachStderr"], key => body[key] = true);
        }

        NetworkSettings.Add(body, request, network, name);
        if (request.Settings.Length > 0)
        {
            var settings = JsonNode.Parse(request.Settings)!.AsObject();
            NetworkSettings.RemoveOverriddenHosts(body, settings);
            Merge(body, settings);
        }

        if (request.Volumes.Count > 0)
        {
            Merge(
                body,
                new JsonObject
                {
                    ["HostConfig"] = new JsonObject
                    {
                        ["Mounts"] = new JsonArray([.. ContainerVolumes.Mounts(container, request.Volumes)]),
                    },
                }
            );
        }

        return System.Text.Encoding.UTF8.GetBytes(body.ToJsonString());
    }

    /// <summary>Returns the instance id to store in the container's <see cref="Instance"/> label.</summary>
    public static string InstanceOf(GuardContainerOrder request) =>
        $"{InstanceId.FromNumber(request.Order.Component, request.Order.Ordinal) with { Part = request.Order.Part }}";

    /// <summary>
    /// Builds the request that creates a container that is never started. Such a container is used to read files from an image.
    /// </summary>
    public static byte[] Empty(string image) =>
        System.Text.Encoding.UTF8.GetBytes(
            new JsonObject
            {
                ["Image"] = image,
                ["Cmd"] = StringArray(["-"]),
                ["Labels"] = new JsonObject { [Label] = "-" },
            }.ToJsonString()
        );

    /// <summary>
    /// Returns the size limit for each of the two log files that the container engine keeps per container. The engine may lose
    /// lines when it rotates a file, so the files are large: together as large as the instance's own log. A minimum size leaves
    /// room for bursts of output.
    /// </summary>
    private static long LogBytes(GuardOrder request) =>
        Math.Max(MinLogBytes, request.LogFileBytes * Math.Max(2, request.LogFiles) / 2);

    private static JsonObject Host(GuardContainerOrder request, bool hasSeLinux)
    {
        // Only the older Binds syntax supports SELinux labels. It is also the only safe one for a path with a comma: podman joins
        // the fields of Mounts with commas, so the rest of the path could name any folder of the node as the source.
        var needsBind = request.Mounts.ToLookup(mount => hasSeLinux || mount.Source.Contains(',') || mount.Target.Contains(','));
        return new JsonObject
        {
            ["RestartPolicy"] = new JsonObject { ["Name"] = "no" },
            ["LogConfig"] = new JsonObject
            {
                ["Type"] = "json-file",
                ["Config"] = new JsonObject { ["max-size"] = $"{LogBytes(request.Order)}", ["max-file"] = "2" },
            },
            ["Mounts"] = hasSeLinux
                ? null
                : new JsonArray([
                    .. needsBind[false]
                        .Select(mount => new JsonObject
                        {
                            ["Type"] = "bind",
                            ["Source"] = mount.Source,
                            ["Target"] = mount.Target,
                            ["ReadOnly"] = mount.ReadOnly,
                        }),
                ]),
            ["Binds"] = needsBind.Contains(true)
                ? StringArray(needsBind[true].Select(mount => BindOf(mount, request.Order, hasSeLinux)))
                : null,
            ["Memory"] = request.MemoryBytes,
            ["NanoCpus"] = request.CpuMillis * NanosPerMilli,

            // Zero would switch off the engine's default limit.
            ["PidsLimit"] = request.Tasks > 0 ? request.Tasks : null,
        };
    }

    /// <summary>Always includes options, so that the engine rejects a path with a colon.</summary>
    private static string BindOf(GuardMount mount, GuardOrder order, bool hasSeLinux)
    {
        if (!hasSeLinux)
        {
            return $"{mount.Source}:{mount.Target}:{(mount.ReadOnly ? "ro" : "rw")}";
        }

        // Option Z makes a folder private to one container. The containers of an instance with parts may share a folder.
        return $"{mount.Source}:{mount.Target}:{(mount.ReadOnly ? "ro," : "")}{(order.Part.Length > 0 ? "z" : "Z")}";
    }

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
                into[name] =
                    into[name] is JsonArray list && value is JsonArray items
                        ? new JsonArray([.. list.Concat(items).Select(item => item?.DeepClone())])
                        : value?.DeepClone();
            }
        }
    }

    private static JsonArray StringArray(IEnumerable<string> values) => new([.. values.Select(text => (JsonNode)text)]);
}
