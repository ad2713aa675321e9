namespace Pryvd.Model.Components;

/// <summary>The counts that an operator sets with <c>component scale</c>. They outlast a rollback of the program.</summary>
internal static class ScaledCounts
{
    /// <param name="part">The part whose number of processes is set, or empty for the number of instances.</param>
    public static ComponentSpec With(ComponentSpec spec, string part, int count)
    {
        if (part.Length == 0)
        {
            return spec with { Count = count };
        }

        IReadOnlyList<PartSpec> parts =
        [
            .. spec.Parts.Select(other => other.Name == part ? other with { Count = count } : other),
        ];
        var isSum = Resources.Sum(spec.Parts) == spec.Resources;
        return spec with { Parts = parts, Resources = isSum ? Resources.Sum(parts) : spec.Resources };
    }

    /// <summary>Returns the spec that a rollback restores, with each count whose latest change was a scale.</summary>
    /// <param name="version">The version to which <paramref name="target"/> belongs.</param>
    public static ComponentSpec Keep(ComponentTables running, long version, ComponentSpec target)
    {
        var history = running.Versions.ForComponent(target.Name).Where(item => item.Version >= version).ToList();
        if (!history.Exists(item => item.IsScale) || running.Components.GetValueOrDefault(target.Name) is not { } current)
        {
            return target;
        }

        var kept = target;
        foreach (var part in target.Parts.Select(part => part.Name).Prepend(""))
        {
            var (_, latest) = history
                .Zip(history.Skip(1))
                .LastOrDefault(pair => CountOf(pair.First.Spec, part) != CountOf(pair.Second.Spec, part));
            if (latest is { IsScale: true } && CountOf(latest.Spec, part) is { } count && !target.OnEachNode)
            {
                kept = With(kept, part, count);
            }
        }

        // If nothing else differs, the user wants to take back the scale itself.
        return SpecJson.Write(kept) == current.SpecJson || SpecRules.Validate(kept).Count > 0 ? target : kept;
    }

    private static int? CountOf(ComponentSpec spec, string part) =>
        part.Length == 0 ? spec.Count : spec.Parts.FirstOrDefault(other => other.Name == part)?.Count;
}
