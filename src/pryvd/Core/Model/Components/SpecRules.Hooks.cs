namespace Pryvd.Model.Components;

/// <summary>Validation of hooks.</summary>
public static partial class SpecRules
{
    private static readonly string[] HookVariables = [InstanceVariables.Hook, InstanceVariables.User];

    private static IEnumerable<SpecError> Hooks(ComponentSpec spec, bool hasVars)
    {
        if (spec.Hooks.ContainsKey(HookNames.Release) && (spec.IsReplicated || spec.Schedule is not null))
        {
            yield return new SpecError(
                $"hooks.{HookNames.Release}",
                "a component with replicas or a schedule cannot have a 'release' hook; move the hook to a component "
                    + "that depends on this one"
            );
        }

        foreach (var (name, hook) in spec.Hooks)
        {
            if (!HookNames.All.Any(known => known.Name == name))
            {
                yield return new SpecError(
                    $"hooks.{name}",
                    $"'{Clip.To(name, 64)}' is not a known hook; the hooks are {string.Join(", ", HookNames.All.Select(known => known.Name))}"
                );
            }

            foreach (
                var error in Command(
                    spec,
                    $"hooks.{name}.command",
                    hook.Command,
                    VariablesOfInstance(spec).Concat(spec.Environment.Keys).Concat(HookVariables),
                    hasVars
                )
            )
            {
                yield return error;
            }

            if (Time($"hooks.{name}.timeout", hook.TimeoutMs, SpecLimits.SecondMs, SpecLimits.DayMs) is { } time)
            {
                yield return time;
            }
        }
    }
}
