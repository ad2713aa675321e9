using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;

namespace Pryvd.Commands;

/// <summary>
/// Refuses the changes after which a part would not find the data that <see cref="SeparateParts"/> keeps apart.
/// </summary>
internal static class SeparatePartRules
{
    /// <param name="spec">The new spec in its stored form.</param>
    public static string? FindObstacle(ClusterState state, ComponentSpec spec)
    {
        var whole = spec.WithAllParts();
        var stored = SeparateParts.StoredOf(state.Running, spec.Name).ToList();
        return stored
            .Select(item => FindLostData(state, whole, item))
            .Concat(spec.Separate.Select(item => FindUnsupported(state, whole, item.Parts[0], stored)))
            .FirstOrDefault(obstacle => obstacle is not null);
    }

    private static string? FindUnsupported(ClusterState state, ComponentSpec whole, PartSpec part, List<ComponentSpec> stored)
    {
        if (SpecRules.WhyNotSeparate(whole, part) is { } reason)
        {
            return $"{part.Name} has or had replicas, and runs apart from the rest of {whole.Name}: {reason}";
        }

        if (state.Cluster?.Network is null)
        {
            var subject = part.Archives ? $"the archive of {part.Name} needs" : $"the replicas of {part.Name} need";
            return $"{subject} the private network; run 'pryvd network enable' first";
        }

        var isNew = !stored.Exists(item => item.Parts[0].Name == part.Name);
        return
            isNew
            && state.Running.Assignments.Find(new InstanceId(whole.Name, 0)) is { } owner
            && state.Nodes.Find(owner.Node) is not { State: NodeState.Ready, Cordoned: false }
            ? $"the first replica of {part.Name} starts on the node of {owner.Instance}, which accepts no instances now. Make that "
                + $"node ready, or move {owner.Instance} first"
            : null;
    }

    private static string? FindLostData(ClusterState state, ComponentSpec whole, ComponentSpec stored)
    {
        var before = stored.Parts[0];
        var folders = PostgresImage.DataMountsOf(before).Select(mount => mount.Value).ToList();
        if (
            whole.Parts.FirstOrDefault(part => part.Name != before.Name && part.Folders.Values.Any(folders.Contains)) is { } other
        )
        {
            return $"{other.Name} would start without the data in '{folders[0]}', which belongs to the replicas of {before.Name}. "
                + $"Keep the name {before.Name}, or give {other.Name} another volume";
        }

        if (whole.Parts.FirstOrDefault(part => part.Name == before.Name) is not { } now)
        {
            return null;
        }

        var isConverted =
            state.Cluster?.ClusterVersion >= FeatureVersions.MajorUpgrades && PostgresImage.IsMajorChange(before, now);
        if (!isConverted && !PostgresImage.HaveSameDataDirectory(before, now))
        {
            return $"the volume and PGDATA of {before.Name} cannot change, because its replicas would copy the old data into the "
                + "new place";
        }

        var primary = state.Running.OrphanedHomes.Values.FirstOrDefault(home =>
            home.WasPrimary && home.Instance.Component == stored.Name
        );
        return primary?.Instance.Copy >= now.Replicas
            ? $"the newest data of {before.Name} is that of {primary!.Instance}. Apply it with 'replicas: {stored.Replicas}' first, "
                + "and lower the number when it is healthy"
            : null;
    }
}
