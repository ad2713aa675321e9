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

        var lifecycle = LifecycleErrors(spec, LifecycleCommand.PostStart, spec.PostStart, hasVars)
            .Concat(LifecycleErrors(spec, LifecycleCommand.PreStop, spec.PreStop, hasVars));
        foreach (var error in lifecycle)
        {
            yield return error;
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

    private static IEnumerable<SpecError> LifecycleErrors(
        ComponentSpec spec,
        string key,
        IReadOnlyList<LifecycleCommand> steps,
        bool hasVars
    )
    {
        if (steps.Count > 0 && spec.Image is null)
        {
            return [new SpecError(key, $"'{key}' runs in a container, so it belongs beside an 'image'")];
        }

        return steps.SelectMany(
            (step, i) =>
                Command(
                    spec,
                    $"{key}[{i}].command",
                    step.Command,
                    VariablesOfInstance(spec).Concat(spec.Environment.Keys).Concat(step.Environment.Keys),
                    hasVars
                )
        );
    }
}
