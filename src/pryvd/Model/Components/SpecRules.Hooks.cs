namespace Pryvd.Model.Components;

/// <summary>Validation of hooks.</summary>
public static partial class SpecRules
{
    private static readonly string[] GivenToHooks = [InstanceVariables.Hook, InstanceVariables.User];

    private static IEnumerable<SpecProblem> Hooks(ComponentSpec spec, bool hasVars)
    {
        if (spec.Hooks.ContainsKey(HookNames.Release) && (spec.IsReplicated || spec.Schedule is not null))
        {
            yield return new SpecProblem($"hooks.{HookNames.Release}", "a component with replicas or a schedule cannot have the hook release; move the hook to another component that uses this one");
        }

        foreach (var (name, hook) in spec.Hooks)
        {
            if (!HookNames.All.Any(known => known.Name == name))
            {
                yield return new SpecProblem($"hooks.{name}", $"'{Clip.To(name, 64)}' is not a known hook; the hooks are {string.Join(", ", HookNames.All.Select(known => known.Name))}");
            }

            foreach (var problem in Command(spec, $"hooks.{name}.command", hook.Command, GivenToInstance(spec).Concat(spec.Environment.Keys).Concat(GivenToHooks), hasVars))
            {
                yield return problem;
            }

            if (Time($"hooks.{name}.timeout", hook.TimeoutMs, SpecLimits.SecondMs, SpecLimits.DayMs) is { } time)
            {
                yield return time;
            }
        }
    }
}
