using System.Globalization;
using System.Text.Json.Nodes;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Converts a container's extra settings to the container engine's API format, so that the supervising process can pass them on
/// unread.
/// </summary>
internal static class EngineSettings
{
    /// <summary>Marks a container whose streams belong to a session. Component files cannot have this setting.</summary>
    public const string Attached = "attached";

    /// <summary>The user of a session's container. Unlike the user of a service, it does not become the owner of the data.</summary>
    public const string SessionUser = "session_user";

    private const string UnconfinedSystemPaths = "systempaths=unconfined";

    private static readonly Dictionary<string, Action<JsonObject, JsonObject, IReadOnlyList<string>>> _mappers = new(
        StringComparer.Ordinal
    )
    {
        [ContainerSettings.Entrypoint] = (body, _, values) => body["Entrypoint"] = ToArray(values),
        ["working_dir"] = (body, _, values) => body["WorkingDir"] = values[0],
        ["hostname"] = (body, _, values) => body["Hostname"] = values[0],
        ["labels"] = (body, _, values) => body["Labels"] = Pairs(values),
        ["extra_hosts"] = (_, host, values) =>
            host["ExtraHosts"] = ToArray(
                values.Select(text => text.Contains('=', StringComparison.Ordinal) ? text.Replace('=', ':') : text)
            ),
        ["dns"] = (_, host, values) => host["Dns"] = ToArray(values),
        ["machine"] = (_, host, values) => Add(host, values.Select(HostMount.Parse).Where(IsRequired).Select(Mount)),
        [ContainerSettings.Shares] = (_, _, _) => { },
        ["tmpfs"] = (_, host, values) => host["Tmpfs"] = Pairs(values, ':'),
        ["shm_size"] = (_, host, values) => host["ShmSize"] = long.Parse(values[0], CultureInfo.InvariantCulture),
        ["ulimits"] = (_, host, values) => host["Ulimits"] = new JsonArray([.. values.Select(Limit)]),
        ["sysctls"] = (_, host, values) => host["Sysctls"] = Pairs(values),
        ["devices"] = (_, host, values) => host["Devices"] = new JsonArray([.. values.Select(HostMount.Parse).Select(Device)]),
        ["gpus"] = (_, host, values) => host["DeviceRequests"] = new JsonArray(GpuRequest(values[0])),
        ["cap_add"] = (_, host, values) => host["CapAdd"] = ToArray(values),
        ["cap_drop"] = (_, host, values) => host["CapDrop"] = ToArray(values),
        ["group_add"] = (_, host, values) => host["GroupAdd"] = ToArray(values),
        ["security_opt"] = MapSecurityOptions,
        ["privileged"] = (_, host, _) => host["Privileged"] = true,
        ["read_only"] = (_, host, _) => host["ReadonlyRootfs"] = true,
        ["init"] = (_, host, _) => host["Init"] = true,
        ["ipc"] = (_, host, values) => host["IpcMode"] = values[0],
        ["pid"] = (_, host, values) => host["PidMode"] = values[0],
        [ContainerSettings.ReadOnlyData] = (_, _, _) => { },
        [ContainerSettings.NoCopy] = (_, _, _) => { },
        [ContainerSettings.Caches] = (_, _, _) => { },
        [ContainerSettings.Logging] = (_, host, values) =>
            host["LogConfig"] = new JsonObject { ["Type"] = values[0], ["Config"] = null },
        [ContainerSettings.Terminal] = (body, _, _) => body["Tty"] = true,
        [Attached] = (_, _, _) => { },
        [SessionUser] = (body, _, values) => body["User"] = values[0],
        ["stdin_open"] = (body, _, _) => body["OpenStdin"] = true,
        ["domainname"] = (body, _, values) => body["Domainname"] = values[0],
        ["dns_search"] = (_, host, values) => host["DnsSearch"] = ToArray(values),
        ["dns_opt"] = (_, host, values) => host["DnsOptions"] = ToArray(values),
        ["cpuset"] = (_, host, values) => host["CpusetCpus"] = values[0],
        ["cpu_shares"] = (_, host, values) => host["CpuShares"] = Number(values),
        ["memswap_limit"] = (_, host, values) => host["MemorySwap"] = Number(values),
        ["mem_swappiness"] = (_, host, values) => host["MemorySwappiness"] = Number(values),
        ["oom_score_adj"] = (_, host, values) => host["OomScoreAdj"] = Number(values),
        ["device_cgroup_rules"] = (_, host, values) => host["DeviceCgroupRules"] = ToArray(values),
        ["runtime"] = (_, host, values) => host["Runtime"] = values[0],
        ["cgroup_parent"] = (_, host, values) => host["CgroupParent"] = values[0],
        ["cgroup"] = (_, host, values) => host["CgroupnsMode"] = values[0],
        ["userns_mode"] = (_, host, values) => host["UsernsMode"] = values[0],
        ["uts"] = (_, host, values) => host["UTSMode"] = values[0],
        ["storage_opt"] = (_, host, values) => host["StorageOpt"] = Pairs(values),
    };

