using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Moves the tree from one place in the journal to a later one. The tree is untouched until a plan is stored, and a stored plan
/// is finished after any interruption.
/// </summary>
/// <param name="commit">Durably records the place that the tree has reached.</param>
internal sealed class BatchApplier(
    Descriptor work,
    Descriptor tree,
    Journal journal,
    History history,
    UnstoredFiles unstored,
    DamageLog damage,
    Action<Checkpoint> commit
)
{
    public const string StagingName = "staging";

    private const int MaxSegments = 8;
    private const string PlanName = "plan";

    /// <summary>The plan gets this name once the old names are detached. That step must not remove the new ones.</summary>
    private const string DetachedPlanName = "plan-detached";

    /// <summary>Whether some names of a file have become a copy, which later changes through other names would miss.</summary>
    private bool _hasSplitLinks;

    public ScrubChecker Scrub { get; } = new(tree);

    /// <summary>The path of the change that did not fit the tree, if that ended the last batch.</summary>
    public string? Misfit { get; private set; }

    /// <summary>Whether a batch may have changed the tree without finishing.</summary>
    public bool HasPlan => work.Has(PlanName) || work.Has(DetachedPlanName);

    /// <summary>Applies the next segments before a given one.</summary>
    public void ApplyNext(Checkpoint start, long endSegment)
    {
        using var segments = new OpenSegments(journal, start.Segment);
        var (batch, end) = (new Batch(tree, segments.Get, Scrub), start);
        try
        {
            for (var source = 0; source < MaxSegments && end.Segment < endSegment; source++)
            {
                end = Journal.Read(segments.Get(source), end, (changes, offset) => batch.Add(changes, source, offset));
            }
        }
        finally
        {
            Misfit = batch.FailedPath;
        }

        if (_hasSplitLinks)
        {
            unstored.RecordLoss();
        }

        var writer = new ExtentWriter(segments.Get);
        using (var staging = work.EnsureFolder(StagingName))
        {
            MakeRoom(batch.NewFiles);
            var plan = Prepare(undo => new BatchPreparer(tree, staging, writer, undo, unstored, end).Prepare(batch));
            work.FlushDisk();
            CheckedFile.Write(work, PlanName, plan.Encode());
            Execute(plan, staging, writer);
        }

        CleanUp();
        for (var segment = start.Segment; segment < end.Segment; segment++)
        {
            journal.Release(segment);
        }
    }

    /// <summary>Finishes or discards a batch that was interrupted.</summary>
    public void Recover(Checkpoint applied)
    {
        var plan = CheckedFile.Read(work, PlanName, BatchPlan.Decode)
            ?? CheckedFile.Read(work, DetachedPlanName, BatchPlan.Decode);
        if (plan?.End.Segment > applied.Segment)
        {
            work.Flush();
            using var segments = new OpenSegments(journal, applied.Segment);
            using var staging = work.OpenFolder(StagingName);
            Execute(plan, staging, new ExtentWriter(segments.Get));
        }

        CleanUp();
    }

    public void CleanUp()
    {
        work.RemoveAll(PlanName);
        work.RemoveAll(DetachedPlanName);
        using var staging = work.EnsureFolder(StagingName);
        staging.Names().ForEach(staging.RemoveAll);
    }

    /// <summary>Deleted files keep their inodes for as long as the history has them.</summary>
    private void MakeRoom(int newFiles)
    {
        while (history.TryGiveWay(inodes: newFiles)) { }

        if (DiskSpace.IsShort(tree, reserves: 0, inodes: newFiles))
        {
            throw new PosixException(Errno.NoSpace, $"creating {newFiles} files");
        }
    }

    /// <summary>A batch that is possible only without the history ends the history.</summary>
    private BatchPlan Prepare(Func<UndoRecord?, BatchPlan> prepare)
    {
        try
        {
            using var undo = history.OpenNewest();
            var plan = prepare(undo);
            undo?.Store();
            return plan;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException && history.Points.Count > 0)
        {
            CleanUp();
            if (DiskSpace.IsCause(failure))
            {
                history.Abandon(failure);
            }

            var plan = prepare(null);
            history.Abandon(failure);
            return plan;
        }
    }

    private void Execute(BatchPlan plan, Descriptor staging, ExtentWriter writer)
    {
        if (plan.Detached.Count > 0 && work.Has(PlanName))
        {
            plan.Detached.ForEach(step => Detach(step.Path, staging, step.Staged));
            work.FlushDisk();
            work.Rename(PlanName, work, DetachedPlanName);
            work.Flush();
        }

        var surplusLinks = new List<(string Path, string Staged)>();
        foreach (var step in plan.Attached)
        {
            try
            {
                Attach(step.Path, staging, step.Staged);
            }
            catch (PosixException failure) when (failure.Error == Errno.TooManyLinks && unstored.IsPromoting)
            {
                surplusLinks.Add(step);
            }
            catch (PosixException failure) when (unstored.MaySkip(failure))
            {
                unstored.Skip(step.Path, failure, writer, []);
            }
        }

        foreach (var (index, (staged, size, metadata, extents)) in plan.Patches.Index())
        {
            using var source = OpenParentOf(staged, staging, out var name);
            var status = source.Find(name) ?? throw new InvalidDataException("a staged file is missing");
            try
            {
                using var file = source.Open(name, status.Type, Posix.ReadWrite);
                if (status.Type == FileType.Regular)
                {
                    var space = plan.Spaces.ElementAtOrDefault(index);
                    space?.ApplyBeforeWrites(file);
                    writer.Write(file, size, extents);
                    space?.ApplyAfterWrites(file);
                }

                metadata.ApplyTo(file);
            }
            catch (PosixException failure) when (unstored.MaySkip(failure))
            {
                unstored.Skip(
                    tree.Walk().FirstOrDefault(entry => entry.Status.Inode == status.Inode).Path ?? "",
                    failure,
                    writer,
                    extents
                );
            }
        }

        foreach (var names in surplusLinks.GroupBy(step => step.Staged, step => step.Path))
        {
            SplitLinks(names, staging, names.Key);
        }

        foreach (var (path, metadata) in plan.Folders)
        {
            try
            {
                using var folder = tree.OpenFolder(path);
                metadata.ApplyTo(folder);
            }
            catch (PosixException failure) when (unstored.MaySkip(failure))
            {
                unstored.Skip(path, failure, writer, []);
            }
        }

        history.MoveToTrash(staging, plan.Trashed);
        work.FlushDisk();
        commit(plan.End);
    }

    /// <summary>Gives the names that a file cannot take to copies of it.</summary>
    private void SplitLinks(IEnumerable<string> paths, Descriptor staging, string staged)
    {
        const string copyName = "copy";
        using var source = OpenParentOf(staged, staging, out var name);
        var status = source.Find(name) ?? throw new InvalidDataException("a staged file is missing");
        using var original = source.Open(name, status.Type);
        foreach (var group in paths.Chunk(Math.Max(1, (int)status.Links - 1)))
        {
            staging.RemoveAll(copyName);
            using var copy = staging.Create(copyName, source.KindOf(name, status));
            if (status.Type == FileType.Regular)
            {
                new ExtentWriter(_ => original).Write(
                    copy,
                    status.Size,
                    ExtentWriter.DataIn(original, new Extent(0, status.Size), 0)
                );
            }

            Metadata.From(original).ApplyTo(copy);
            work.FlushDisk();
            Array.ForEach(group, path => Attach(path, staging, copyName));
            damage.Add(DamageKind.LinksSplit, group[0]);
            _hasSplitLinks = true;
        }
    }

    private void Detach(string path, Descriptor staging, string staged)
    {
        if (!staging.Has(staged))
        {
            var (parent, name) = TreePath.Split(path);
            using var folder = tree.OpenFolder(parent);
            folder.Rename(name, staging, staged);
        }
    }

    private void Attach(string path, Descriptor staging, string staged)
    {
        var (parent, name) = TreePath.Split(path);
        using var folder = tree.OpenFolder(parent);
        if (folder.Has(name))
        {
            return;
        }

        if (staged.StartsWith(BatchPlan.Moved, StringComparison.Ordinal))
        {
            staging.Rename(staged[BatchPlan.Moved.Length..], folder, name);
            return;
        }

        using var source = OpenParentOf(staged, staging, out var sourceName);
        using var file = source.Open(sourceName, Posix.PathOnly);
        if (file.Stat().Type == FileType.Folder)
        {
            staging.Rename(staged, folder, name);
            return;
        }

        try
        {
            folder.Link(name, file);
        }
        catch (PosixException failure) when (failure.Error == Errno.TooManyLinks && history.HasInTrash(file.Stat().Inode))
        {
            history.Abandon(failure);
            folder.Link(name, file);
        }
    }

    private Descriptor OpenParentOf(string staged, Descriptor staging, out string name)
    {
        if (!staged.StartsWith(BatchPlan.InTree, StringComparison.Ordinal))
        {
            name = staged;
            return staging.Share();
        }

        (var parent, name) = TreePath.Split(staged[BatchPlan.InTree.Length..]);
        return tree.OpenFolder(parent);
    }

    private sealed class OpenSegments(Journal journal, long first) : IDisposable
    {
        private readonly Descriptor?[] _files = new Descriptor?[MaxSegments];

        public Descriptor Get(int source) => _files[source] ??= journal.OpenSegment(first + source);

        public void Dispose() => Array.ForEach(_files, file => file?.Dispose());
    }
}
