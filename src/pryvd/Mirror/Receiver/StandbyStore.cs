using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// The files of one standby: the tree, and beside it the journal, the history and the state. The journal may be appended to at
/// any time; all other calls must come one at a time.
/// </summary>
internal sealed class StandbyStore : IDisposable
{
    public const string WorkSuffix = ".mirror";

    private const string StateName = "state";
    private const string DivergedName = "diverged";
    private const string FirstCopyName = "first-copy";

    private readonly Descriptor _work;
    private readonly BatchApplier _applier;

    /// <param name="path">The tree. It may already contain files, which the first catch-up reuses.</param>
    public StandbyStore(string path)
    {
        using var parent = Descriptor.OpenPath(System.IO.Path.GetDirectoryName(path)!, Posix.Folder);
        Path = path;
        var name = System.IO.Path.GetFileName(path);
        if (!parent.Has(name))
        {
            // The tree was promoted or deleted, and the records beside it describe nothing.
            parent.RemoveAll(name + WorkSuffix);
        }

        using var tree = parent.EnsureFolder(name);
        using var work = parent.EnsureFolder(name + WorkSuffix);
        if (!work.TryLock())
        {
            throw new IOException("another process has opened the standby");
        }

        History = new History(work.EnsureFolder(History.FolderName));
        History.AttachTo(tree);
        Journal = new Journal(work.EnsureFolder("journal"));
        (Tree, _work) = (tree.Share(), work.Share());
        Unstored = new UnstoredFiles(_work, Damage, RecordSkip);
        _applier = new BatchApplier(_work, Tree, Journal, History, Unstored, Damage, Commit);
    }

    public string Path { get; }

    public Descriptor Tree { get; }

    public Journal Journal { get; }

    public History History { get; }

    public DamageLog Damage { get; } = new();

    public UnstoredFiles Unstored { get; }

    public ScrubChecker Scrub => _applier.Scrub;

    public StandbyState State { get; private set; } = StandbyState.Empty;

    /// <summary>The point that the history keeps until the daemon has taken it over, or null.</summary>
    public DivergedPoint? Diverged { get; private set; }

    /// <summary>The catch-up in the journal, while it has no connection.</summary>
    public UnfinishedCatchUp? Unfinished { get; set; }

    /// <summary>The position that a promotion would reach.</summary>
    public long Position => State.IsCatchingUp ? State.Applied.Position : Journal.Received;

    /// <summary>The size of the changes that wait to be applied.</summary>
    public long BacklogBytes => State.IsCatchingUp ? 0 : Journal.Received - State.Applied.Position;

    /// <summary>Whether the tree has been neither moved nor deleted.</summary>
    public bool IsInPlace()
    {
        using var found = Directory.Exists(Path) ? Descriptor.OpenPath(Path, Posix.Folder) : null;
        return found?.Stat().Id == Tree.Stat().Id;
    }

    /// <summary>Reads the files after a start or a failure. Nothing may append to the journal meanwhile.</summary>
    public void Recover()
    {
        try
        {
            Diverged = CheckedFile.Read(_work, DivergedName, (ref reader) =>
                new DivergedPoint(reader.Read<long>(), reader.Read<long>(), reader.Rest.IsEmpty ? null : reader.ReadText())
            );
        }
        catch (InvalidDataException damage)
        {
            MirrorLog.Write($"{Path} no longer keeps its state from before a difference: {damage.Message}.");
            UnpinDiverged();
        }

        UnfinishedCatchUp? firstCopy;
        try
        {
            State = CheckedFile.Read(_work, StateName, StandbyState.Decode) ?? StandbyState.Empty;
            _applier.Recover(State.Applied);
            firstCopy = State.IsComplete || Unstored.SkipsAs is not null ? null : ReadFirstCopy();
        }
        catch (InvalidDataException damage)
        {
            firstCopy = null;
            State = State with { CompleteFrom = StandbyState.Never };
            DiscardJournal(damage.Message);
        }

        DiscardCatchUp();
        Journal.Recover(State.Applied, () =>
        {
            MirrorLog.Write($"The journal of {Path} is damaged, and has lost flushed changes.");
            Damage.Add(DamageKind.Journal);
            Store(State.WithoutStream());
            firstCopy = null;
        });
        Unfinished = firstCopy;
        if (State.IsComplete && Journal.Received < State.CompleteFrom)
        {
            DiscardJournal("the journal is incomplete");
        }
    }

    /// <summary>Applies the changes that were received so far, and returns the place that the tree has then.</summary>
    /// <exception cref="InvalidDataException">They cannot be applied. The caller continues with <see cref="DiscardJournal"/>.</exception>
    public Checkpoint Apply()
    {
        if (State.IsCatchingUp)
        {
            return State.Applied;
        }

        var end = Journal.Seal();
        while (State.Applied.Segment < end.Segment)
        {
            _applier.ApplyNext(State.Applied, end.Segment);
        }

        return State.Applied.Position == end.Position ? end : throw new InvalidDataException("the journal is damaged");
    }

    /// <summary>Makes the files that a new standby has found in its tree promotable, so that its catch-up keeps them until it ends.</summary>
    public void MarkComplete(long timeMs, string standbyId)
    {
        if (State == StandbyState.Empty)
        {
            Store(State with { Applied = State.Applied with { TimeMs = timeMs }, CompleteFrom = 0, StandbyId = standbyId });
            Journal.Reset(State.Applied);
        }
    }