    /// <summary>Returns a JSON fragment of the container creation request, or an empty string if there are no settings.</summary>
    public static string ToJson(IReadOnlyDictionary<string, IReadOnlyList<string>> settings)
    {
        if (settings.Count == 0)
        {
            return "";
        }

        var host = new JsonObject();
        var body = new JsonObject { ["HostConfig"] = host };
        foreach (var (name, values) in settings)
        {
            _mappers[name](body, host, values);
        }

        return body.ToJsonString();
    }

    /// <summary>
    /// Maps the security options. Container engines do not accept systempaths=unconfined, so this option is translated as the
    /// docker CLI does.
    /// </summary>
    private static void MapSecurityOptions(JsonObject body, JsonObject host, IReadOnlyList<string> values)
    {
        host["SecurityOpt"] = ToArray(values.Where(text => text != UnconfinedSystemPaths));
        if (values.Contains(UnconfinedSystemPaths))
        {
            (host["MaskedPaths"], host["ReadonlyPaths"]) = (new JsonArray(), new JsonArray());
        }
    }

    private static JsonObject GpuRequest(string text) =>
        text.Split('=', 2) is [_, var devices]
            ? new JsonObject
            {
                ["DeviceIDs"] = ToArray(devices.Split(',')),
                ["Capabilities"] = new JsonArray(new JsonArray("gpu")),
            }
            : new JsonObject
            {
                ["Count"] = text == "all" ? -1 : int.Parse(text, CultureInfo.InvariantCulture),
                ["Capabilities"] = new JsonArray(new JsonArray("gpu")),
            };

    private static long Number(IReadOnlyList<string> values) => long.Parse(values[0], CultureInfo.InvariantCulture);

    private static void Add(JsonObject host, IEnumerable<JsonObject> mounts)
    {
        var all = host["Mounts"] as JsonArray ?? [];
        mounts.ToList().ForEach(mount => all.Add((JsonNode)mount));
        host["Mounts"] = all;
    }

    private static JsonArray ToArray(IEnumerable<string> values) => new([.. values.Select(text => (JsonNode)text)]);

    private static JsonObject Pairs(IEnumerable<string> values, char separator = '=') =>
        new(
            values
                .Select(text => text.Split(separator, 2))
                .DistinctBy(fields => fields[0])
                .Select(fields => KeyValuePair.Create(fields[0], (JsonNode?)(fields.ElementAtOrDefault(1) ?? "")))
        );

    /// <summary>Newer systems have no /etc/timezone, which must not stop a project that comes from an older one.</summary>
    private static bool IsRequired(HostMount mount) => !MachineNeeds.IsTimeZoneFile(mount.Source) || Path.Exists(mount.Source);

    private static JsonObject Mount(HostMount mount) =>
        new()
        {
            ["Type"] = "bind",
            ["Source"] = mount.Source,
            ["Target"] = mount.Target,
            ["ReadOnly"] = mount.IsReadOnly,
            ["BindOptions"] = mount.Propagation is { } propagation ? new JsonObject { ["Propagation"] = propagation } : null,
        };

    private static JsonObject Limit(string text)
    {
        var (name, values) = (text.Split('=')[0], text.Split('=')[1].Split(':'));
        return new JsonObject
        {
            ["Name"] = name,
            ["Soft"] = long.Parse(values[0], CultureInfo.InvariantCulture),
            ["Hard"] = long.Parse(values[^1], CultureInfo.InvariantCulture),
        };
    }

    private static JsonObject Device(HostMount device) =>
        new()
        {
            ["PathOnHost"] = device.Source,
            ["PathInContainer"] = device.Target,
            ["CgroupPermissions"] = device.Options.Length > 0 ? device.Options : "rwm",
        };
}
