using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>Decides what a deploy does with each path that has changed in a checkout. It reads and changes nothing.</summary>
internal sealed class SendPlan(FolderStates states, ConflictChoice choice)
{
    /// <summary>Whether a path without a record is new. Otherwise the cluster may have got its files in another way.</summary>
    public bool HasCompleteRecord { get; init; }

    /// <summary>Whether the local folder may be an outdated copy, whose files the cluster has deleted on purpose.</summary>
    public bool MayBeOutdated { get; init; }

    public List<FileEdit> Edits { get; } = [];

    /// <summary>The paths that stop the command until a side is chosen.</summary>
    public List<string> Conflicts { get; } = [];

    /// <summary>The changed databases, which stop the command too.</summary>
    public SortedSet<string> Databases { get; } = new(StringComparer.Ordinal);

    /// <summary>The paths that differ, and stay as they are on both sides.</summary>
    public List<string> Unsent { get; } = [];

    /// <summary>The paths whose local change the user has given up.</summary>
    public List<string> Yielded { get; } = [];

    public IEnumerable<FileEdit> Changes => Edits.Where(edit => edit.Before != edit.After);

    /// <param name="live">The live state of each path that has changed locally.</param>
    public void Decide(IReadOnlyDictionary<string, string> live, DatabasePaths databases)
    {
        var changed = live.Select(item => (Path: item.Key, Live: item.Value, File: states.Describe(item.Key)))
            .OrderBy(item => item.Path, StringComparer.Ordinal)
            .ToList();
        var mayBeOutdated =
            MayBeOutdated
            || (
                !HasCompleteRecord && changed.Exists(item => !item.File.HasRecord && databases.DatabaseOf(item.Path) is not null)
            );
        foreach (var (path, state, file) in changed)
        {
            var (comparison, database) = (file.Compare(state), databases.DatabaseOf(path));
            if (comparison == FileComparison.NoLocalChange || (comparison == FileComparison.Equal && database is not null))
            {
                continue;
            }

            var isUnknown = !file.HasRecord && (mayBeOutdated || (!HasCompleteRecord && state != MountedFile.Absent));
            var isDeletion = file.Local == MountedFile.Absent;
            if (comparison == FileComparison.Equal)
            {
                Send(path, state);
            }
            else if (isDeletion && (file.Sent == MountedFile.Absent || database is not null))
            {
                Unsent.Add(path);
            }
            else if (comparison == FileComparison.LocalChange && !isUnknown && database is null)
            {
                Send(path, state);
            }
            else
            {
                Resolve(path, state, database, isUnknown);
            }
        }
    }

    /// <summary>Returns the paths of the bundle, and the sent paths that it leaves out without deleting them.</summary>
    public (HashSet<string> Included, List<string> Kept) Bundle()
    {
        var sent = states.Sent.ToDictionary();
        Edits.ForEach(edit => sent[edit.Path] = edit.Record);
        var changed = Changes.Select(edit => edit.Path).ToHashSet(StringComparer.Ordinal);
        var included = sent.Where(item =>
                states.Local.GetValueOrDefault(item.Key)?.Fingerprint == item.Value.Fingerprint
                && (!item.Value.IsAdopted || changed.Contains(item.Key))
            )
            .SelectMany(item =>
                Enumerable
                    .Range(1, item.Key.Length)
                    .Where(end => end == item.Key.Length || item.Key[end] == '/')
                    .Select(end => item.Key[..end])
            )
            .ToHashSet(StringComparer.Ordinal);
        var kept = sent.Where(item => item.Value is { Fingerprint: not MountedFile.Absent, IsAdopted: false })
            .Select(item => item.Key);
        return (included, [.. kept.Except(included).Order(StringComparer.Ordinal)]);
    }

    private void Resolve(string path, string live, string? database, bool isUnknown)
    {
        if (choice.PrefersCluster)
        {
            Yielded.Add(path);
        }
        else if (database is null && choice.PrefersLocal)
        {
            Send(path, live, isForced: true);
        }
        else if (isUnknown)
        {
            Unsent.Add(path);
        }
        else if (database is not null)
        {
            Databases.Add(database);
        }
        else
        {
            Conflicts.Add(path);
        }
    }

    private void Send(string path, string live, bool isForced = false)
    {
        var (sent, local) = (states.SentOf(path), states.Describe(path).Local);
        var isAdopted =
            local != MountedFile.Absent
            && (sent.IsAdopted || (sent.Fingerprint == MountedFile.Absent && live != MountedFile.Absent));
        var record = new SentFile(local, states.FetchOf(path) ?? sent.Fetch, isAdopted);
        Edits.Add(new FileEdit(path, live, local, record) { IsForced = isForced });
    }
}
