using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Writes the container engine settings of a service that differ from the defaults. The setting names are the same in compose
/// files and component files.
/// </summary>
/// <param name="volumeSettings">Container settings that come from the service's volumes, by setting name.</param>
/// <param name="isLabelled">Whether any service reads container labels from the engine.</param>
/// <param name="usesHostNetwork">Whether the container uses the node's network. The engine cannot change network settings in that
/// case.</param>
/// <param name="environment">Provides the files that settings reference.</param>
internal sealed class PartSettings(
    Service service,
    IReadOnlyDictionary<string, IReadOnlyList<string>> volumeSettings,
    bool isLabelled,
    bool usesHostNetwork,
    ComposeEnvironment environment
)
{
    /// <summary>
    /// The capabilities that the GPU driver can provide to a container. The driver reads them from an environment variable.
    /// </summary>
    private static readonly string[] DriverCapabilities = ["compat32", "compute", "display", "graphics", "utility", "video"];

    private static readonly Dictionary<string, string> Separators = new(StringComparer.Ordinal)
    {
        ["extra_hosts"] = ":",
        ["sysctls"] = "=",
        ["ulimits"] = "=",
    };

    public void Write(ComponentFileWriter component)
    {
        var settings = ContainerSettings
            .All.Select(setting => (Setting: setting, Texts: ValidValues(setting)))
            .Where(item => item.Texts.Count > 0)
            .ToList();
        if (settings.Count > 0)
        {
            component.Group("container", () => settings.ForEach(item => Write(component, item.Setting, item.Texts)));
        }
    }

    private void Write(ComponentFileWriter component, ContainerSetting setting, IReadOnlyList<string> values)
    {
        component.At = service.PositionOf(setting.Name, "volumes", "deploy");
        switch (setting.Kind)
        {
            case ContainerSettingKind.Flag:
                component.Add(setting.Name, value: true);
                break;
            case ContainerSettingKind.List:
                component.Add(setting.Name, values);
                break;
            default:
                component.Add(setting.Name, values[0]);
                break;
        }
    }

    /// <summary>
    /// Returns the environment variables that pass the requested capabilities to the GPU driver, as the engine would.
    /// </summary>
    public static IEnumerable<(string Name, string Value)> Variables(Service service)
    {
        var requested = RequestedGpus(service)
            .OfType<YamlMap>()
            .SelectMany(device => service.Keys.Wrap(device).Strings("capabilities"))
            .Where(DriverCapabilities.Contains)
            .Distinct()
            .ToList();
        return
            requested.Count == 0
            || requested.All(name => name is "compute" or "utility")
            || service.Environment.Any(variable => variable.Name == "NVIDIA_DRIVER_CAPABILITIES")
            ? []
            : [("NVIDIA_DRIVER_CAPABILITIES", string.Join(',', requested))];
    }

    private IReadOnlyList<string> ValidValues(ContainerSetting setting)
    {
        if (setting.Kind == ContainerSettingKind.Size)
        {
            return service.Keys.Amount(setting.Name, ComposeUnits.Size, "a size") is { } size ? [size] : [];
        }

        if (setting.Kind == ContainerSettingKind.Flag)
        {
            return service.Keys.IsTrue(setting.Name) ? ["true"] : [];
        }

        var values = ValuesOf(setting.Name).Where(text => text.Length > 0).ToList();
        if (
            usesHostNetwork
            && setting.Name == "sysctls"
            && values.RemoveAll(text => text.StartsWith("net.", StringComparison.Ordinal)) > 0
        )
        {
            service.Keys.AddNote(
                setting.Name,
                "network sysctls cannot be set for a container that uses the node's network; set them on the node, in /etc/sysctl.d"
            );
        }

        foreach (var invalid in values.Where(text => !setting.Matches(text)))
        {
            service.Keys.AddNote(setting.Name, $"'{Model.Clip.To(invalid, 64)}' is left out; it must be {setting.Expected}");
        }

        return
        [
            .. values
                .Where(setting.Matches)
                .GroupBy(text => text.Split('=')[0])
                .Select(same => setting.Name is "labels" or "sysctls" ? same.TakeLast(1) : same.Distinct())
                .SelectMany(same => same),
        ];
    }

    private IEnumerable<string> ValuesOf(string name) =>
        name switch
        {
            _ when volumeSettings.TryGetValue(name, out var values) => values,
            "labels" => isLabelled ? Labels() : [],
            "gpus" => Gpus(),
            ContainerSettings.Logging => service.Keys.Child(name).Text("driver") == "none" ? ["none"] : [],
            ContainerSettings.NoCopy => service.Volumes.Where(volume => volume.StartsEmpty).Select(volume => volume.Target),
            "tmpfs" =>
            [
                .. service.Keys.Strings(name),
                .. service
                    .Volumes.Where(volume => volume.IsTmpfs)
                    .Select(volume => volume.Options.Length > 0 ? $"{volume.Target}:{volume.Options}" : volume.Target),
            ],
            "devices" => service
                .Keys.Items(name)
                .Select(item => item is YamlMap map ? Device(service.Keys.Wrap(map)) : service.Keys.Fill(item)),
            "security_opt" => service.Keys.Strings(name).Select(SecurityOption).OfType<string>(),
            "memswap_limit" => service.Keys.Amount(
                name,
                text => text == "-1" ? text : ComposeUnits.Bytes(text)?.ToString(CultureInfo.InvariantCulture),
                "a size"
            )
                is { } limit
                    and not "0"
                ? [limit]
                : [],
            "cpu_shares" => service.Keys.Strings(name).Where(text => text != "0"),
            _ when Separators.TryGetValue(name, out var separator) => Pairs(name, separator),
            _ => service.Keys.Strings(name),
        };

    /// <summary>
    /// Converts a security option. A seccomp profile path is replaced with the file's content, because container engines expect
    /// the content.
    /// </summary>
    private string? SecurityOption(string option)
    {
        var fields = option.Split(['=', ':'], 2);
        if (fields is not ["seccomp", not "unconfined" and not "builtin" and var path])
        {
            return option;
        }

        if (
            environment.ReadConfigFile(path) is { } text
            && YamlTreeReader.Read("", text, hasAliases: true).Documents is [YamlMap profile]
        )
        {
            return $"seccomp={Json(profile)}";
        }

        service.Keys.AddNote(
            "security_opt",
            $"the profile {Model.Clip.To(path, 128)} cannot be read and was skipped; put it at that path, and import again"
        );
        return null;
    }

    /// <summary>Formats a YAML node as JSON without whitespace.</summary>
    private static string Json(YamlNode node) =>
        node switch
        {
            YamlMap map =>
                $"{{{string.Join(',', map.Entries.Select(entry => $"{Quoted(entry.Key.Value)}:{Json(entry.Value)}"))}}}",
            YamlList list => $"[{string.Join(',', list.Items.Select(Json))}]",
            YamlText { IsPlain: true } text => text.Value,
            YamlText text => Quoted(text.Value),
            _ => "null",
        };

    private static string Quoted(string text) =>
        $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    private IEnumerable<string> Pairs(string name, string separator) =>
        service.Keys.Take(name) is YamlMap map
            ? map.Entries.Select(entry =>
                entry.Key.Value
                + separator
                + (
                    entry.Value is YamlMap limit
                        ? Limit(service.Keys.Wrap(limit))
                        : service.Keys.Fill(ComposeSection.Scalar(entry.Value))
                )
            )
            : service.Keys.Strings(name);

    /// <summary>
    /// Returns the container labels, with secrets replaced by cluster variables, because some programs read secrets from labels.
    /// Labels without such a variable are left unconverted.
    /// </summary>
    private IEnumerable<string> Labels()
    {
        var labels = service.Keys.Take("labels") is YamlMap map
            ? map.Entries.Select(entry =>
                (
                    Name: entry.Key.Value,
                    Value: service.Keys.FillWithoutSecrets(ComposeSection.Scalar(entry.Value)),
                    Node: entry.Value
                )
            )
            : service
                .Keys.Items("labels")
                .Select(item => (Pair: service.Keys.FillWithoutSecrets(item).Split('=', 2), Node: item))
                .Select(item => (Name: item.Pair[0], Value: item.Pair.ElementAtOrDefault(1) ?? "", item.Node));
        return labels
            .Select(label =>
                $"{label.Name}={service.Keys.Seal(service.Keys.Trace(label.Name, label.Node), service.Keys.Seal(label.Name, label.Value))}"
            )
            .Select(label => ComposeInterpolator.HasVariable(label) ? ComposeInterpolator.ForComponent(label) : label);
    }

    private static string Limit(ComposeSection limit) =>
        $"{limit.Text("soft") ?? limit.Text("hard")}:{limit.Text("hard") ?? limit.Text("soft")}";

    private static string Device(ComposeSection device) =>
        string.Join(':', new[] { device.Text("source"), device.Text("target"), device.Text("permissions") }.OfType<string>());

    /// <summary>Returns the GPUs requested under <c>gpus</c> or as device reservations.</summary>
    private static IEnumerable<YamlNode> RequestedGpus(Service service) =>
        service
            .Keys.Items("gpus")
            .Concat(
                service
                    .Keys.Child("deploy")
                    .Child("resources")
                    .Child("reservations")
                    .Items("devices")
                    .Where(device => device is YamlMap map && service.Keys.Wrap(map).Strings("capabilities").Contains("gpu"))
            );

    private IEnumerable<string> Gpus()
    {
        var requested = RequestedGpus(service)
            .Select(item => item is YamlMap map ? Gpu(service.Keys.Wrap(map)) : service.Keys.Fill(item))
            .ToList();
        var named = requested
            .Where(text => text.Contains('=', StringComparison.Ordinal))
            .SelectMany(text => text.Split('=')[1].Split(','))
            .Distinct()
            .ToList();
        if (requested.Count == 0)
        {
            return [];
        }

        if (requested.Contains("all"))
        {
            return ["all"];
        }

        if (named.Count > 0)
        {
            return [$"device={string.Join(',', named)}"];
        }

        return requested.Take(1);
    }

    private static string Gpu(ComposeSection device)
    {
        var (count, ids) = (device.Text("count"), device.Strings("device_ids"));
        if (ids.Count > 0)
        {
            return $"device={string.Join(',', ids)}";
        }

        return count is null or "-1" ? "all" : count;
    }
}
