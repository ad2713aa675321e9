using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>The file format of additional container engine options (<see cref="ContainerSettings"/>).</summary>
internal static class ContainerSettingsCodec
{
    public static ValueSchema SchemaOf(ContainerSetting setting) =>
        setting.Kind switch
        {
            ContainerSettingKind.Flag => new BooleanSchema(),
            ContainerSettingKind.Size => new SizeSchema(),
            ContainerSettingKind.List => new EitherSchema(
                new StringSchema(setting.Expected),
                new ListSchema(new StringSchema(setting.Expected), $"a list, each {setting.Expected}")
            ),
            _ => new StringSchema(setting.Expected),
        };

    public static IEnumerable<KeyValuePair<string, IReadOnlyList<string>>> Read(YamlMap map) =>
        from setting in ContainerSettings.All
        where map.Find(setting.Name) is not null && map.Flag(setting.Name) != false
        select KeyValuePair.Create(setting.Name, ValuesOf(setting, map));

    private static IReadOnlyList<string> ValuesOf(ContainerSetting setting, YamlMap map) =>
        setting.Kind switch
        {
            ContainerSettingKind.Flag => ["true"],
            ContainerSettingKind.Size when Quantities.TryBytes(map.Text(setting.Name), out var bytes) => [$"{bytes}"],
            _ => YamlNodes.Strings(map.Find(setting.Name)),
        };

    public static YamlMap Write(IReadOnlyDictionary<string, IReadOnlyList<string>> settings) =>
        YamlNodes.Map(
            from setting in ContainerSettings.All
            where settings.ContainsKey(setting.Name)
            select (setting.Name, (YamlNode?)Write(setting.Kind, settings[setting.Name]))
        );

    private static YamlNode Write(ContainerSettingKind kind, IReadOnlyList<string> values) =>
        kind switch
        {
            ContainerSettingKind.Flag => YamlNodes.From(true),
            ContainerSettingKind.Size => YamlNodes.From(Quantities.Size(long.Parse(values[0], CultureInfo.InvariantCulture))),
            ContainerSettingKind.List => YamlNodes.From(values),
            _ => YamlNodes.From(values[0]),
        };
}
