namespace Pryvd.Model.Components;

/// <summary>Validation of additional systemd unit settings.</summary>
public static partial class SpecRules
{
    private static IEnumerable<SpecProblem> Unit(ComponentSpec spec, bool hasVars)
    {
        if (spec.Unit.Count > 0 && spec.Driver != Driver.Systemd)
        {
            yield return new SpecProblem("unit", $"these are settings of systemd, but the driver is {spec.Driver.Word()}; add 'driver: systemd', or remove unit");
        }

        foreach (var (name, texts) in spec.Unit)
        {
            var path = $"unit.{name}";
            if (!SystemdSettings.All.Contains(name, StringComparer.Ordinal))
            {
                yield return new SpecProblem(path, SystemdSettings.KeyFor(name) is { } key
                    ? $"this setting is controlled by the component's key '{key}'; set it there"
                    : $"'{Clip.To(name, 64)}' is not a unit setting that a component can have.{Nearest.Hint(Clip.To(name, 64), SystemdSettings.All)}");
            }
            else if (texts.Count == 0 || texts.Count > MostTexts || (texts.Count > 1 && !SystemdSettings.IsList(name)))
            {
                yield return new SpecProblem(path, SystemdSettings.IsList(name) ? $"this setting takes 1 to {MostTexts} values" : "this setting takes exactly one value");
            }
            else if (SystemdSettings.WordsOf(name) is { } words && !words.Contains(texts[0]))
            {
                yield return new SpecProblem(path, $"'{Clip.To(texts[0], 64)}' is not valid here; use one of {string.Join(", ", words)}{(texts[0] == "oneshot" ? ". For a program that exits when it is done, write 'run: once'" : "")}");
            }

            if (texts.Any(text => text.Length > SpecLimits.ArgumentCharacters || !SystemdSettings.IsOneLine(text)))
            {
                yield return new SpecProblem(path, $"a value must be one line of at most {SpecLimits.ArgumentCharacters} characters, and must not end with a backslash");
            }

            if (texts.Select(text => UnknownVariable(text, GivenToInstance(spec).Concat(spec.Environment.Keys), hasVars)).FirstOrDefault(problem => problem is not null) is { } unknown)
            {
                yield return new SpecProblem(path, unknown);
            }
        }
    }
}
