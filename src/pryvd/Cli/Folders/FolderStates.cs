using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>The local and the recorded state of each path in a mounted folder.</summary>
internal sealed record FolderStates(
    IReadOnlyDictionary<string, LocalFile> Local,
    IReadOnlyDictionary<string, SentFile> Sent,
    IReadOnlyDictionary<string, FetchedFile> Fetched
)
{
    public IEnumerable<string> Paths => Local.Keys.Union(Sent.Keys).Union(Fetched.Keys);

    /// <summary>Whether the folder is missing or has no files, as in a fresh clone.</summary>
    public bool IsEmpty => Local.Values.All(file => file.Fingerprint == MountedFile.Folder);

    /// <summary>Whether the whole folder was pulled or pushed, so that the record lists every file that the checkout has had.</summary>
    public bool IsPulled => Fetched.ContainsKey("");

    public SentFile SentOf(string path) => Sent.GetValueOrDefault(path, SentFile.None);

    public MountedFile Describe(string path)
    {
        var (sent, fetched) = (SentOf(path), Fetched.GetValueOrDefault(path));
        var local = Local.GetValueOrDefault(path)?.Fingerprint ?? MountedFile.Absent;
        if (fetched is null && local == MountedFile.Absent && (sent.IsAdopted || IsPulled))
        {
            // Another checkout has sent a file that this one has never had.
            return new MountedFile(local, MountedFile.Absent, Fetched: null);
        }

        if (fetched is null || fetched.Id == sent.Fetch)
        {
            return new MountedFile(local, sent.Fingerprint, Fetched: null);
        }

        var isRolledBack = fetched.SentOver == sent.Fingerprint;
        return new MountedFile(
            local,
            sent.Fingerprint,
            isRolledBack ? fetched.Fingerprint : fetched.SentAs ?? fetched.Fingerprint
        );
    }

    /// <summary>Returns the id of the fetch that an edit of a path replaces, or null.</summary>
    public string? FetchOf(string path) => (Fetched.GetValueOrDefault(path) ?? Fetched.GetValueOrDefault(""))?.Id;

    /// <summary>Returns the changes to the checkout's record once edits are sent.</summary>
    public IEnumerable<(string Path, FetchedFile? File)> After(IEnumerable<FileEdit> edits)
    {
        // Sent files can also arrive through version control.
        foreach (
            var (path, file) in Local.Where(item =>
                IsPulled && !Fetched.ContainsKey(item.Key) && SentOf(item.Key).Fingerprint == item.Value.Fingerprint
            )
        )
        {
            yield return (path, new FetchedFile(file.Fingerprint, FetchRecord.NewId()) { IsFromCheckout = true });
        }

        foreach (var edit in edits.Where(edit => FetchOf(edit.Path) is not null))
        {
            var (sent, known) = (
                SentOf(edit.Path),
                Fetched.GetValueOrDefault(edit.Path) ?? new FetchedFile(edit.Before, edit.Record.Fetch) { IsFromCheckout = true }
            );
            yield return (
                edit.Path,
                known with
                {
                    SentAs = edit.After,
                    SentOver = known.Id == sent.Fetch ? known.SentOver : sent.Fingerprint,
                }
            );
        }
    }
}