    /// <summary>Starts a catch-up on a tree that has all earlier changes.</summary>
    public void BeginCatchUp(long position)
    {
        var applied = Apply();
        var start = applied with { Position = position };
        Store(
            State.IsComplete ? State with { Applied = applied, IsCatchingUp = true } : State with { Applied = start, Stream = 0 }
        );
        Journal.Reset(start);
    }

    /// <summary>Lets another process continue a first copy that no longer needs the tree from before it.</summary>
    public void RememberFirstCopy(long stream, long start, long timeMs)
    {
        if (!State.IsComplete)
        {
            CheckedFile.Write(_work, FirstCopyName, new ByteWriter().Write(stream).Write(start).Write(timeMs));
        }
    }

    /// <param name="start">The position at which the catch-up began.</param>
    public void EndCatchUp(long stream, long start, string standbyId)
    {
        ForgetFirstCopy();
        Journal.Flush();
        Unstored.HasSkipped = false;
        var applied = State.IsCatchingUp ? State.Applied with { Position = start } : State.Applied;
        Store(new StandbyState(applied, stream, CompleteFrom: Journal.Received, IsCatchingUp: false, standbyId));
    }

    public void DiscardCatchUp()
    {
        Unfinished = null;
        ForgetFirstCopy();
        if (State.IsCatchingUp)
        {
            Journal.Reset(State.Applied);
            Store(State with { IsCatchingUp = false });
        }
    }

    /// <summary>Falls back to the tree as it is. The sender then compares all files.</summary>
    public void DiscardJournal(string reason)
    {
        MirrorLog.Write($"{Path} discards its journal: {reason}.");
        ForgetFirstCopy();
        var isHalfApplied = _applier.HasPlan;
        var isComplete = !isHalfApplied && State.Applied.Position >= State.CompleteFrom;
        Store(
            State.WithoutStream() with
            {
                IsCatchingUp = true,
                CompleteFrom = isComplete ? State.CompleteFrom : StandbyState.Never,
            }
        );
        if (isHalfApplied)
        {
            History.Clear();
        }

        if (_applier.Misfit is not { } misfit)
        {
            Damage.Add(DamageKind.Journal);
        }
        else if (isComplete)
        {
            PinDiverged(Journal.TimeMs, misfit);
        }

        _applier.CleanUp();
        DiscardCatchUp();
    }

    /// <summary>Keeps the tree's present state, which may be better than the data that is about to overwrite it.</summary>
    public void PinDiverged(long nowMs, string path)
    {
        if (Diverged is null || !History.Points.Contains(Diverged.Point))
        {
            var pinned = new DivergedPoint(History.Add(nowMs), State.Applied.TimeMs, path);
            CheckedFile.Write(_work, DivergedName, new ByteWriter().Write(pinned.Point).Write(pinned.TimeMs).WriteText(path));
            Diverged = pinned;
        }
    }

    public void UnpinDiverged()
    {
        _work.RemoveAll(DivergedName);
        _work.Flush();
        Diverged = null;
    }

    /// <summary>Makes the next connection compare all files.</summary>
    public void RequireComparison() => Store(State with { StandbyId = "" });

    /// <summary>Lets other programs change the tree.</summary>
    public void ReleaseTree()
    {
        RequireComparison();
        var metadata = Metadata.From(Tree);
        History.MoveToTrash(Tree, Tree.Names().FindAll(TreePath.IsUnnamed));
        Tree.Names().FindAll(TreePath.IsUnnamed).ForEach(name => Tree.Remove(name));
        Unstored.MoveInto(Tree);
        metadata.ApplyTo(Tree);
        History.UnlinkLiveFiles();
        Journal.DeleteSpares();
    }

    public void Dispose()
    {
        Journal.Dispose();
        History.Dispose();
        Tree.Dispose();
        _work.Dispose();
    }

    private UnfinishedCatchUp? ReadFirstCopy() =>
        CheckedFile.Read(_work, FirstCopyName, (ref reader) =>
            new UnfinishedCatchUp(
                reader.Read<long>(),
                reader.Read<long>(),
                reader.Read<long>(),
                null,
                new TreeListing(Tree, null)
            )
        );

    private void ForgetFirstCopy()
    {
        if (_work.Has(FirstCopyName))
        {
            _work.Remove(FirstCopyName);
            _work.Flush();
        }
    }

    /// <summary>Only a promotion keeps the writes that it skips, and it may be repeated.</summary>
    private void RecordSkip()
    {
        var stream = State.Stream != 0 ? State.Stream : State.SetAsideStream;
        Store(State.WithoutStream() with { SetAsideStream = Unstored.IsPromoting ? stream : 0 });
    }

    /// <summary>A tree that lacks a write must not get a time after that write.</summary>
    private void Commit(Checkpoint applied) =>
        Store(State with { Applied = Unstored.HasSkipped ? applied with { TimeMs = State.Applied.TimeMs } : applied });

    private void Store(StandbyState state)
    {
        CheckedFile.Write(_work, StateName, state.Encode());
        State = state;
    }
}
