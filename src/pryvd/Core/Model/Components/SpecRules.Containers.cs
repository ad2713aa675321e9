namespace Pryvd.Model.Components;

/// <summary>Validation of additional container settings.</summary>
public static partial class SpecRules
{
    private static IEnumerable<SpecError> Container(ComponentSpec spec, bool hasVars)
    {
        if (spec.Image is null && spec.Container.Count > 0)
        {
            yield return new SpecError(
                spec.Container.ContainsKey(ContainerSettings.Entrypoint) ? ContainerSettings.Entrypoint : "container",
                "this setting is only for containers, but there is no image; add 'image', or remove the setting"
            );
        }

        foreach (var (name, values) in spec.Container)
        {
            var path = name == ContainerSettings.Entrypoint ? name : $"container.{name}";
            if (values.Count > SpecLimits.SettingValues)
            {
                yield return TooMany(path, values.Count, SpecLimits.SettingValues);
            }

            var setting = ContainerSettings.All.FirstOrDefault(known => known.Name == name);
            if (
                name != ContainerSettings.Entrypoint
                && (setting is null || values.Count == 0 || (setting.Kind != ContainerSettingKind.List && values.Count > 1))
            )
            {
                yield return new SpecError(
                    path,
                    $"'{Clip.To(name, 64)}' is unknown or has the wrong number of values; the settings are "
                        + $"{string.Join(", ", ContainerSettings.All.Select(known => known.Name))}"
                );
                continue;
            }

            if (
                values.FirstOrDefault(text =>
                    text.Length > SpecLimits.SettingCharacters || text.Contains('\0') || setting?.Matches(text) == false
                ) is
                { } invalid
            )
            {
                yield return new SpecError(
                    path,
                    $"'{Clip.To(invalid, 64)}' is not valid here; expected {setting?.Expected ?? "a word"}"
                );
            }

            if (
                (setting is null || name == ContainerSettings.Shares)
                && values
                    .Select(text => UnknownVariable(text, VariablesOfInstance(spec).Concat(spec.Environment.Keys), hasVars))
                    .FirstOrDefault(error => error is not null)
                    is { } unknown
            )
            {
                yield return new SpecError(path, unknown);
            }
        }
    }
}
