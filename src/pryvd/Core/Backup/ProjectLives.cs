using Pryvd.Model.Components;

namespace Pryvd.Backup;

/// <summary>
/// Tells apart the projects that have had one name. A purge ends a life, and the next life is known by the log index of that purge
/// (<see cref="ComponentTables.EmptyFrom"/>).
/// </summary>
/// <param name="backups">The backups of one cluster.</param>
/// <param name="currentOf">Returns the life that a component name has now, or null if it is not known to be in use.</param>
internal sealed class ProjectLives(IEnumerable<StoredBackup> backups, Func<string, long?> currentOf)
{
    private readonly ILookup<string?, long> _recorded = backups
        .Where(backup => backup.Life is not null)
        .DistinctBy(backup => (backup.Subject, backup.Life))
        .ToLookup(backup => StoredBackup.ComponentOf(backup.Subject), backup => backup.Life!.Value);

    /// <summary>Sets <see cref="StoredBackup.IsOfOtherLife"/> in the backups of one cluster.</summary>
    public static List<StoredBackup> Mark(IReadOnlyList<StoredBackup> backups, string cluster, Func<string, long?> currentOf)
    {
        var lives = new ProjectLives(backups.Where(backup => backup.Cluster == cluster), currentOf);
        return [.. backups.Select(backup => backup with { IsOfOtherLife = backup.Cluster == cluster && lives.IsOther(backup) })];
    }

    public static Func<string, long?> CurrentIn(ComponentTables running) =>
        name => running.Components.GetValueOrDefault(name)?.EmptyFrom;

    /// <summary>An old backup may record no life. The generation is a log index, so it shows which life had begun by then.</summary>
    public long LifeOf(StoredBackup backup)
    {
        if (StoredBackup.ComponentOf(backup.Subject) is not { } component)
        {
            return 0;
        }

        var known = _recorded[component].Append(currentOf(component) ?? 0);
        return backup.Life ?? known.Where(life => life <= backup.Generation).DefaultIfEmpty().Max();
    }

    public bool IsOther(StoredBackup backup) =>
        StoredBackup.ComponentOf(backup.Subject) is { } component && currentOf(component) is { } life && LifeOf(backup) != life;
}
