namespace Pryvd.Model.Components;

/// <summary>Validation of additional container settings.</summary>
public static partial class SpecRules
{
    private const int MostTexts = 64;

    private static IEnumerable<SpecProblem> Container(ComponentSpec spec, bool hasVars)
    {
        if (spec.Image is null && spec.Container.Count > 0)
        {
            yield return new SpecProblem(spec.Container.ContainsKey(ContainerSettings.Entrypoint) ? ContainerSettings.Entrypoint : "container", "this setting is only for containers, but there is no image; add image, or remove the setting");
        }

        foreach (var (name, texts) in spec.Container)
        {
            var path = name == ContainerSettings.Entrypoint ? name : $"container.{name}";
            if (texts.Count > MostTexts)
            {
                yield return TooMany(path, texts.Count, MostTexts);
            }

            var setting = ContainerSettings.All.FirstOrDefault(known => known.Name == name);
            if (name != ContainerSettings.Entrypoint && (setting is null || texts.Count == 0 || (setting.Kind != ContainerSettingKind.List && texts.Count > 1)))
            {
                yield return new SpecProblem(path, $"'{Clip.To(name, 64)}' is unknown or has the wrong number of values; the settings are {string.Join(", ", ContainerSettings.All.Select(known => known.Name))}");
                continue;
            }

            if (texts.FirstOrDefault(text => text.Length > (setting is null ? SpecLimits.ArgumentCharacters : SpecLimits.SettingCharacters) || text.Contains('\0') || setting?.Fits(text) == false) is { } odd)
            {
                yield return new SpecProblem(path, $"'{Clip.To(odd, 64)}' is not valid here; expected {setting?.Expected ?? "a word"}");
            }

            if ((setting is null || name == ContainerSettings.Shares) && texts.Select(text => UnknownVariable(text, GivenToInstance(spec).Concat(spec.Environment.Keys), hasVars)).FirstOrDefault(problem => problem is not null) is { } unknown)
            {
                yield return new SpecProblem(path, unknown);
            }
        }
    }
}
