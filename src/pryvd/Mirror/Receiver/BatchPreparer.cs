using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Does the part of a batch that leaves the tree unchanged: it writes the new files into the staging folder, links the existing
/// ones there, and saves their old content for the history.
/// </summary>
/// <param name="undo">The newest point of the history, if there is one.</param>
internal sealed class BatchPreparer(
    Descriptor tree,
    Descriptor staging,
    ExtentWriter writer,
    UndoRecord? undo,
    UnstoredFiles unstored,
    Checkpoint end
)
{
    private readonly BatchPlan _plan = new(end);
    private readonly HashSet<BatchFile> _staged = [];
    private readonly HashSet<BatchFile> _reachable = [];
    private readonly Dictionary<BatchFile, HardLinks> _hardLinks = [];

    public BatchPlan Prepare(Batch batch)
    {
        PlanNewNames(batch.Root);
        foreach (var file in batch.Originals.Where(file => file is { IsChanged: true, Kind.IsFolder: true }))
        {
            undo?.SaveFolder(file);
            PlanOldNames(file);
        }

        foreach (var (file, links) in _hardLinks)
        {
            PlanHardLinks(file, links);
        }

        foreach (var file in batch.Originals.Where(file => file is { IsChanged: true, Kind.IsFolder: false, Links: > 0 }))
        {
            using var original = tree.OpenBelow(file.Original!.Path);
            undo?.SaveFile(file, original);
            _plan.Patches.Add((StageForPatch(file), file.Size, file.Metadata, [.. file.Extents.All]));
            _plan.Spaces.Add(file.Space);
        }

        _plan.Detached.Sort((left, right) => right.Path.Length.CompareTo(left.Path.Length));
        return _plan;
    }

    private static string StagedName(BatchFile file) => $"{file.Number}";

    private void PlanNewNames(BatchFile root)
    {
        var pending = new Stack<(string Path, BatchFile Folder, bool HasMoved)>([("", root, false)]);
        while (pending.TryPop(out var item))
        {
            if (item.Folder.IsChanged || item.HasMoved)
            {
                _plan.Folders.Add((item.Path, item.Folder.Metadata));
            }

            foreach (var (name, (before, after)) in item.Folder.Entries.Where(entry => entry.Value.After is not null))
            {
                var path = TreePath.Join(item.Path, name);
                _reachable.Add(after!);
                if (HardLinksOf(after!) is { } links)
                {
                    (after == before ? links.Kept : links.Added).Add(path);
                }
                else if (after != before)
                {
                    _plan.Attached.Add((path, StageNew(after!, path)));
                }

                if (after!.Kind.IsFolder)
                {
                    pending.Push((path, after, after != before));
                }
            }
        }
    }

    private void PlanOldNames(BatchFile folder)
    {
        foreach (var (name, (before, after)) in folder.Entries)
        {
            if (before is null || before == after)
            {
                continue;
            }

            // A file may lose several names, but a folder has only one.
            var staged = before.Kind.IsFolder ? StagedName(before) : $"old-{_plan.Detached.Count}";
            _plan.Detached.Add((TreePath.Join(folder.Original!.Path, name), staged));
            HardLinksOf(before)?.Detached.Add(staged);
            if (!_reachable.Contains(before) && undo?.Includes(before.Original!.Inode) == true)
            {
                _plan.Trashed.Add(staged);
            }
        }
    }

    /// <summary>Returns null for a file with only one name.</summary>
    private HardLinks? HardLinksOf(BatchFile file)
    {
        if (file.Kind.IsFolder || (file.Links <= 1 && file.Original is not { Links: > 1 }))
        {
            return null;
        }

        return _hardLinks.GetValueOrDefault(file) ?? (_hardLinks[file] = new HardLinks());
    }

    /// <summary>
    /// The file may have as many names as its file system allows. Its staged names therefore move into the tree, and only the
    /// remaining names are links. These steps come last, when all folders are in place.
    /// </summary>
    private void PlanHardLinks(BatchFile file, HardLinks links)
    {
        List<string> staged = file.Original is null ? [StageNew(file, links.Path!)] : links.Detached;
        foreach (var (index, path) in links.Added.Index())
        {
            _plan.Attached.Add((path, index < staged.Count ? BatchPlan.Moved + staged[index] : BatchPlan.InTree + links.Path));
        }
    }

    private string StageForPatch(BatchFile file)
    {
        var links = _hardLinks.GetValueOrDefault(file);
        if (links?.Path is { } path)
        {
            return BatchPlan.InTree + path;
        }

        try
        {
            return Stage(file);
        }
        catch (PosixException failure) when (failure.Error == Errno.TooManyLinks && links?.Detached is [var detached, ..])
        {
            // A repeated patch must still find this name. The history can use any of the others.
            _plan.Trashed.Remove(detached);
            return detached;
        }
    }

    private string StageNew(BatchFile file, string path)
    {
        try
        {
            return Stage(file);
        }
        catch (PosixException failure) when (file.Original is null && unstored.MaySkip(failure))
        {
            unstored.Skip(path, failure, writer, file.Extents.All);
            return StagedName(file);
        }
    }

    /// <summary>An existing folder cannot be linked. It arrives in the staging folder when it is detached.</summary>
    private string Stage(BatchFile file)
    {
        var name = StagedName(file);
        if (!_staged.Add(file))
        {
            return name;
        }

        if (file.Original is null)
        {
            using var created = staging.Create(name, file.Kind);
            undo?.Exclude(created.Stat().Inode);
            if (file.Kind.IsRegular)
            {
                writer.Write(created, file.Size, file.Extents.All);
                file.Space.ApplyAfterWrites(created);
            }

            if (!file.Kind.IsFolder)
            {
                file.Metadata.ApplyTo(created);
            }
        }
        else if (!file.Kind.IsFolder)
        {
            using var original = tree.OpenBelow(file.Original.Path);
            staging.Link(name, original);
        }

        return name;
    }

    /// <summary>The names that the batch has seen of a file that has several.</summary>
    private sealed class HardLinks
    {
        public List<string> Kept { get; } = [];

        public List<string> Added { get; } = [];

        /// <summary>The staged names of those that leave the tree.</summary>
        public List<string> Detached { get; } = [];

        /// <summary>A path that exists before any link is made, or null if all these names leave the tree.</summary>
        public string? Path => Kept.Concat(Added).FirstOrDefault();
    }
}
