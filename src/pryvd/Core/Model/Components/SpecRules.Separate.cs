using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>Validation of parts with replicas or an archive.</summary>
public static partial class SpecRules
{
    private static IEnumerable<SpecError> ReplicatedParts(ComponentSpec spec) =>
        from part in spec.Parts
        where part.Replicas != 1 || part.Archives
        let reason = WhyNotSeparate(spec, part)
        where reason is not null
        select part.Replicas == 1
            ? new SpecError($"parts.{part.Name}.archive", $"{part.Name} cannot have an archive: {reason}")
            : new SpecError($"parts.{part.Name}.replicas", $"{part.Name} cannot have replicas: {reason}");

    internal static string? WhyNotSeparate(ComponentSpec spec, PartSpec part)
    {
        if (IsOutOfRange(part.Replicas, 1, ComponentSpec.MaxReplicas))
        {
            return $"'replicas' must be from 1 to {ComponentSpec.MaxReplicas}, including the primary";
        }

        if (PostgresReplicas.FindObstacle(part) is { } obstacle)
        {
            return obstacle;
        }

        if (spec.Count != 1 || spec.IsReplicated || spec.Schedule is not null || spec.Cloned is not null)
        {
            return $"{spec.Name} must be a single instance, without 'replicas' or 'schedule' of its own, and not a clone";
        }

        if (part.Count != 1 || part.Nodes != 1 || part.IsCache || RunOnce.AppliesTo(part))
        {
            return "remove its 'count', 'scale', 'nodes' and 'cache', and give it 'restart: always'";
        }

        if (part.Network.Length > 0 || part.Address.Length > 0 || spec.Parts.Any(other => other.Network == part.Name))
        {
            return "it needs a network of its own, without a fixed address";
        }

        if (FindUnsupportedHook(spec, part) is { } hookError)
        {
            return hookError;
        }

        if (spec.EffectiveUpdatePolicy.RollsBackData)
        {
            return "'rollback: data' would not include the database; remove it";
        }

        if (!IsFullName(MemberNames.Create(spec.Name, part.Name)))
        {
            return $"the names of the project and the service together must be shorter than {SpecLimits.NameCharacters} characters";
        }

        var own = part.Folders.Values.Select(folder => folder.Split('/')[0]).ToList();
        var sharing = spec.Parts.FirstOrDefault(other =>
            other.Name != part.Name && other.Folders.Values.Any(folder => own.Contains(folder.Split('/')[0]))
        );
        return sharing is null ? null : $"it shares a volume with {sharing.Name}, which may run on another node";
    }

    private static string? FindUnsupportedHook(ComponentSpec spec, PartSpec part)
    {
        var own = spec.Hooks.Where(hook => hook.Value.Part == part.Name).Select(hook => hook.Key);
        if (own.FirstOrDefault(hook => hook is not (HookNames.Delete or HookNames.Anonymize)) is { } name)
        {
            return $"its only own hooks may be '{HookNames.Delete}' and '{HookNames.Anonymize}'; move '{name}' to another service";
        }

        if (spec.Hooks.GetValueOrDefault(HookNames.Delete) is not { } delete)
        {
            return null;
        }

        if (delete.Part != part.Name)
        {
            return $"after a restore, it must delete erased users before {delete.Part} can connect; move the hook "
                + $"'{HookNames.Delete}' to {part.Name}";
        }

        return spec.Hooks.ContainsKey(HookNames.Import)
            ? $"a failed restore of a single user could not be undone; remove the hook '{HookNames.Import}'"
            : null;
    }
}
