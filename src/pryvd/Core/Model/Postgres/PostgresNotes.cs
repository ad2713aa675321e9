using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Postgres;

/// <summary>Builds the notes on a project's PostgreSQL services that a deploy plan shows.</summary>
public static class PostgresNotes
{
    /// <param name="spec">The new spec in its stored form.</param>
    public static IEnumerable<string> For(ClusterState state, ComponentSpec spec)
    {
        var whole = spec.WithAllParts();
        var before = state.Running.Components.GetValueOrDefault(spec.Name)?.Spec.WithAllParts().Parts ?? [];
        var hasBackups = spec.Backup && BackupSettings.From(state.Vars).To.Length > 0;
        foreach (var part in whole.Parts.Where(PostgresImage.IsDatabase))
        {
            if (
                before.Any(old =>
                    old.Name == part.Name && old.Image?.Id != part.Image?.Id && !PostgresImage.IsMajorChange(old, part)
                )
            )
            {
                yield return $"If the new image of {part.Name} sorts text differently, its text indexes are rebuilt, and queries wait for that.";
            }

            if (part.IsReplicated && before.Any(old => old.Name == part.Name && !old.IsReplicated))
            {
                yield return $"Replicas do not have the rows of unlogged tables, so a failover of {part.Name} empties them.";
            }
            else if (part is { Archives: true, IsReplicated: false } && !hasBackups)
            {
                yield return $"{part.Name} archives nothing while {spec.Name} has no backups; 'pryvd backup setup' enables them.";
            }
            else if (hasBackups && !part.RunsApart && CanRunApart(whole, part))
            {
                yield return $"With 'x-pryvd: {{ archive: true }}', {part.Name} can be restored to any second, not only to a backup.";
            }
        }
    }

    private static bool CanRunApart(ComponentSpec whole, PartSpec part) =>
        SpecRules.WhyNotSeparate(whole, part) is null && PostgresImage.FindObstacle(part, config: null) is null;
}
