using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>Decides which local paths a pull replaces. It reads and changes nothing.</summary>
internal sealed class PullPlan(FolderStates states, ConflictChoice choice)
{
    /// <summary>Whether the local folder may be an outdated copy, whose files the cluster has deleted on purpose.</summary>
    public bool MayBeOutdated { get; init; }

    /// <summary>The paths that get their live state, which may be a deletion.</summary>
    public List<string> Taken { get; } = [];

    /// <summary>The paths with a local change that has not been sent.</summary>
    public List<string> Kept { get; } = [];

    /// <summary>The paths in which the user has chosen the local change. They count as edits of the live state.</summary>
    public List<string> Overruled { get; } = [];

    public List<string> Conflicts { get; } = [];

    /// <param name="live">The fingerprints of all live paths.</param>
    public void Decide(IReadOnlyDictionary<string, string> live, DatabasePaths databases)
    {
        var isEmpty = states.IsEmpty;
        var differing =
            from path in states.Local.Keys.Union(live.Keys).Order(StringComparer.Ordinal)
            let file = states.Describe(path)
            let state = live.GetValueOrDefault(path, MountedFile.Absent)
            where file.Local != state
            let database = databases.DatabaseOf(path)
            group (Path: path, Comparison: Compare(file, state, isEmpty, database is not null)) by (
                database is null,
                database ?? path
            );

        // The files of a database are taken together or not at all.
        foreach (var unit in differing)
        {
            ListOf([.. unit.Select(item => item.Comparison).Distinct()]).AddRange(unit.Select(item => item.Path));
        }
    }

    private List<string> ListOf(FileComparison[] comparisons) =>
        comparisons switch
        {
            [FileComparison.NoLocalChange] => Taken,
            [FileComparison.LocalChange] => Kept,
            _ when choice.PrefersCluster => Taken,
            _ when choice.PrefersLocal => Overruled,
            _ => Conflicts,
        };

    private FileComparison Compare(MountedFile file, string live, bool isEmpty, bool isDatabase)
    {
        // A deletion that no deploy would send is no edit.
        if (file.Local == MountedFile.Absent && (isEmpty || isDatabase || file.Sent == MountedFile.Absent))
        {
            return FileComparison.NoLocalChange;
        }

        return MayBeOutdated && !file.HasRecord ? FileComparison.Conflict : file.Compare(live);
    }
}
