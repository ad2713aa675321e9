using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Model.Fields;

/// <summary>The file format of additional container engine options (<see cref="ContainerSettings"/>).</summary>
internal static class Settings
{
    public static Shape ShapeOf(ContainerSetting setting) => setting.Kind switch
    {
        ContainerSettingKind.Flag => new FlagShape(),
        ContainerSettingKind.Size => new SizeShape(),
        ContainerSettingKind.List => new EitherShape(new TextShape(setting.Expected), new ListShape(new TextShape(setting.Expected), $"a list, each {setting.Expected}")),
        _ => new TextShape(setting.Expected),
    };

    public static IEnumerable<KeyValuePair<string, IReadOnlyList<string>>> Read(YamlMap given) =>
        from setting in ContainerSettings.All
        where given.Find(setting.Name) is not null && given.Text(setting.Name) != "false"
        select KeyValuePair.Create(setting.Name, setting.Kind == ContainerSettingKind.Size && Quantities.TryBytes(given.Text(setting.Name), out var bytes) ? [$"{bytes}"] : Nodes.Texts(given.Find(setting.Name)));

    public static YamlMap Write(IReadOnlyDictionary<string, IReadOnlyList<string>> settings) => Nodes.Map(
        from setting in ContainerSettings.All
        where settings.ContainsKey(setting.Name)
        select (setting.Name, (YamlNode?)Write(setting.Kind, settings[setting.Name])));

    private static YamlNode Write(ContainerSettingKind kind, IReadOnlyList<string> texts) => kind switch
    {
        ContainerSettingKind.Flag => Nodes.Of(true),
        ContainerSettingKind.Size => Nodes.Of(Quantities.Size(long.Parse(texts[0], CultureInfo.InvariantCulture))),
        ContainerSettingKind.List => Nodes.Of(texts),
        _ => Nodes.Of(texts[0]),
    };
}
