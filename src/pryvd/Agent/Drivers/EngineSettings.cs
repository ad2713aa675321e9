using System.Globalization;
using System.Text.Json.Nodes;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Translates a container's extra settings into the engine's API format, so that the guard does not need to know them.
/// </summary>
internal static class EngineSettings
{
    private const string OpenPaths = "systempaths=unconfined";

    private static readonly Dictionary<string, Action<JsonObject, JsonObject, IReadOnlyList<string>>> _words = new(StringComparer.Ordinal)
    {
        [ContainerSettings.Entrypoint] = (body, _, texts) => body["Entrypoint"] = Texts(texts),
        ["working_dir"] = (body, _, texts) => body["WorkingDir"] = texts[0],
        ["hostname"] = (body, _, texts) => body["Hostname"] = texts[0],
        ["labels"] = (body, _, texts) => body["Labels"] = Pairs(texts),
        ["extra_hosts"] = (_, host, texts) => host["ExtraHosts"] = Texts(texts.Select(text => text.Contains('=', StringComparison.Ordinal) ? text.Replace('=', ':') : text)),
        ["dns"] = (_, host, texts) => host["Dns"] = Texts(texts),
        ["machine"] = (_, host, texts) => Add(host, texts.Select(text => Mount(text.Split(':')))),
        [ContainerSettings.Shares] = (_, _, _) => { },
        ["tmpfs"] = (_, host, texts) => host["Tmpfs"] = Pairs(texts, ':'),
        ["shm_size"] = (_, host, texts) => host["ShmSize"] = long.Parse(texts[0], CultureInfo.InvariantCulture),
        ["ulimits"] = (_, host, texts) => host["Ulimits"] = new JsonArray([.. texts.Select(Limit)]),
        ["sysctls"] = (_, host, texts) => host["Sysctls"] = Pairs(texts),
        ["devices"] = (_, host, texts) => host["Devices"] = new JsonArray([.. texts.Select(text => Device(text.Split(':')))]),
        ["gpus"] = (_, host, texts) => host["DeviceRequests"] = new JsonArray(Processors(texts[0])),
        ["cap_add"] = (_, host, texts) => host["CapAdd"] = Texts(texts),
        ["cap_drop"] = (_, host, texts) => host["CapDrop"] = Texts(texts),
        ["group_add"] = (_, host, texts) => host["GroupAdd"] = Texts(texts),
        ["security_opt"] = Confine,
        ["privileged"] = (_, host, _) => host["Privileged"] = true,
        ["read_only"] = (_, host, _) => host["ReadonlyRootfs"] = true,
        ["init"] = (_, host, _) => host["Init"] = true,
        ["ipc"] = (_, host, texts) => host["IpcMode"] = texts[0],
        ["pid"] = (_, host, texts) => host["PidMode"] = texts[0],
        [ContainerSettings.ReadOnlyData] = (_, _, _) => { },
        [ContainerSettings.Terminal] = (body, _, _) => body["Tty"] = true,
        ["stdin_open"] = (body, _, _) => body["OpenStdin"] = true,
        ["domainname"] = (body, _, texts) => body["Domainname"] = texts[0],
        ["dns_search"] = (_, host, texts) => host["DnsSearch"] = Texts(texts),
        ["dns_opt"] = (_, host, texts) => host["DnsOptions"] = Texts(texts),
        ["cpuset"] = (_, host, texts) => host["CpusetCpus"] = texts[0],
        ["cpu_shares"] = (_, host, texts) => host["CpuShares"] = Number(texts),
        ["memswap_limit"] = (_, host, texts) => host["MemorySwap"] = Number(texts),
        ["mem_swappiness"] = (_, host, texts) => host["MemorySwappiness"] = Number(texts),
        ["oom_score_adj"] = (_, host, texts) => host["OomScoreAdj"] = Number(texts),
        ["device_cgroup_rules"] = (_, host, texts) => host["DeviceCgroupRules"] = Texts(texts),
        ["runtime"] = (_, host, texts) => host["Runtime"] = texts[0],
        ["cgroup_parent"] = (_, host, texts) => host["CgroupParent"] = texts[0],
        ["cgroup"] = (_, host, texts) => host["CgroupnsMode"] = texts[0],
        ["userns_mode"] = (_, host, texts) => host["UsernsMode"] = texts[0],
        ["uts"] = (_, host, texts) => host["UTSMode"] = texts[0],
        ["storage_opt"] = (_, host, texts) => host["StorageOpt"] = Pairs(texts),
    };

