using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>A file or folder that may differ on the standby.</summary>
/// <param name="Counterpart">The standby's file before the catch-up, or null if the catch-up has created an empty one.</param>
internal sealed record FileToCompare(Node Node, ListedFile? Counterpart)
{
    /// <summary>Whether a rename or a link may have brought another file to this path, on either side.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>The only parts that may differ, or null for all.</summary>
    public ChangedRanges? Ranges { get; init; }

    /// <summary>The offset before which the differences are queued.</summary>
    public long From { get; set; }

    public long StandbyBytes => Node.Kind.IsRegular ? Counterpart?.Size ?? 0 : 0;
}

/// <summary>A folder that only the standby has.</summary>
/// <param name="Path">Where it is now.</param>
internal sealed record SurplusFolder(string Path, ListedFile Listed)
{
    public bool IsEmptied { get; set; }
}

/// <summary>
/// The state of a catch-up, which outlives a connection. It has the folders whose entries are not compared yet, but nothing
/// below them, so its size does not follow that of the tree. <see cref="NodeTable.Gate"/> guards it.
/// </summary>
/// <param name="start">The position at which the catch-up began.</param>
internal sealed class CatchUpPlan(NodeTable nodes, long stream, long start) : IDisposable
{
    /// <summary>New files wait until the comparisons are done, because the standby can then apply what it receives.</summary>
    private const int MaxWaitingCopies = 5_000;

    private const int MaxFilesPerStep = 256;

    private readonly Stack<FileToCompare> _comparisons = [];
    private readonly Stack<FileToCompare> _copies = [];
    private readonly Dictionary<Node, FileToCompare> _pending = [];
    private readonly HashSet<Node> _kept = [];
    private long _temporaryNames;

    public long Start => start;

    /// <summary>Null if everything must be compared.</summary>
    public required ContentFilter? Filter { get; init; }

    public CatchUpProgress Progress { get; set; } = new(Files: 0, Bytes: 0);

    /// <summary>One folder, or files whose hashes are requested together. An item stays here until it is done.</summary>
    public Queue<FileToCompare> Current { get; } = [];

    /// <summary>The temporary names of folders that the service has moved below a pending folder.</summary>
    public Dictionary<Node, string> Parked { get; } = [];

    /// <summary>Folders that wait under a temporary name to be reused or removed.</summary>
    public List<SurplusFolder> Surplus { get; } = [];

    /// <summary>The surplus folders that are being removed, each below its remaining subfolders.</summary>
    public Stack<SurplusFolder> Removing { get; } = [];

    /// <summary>The standby's inode for each file with several names that the standby already had.</summary>
    public Dictionary<Node, ulong> LinkedInodes { get; } = [];

    /// <summary>The standby's inodes with several names that belong to a file now.</summary>
    public HashSet<ulong> ClaimedInodes { get; } = [];

    public IEnumerable<FileToCompare> MissingFolders => _pending.Values.Where(folder => folder.Counterpart is null);

    /// <summary>Whether the rest of the plan refers to the files that the standby had before.</summary>
    public bool NeedsPreviousTree => _comparisons.Count + Surplus.Count + Removing.Count > 0 || Current.Any(ReadsCounterpart);

    public bool HasComparisons => _comparisons.Count > 0;

    /// <summary>A folder is pending from now on: changes below it are not streamed.</summary>
    public void Add(FileToCompare file)
    {
        file.Node.Holds++;
        (ReadsCounterpart(file) ? _comparisons : _copies).Push(file);
        if (file.Node.Kind.IsFolder)
        {
            _pending[file.Node] = file;
        }
    }

    public FileToCompare? FindPending(Node folder) => _pending.GetValueOrDefault(folder);

    public void EndPending(Node folder) => _pending.Remove(folder);

    /// <summary>Keeps a node in the table, with all its known names, until the catch-up ends.</summary>
    public void Keep(Node node) => node.Holds += _kept.Add(node) ? 1 : 0;

    public string NewTemporaryName() => $"{TreePath.UnnamedPrefix}{stream}-{start}-{++_temporaryNames}";

    /// <summary>Starts to remove the surplus folders, unless a comparison may still find a use for them.</summary>
    public bool BeginRemoval()
    {
        if (HasComparisons)
        {
            return false;
        }

        Surplus.ForEach(Removing.Push);
        Surplus.Clear();
        return true;
    }

    /// <summary>Fills <see cref="Current"/> if it is empty, and returns whether it has items.</summary>
    public bool Advance()
    {
        var source = HasComparisons && _copies.Count <= MaxWaitingCopies ? _comparisons : _copies;
        if (Current.Count > 0 || !source.TryPop(out var first))
        {
            return Current.Count > 0;
        }

        Current.Enqueue(first);
        while (
            !first.Node.Kind.IsFolder
            && Current.Count < MaxFilesPerStep
            && source.TryPeek(out var next)
            && !next.Node.Kind.IsFolder
        )
        {
            Current.Enqueue(source.Pop());
        }

        return true;
    }

    public void FinishFile()
    {
        Progress = Progress with { Files = Progress.Files + 1 };
        Release(Current.Dequeue().Node);
    }

    public void Dispose()
    {
        using var table = nodes.Gate.EnterScope();
        nodes.Plan = null;
        nodes.Log.EndWatch();
        foreach (var node in Current.Concat(_comparisons).Concat(_copies).Select(file => file.Node).Concat(_kept))
        {
            Release(node);
        }
    }

    private static bool ReadsCounterpart(FileToCompare file) =>
        file.Node.Kind.IsFolder ? file.Counterpart is not null : file.StandbyBytes > 0;

    private void Release(Node node)
    {
        node.Holds--;
        nodes.DropIfUnused(node);
    }
}
