namespace Pryvd.Model.Components;

/// <summary>Validation of additional systemd unit settings.</summary>
public static partial class SpecRules
{
    private const int MaxUnitValues = 64;
    private const int MaxUnitValueLength = 4_096;

    private static IEnumerable<SpecError> Unit(ComponentSpec spec, bool hasVars)
    {
        if (spec.Unit.Count > 0 && spec.Driver != Driver.Systemd)
        {
            yield return new SpecError(
                "unit",
                $"the 'unit' settings need systemd, but the driver is {spec.Driver.Word()}; add 'driver: systemd', or "
                    + "remove unit"
            );
        }

        foreach (var (name, values) in spec.Unit)
        {
            var path = $"unit.{name}";
            if (!SystemdSettings.All.Contains(name, StringComparer.Ordinal))
            {
                yield return new SpecError(
                    path,
                    SystemdSettings.KeyFor(name) is { } key
                        ? $"this setting is controlled by the component's key '{key}'; set it there"
                        : $"'{Clip.To(name, 64)}' is not a unit setting that a component can "
                            + $"have.{SpellingSuggestion.Hint(Clip.To(name, 64), SystemdSettings.All)}"
                );
            }
            else if (values.Count == 0 || values.Count > MaxUnitValues || (values.Count > 1 && !SystemdSettings.IsList(name)))
            {
                yield return new SpecError(
                    path,
                    SystemdSettings.IsList(name)
                        ? $"this setting takes 1 to {MaxUnitValues} values"
                        : "this setting takes exactly one value"
                );
            }
            else if (SystemdSettings.AllowedValues(name) is { } allowed && !allowed.Contains(values[0]))
            {
                var hint = values[0] == "oneshot" ? ". For a program that exits when it is done, write 'run: once'" : "";
                yield return new SpecError(
                    path,
                    $"'{Clip.To(values[0], 64)}' is not valid here; use one of {string.Join(", ", allowed)}{hint}"
                );
            }

            if (values.Any(text => text.Length > MaxUnitValueLength || !SystemdSettings.IsOneLine(text)))
            {
                yield return new SpecError(
                    path,
                    $"a value must be one line of at most {MaxUnitValueLength} characters, and must not end with a backslash"
                );
            }

            if (
                values
                    .Select(text => UnknownVariable(text, VariablesOfInstance(spec).Concat(spec.Environment.Keys), hasVars))
                    .FirstOrDefault(error => error is not null) is
                { } unknown
            )
            {
                yield return new SpecError(path, unknown);
            }
        }
    }
}