    /// <summary>Returns a JSON fragment of the container creation request, or an empty string if there are no settings.</summary>
    public static string Of(IReadOnlyDictionary<string, IReadOnlyList<string>> settings)
    {
        if (settings.Count == 0)
        {
            return "";
        }

        var host = new JsonObject();
        var body = new JsonObject { ["HostConfig"] = host };
        foreach (var (name, texts) in settings)
        {
            _words[name](body, host, texts);
        }

        return body.ToJsonString();
    }

    /// <summary>Engines do not know systempaths=unconfined, so it is translated as the docker CLI does.</summary>
    private static void Confine(JsonObject body, JsonObject host, IReadOnlyList<string> texts)
    {
        host["SecurityOpt"] = Texts(texts.Where(text => text != OpenPaths));
        if (texts.Contains(OpenPaths))
        {
            (host["MaskedPaths"], host["ReadonlyPaths"]) = (new JsonArray(), new JsonArray());
        }
    }

    private static JsonObject Processors(string text) => text.Split('=', 2) is [_, var devices]
        ? new JsonObject { ["DeviceIDs"] = Texts(devices.Split(',')), ["Capabilities"] = new JsonArray(new JsonArray("gpu")) }
        : new JsonObject { ["Count"] = text == "all" ? -1 : int.Parse(text, CultureInfo.InvariantCulture), ["Capabilities"] = new JsonArray(new JsonArray("gpu")) };

    private static long Number(IReadOnlyList<string> texts) => long.Parse(texts[0], CultureInfo.InvariantCulture);

    private static void Add(JsonObject host, IEnumerable<JsonObject> mounts)
    {
        var all = host["Mounts"] as JsonArray ?? [];
        mounts.ToList().ForEach(mount => all.Add((JsonNode)mount));
        host["Mounts"] = all;
    }

    private static JsonArray Texts(IEnumerable<string> texts) => new([.. texts.Select(text => (JsonNode)text)]);

    private static JsonObject Pairs(IEnumerable<string> texts, char sign = '=') =>
        new(texts.Select(text => text.Split(sign, 2)).DistinctBy(parts => parts[0]).Select(parts => KeyValuePair.Create(parts[0], (JsonNode?)(parts.ElementAtOrDefault(1) ?? ""))));

    private static JsonObject Mount(string[] parts) => new()
    {
        ["Type"] = "bind",
        ["Source"] = parts[0],
        ["Target"] = parts[1],
        ["ReadOnly"] = OptionsOf(parts).Contains("ro"),
        ["BindOptions"] = Array.Find(OptionsOf(parts), option => option != "ro") is { } later ? new JsonObject { ["Propagation"] = later } : null,
    };

    private static string[] OptionsOf(string[] parts) => parts.Length > 2 ? parts[2].Split(',') : [];

    private static JsonObject Limit(string text)
    {
        var (name, values) = (text.Split('=')[0], text.Split('=')[1].Split(':'));
        return new JsonObject { ["Name"] = name, ["Soft"] = long.Parse(values[0], CultureInfo.InvariantCulture), ["Hard"] = long.Parse(values[^1], CultureInfo.InvariantCulture) };
    }

    private static JsonObject Device(string[] parts) =>
        new() { ["PathOnHost"] = parts[0], ["PathInContainer"] = parts.ElementAtOrDefault(1) ?? parts[0], ["CgroupPermissions"] = parts.ElementAtOrDefault(2) ?? "rwm" };
}
