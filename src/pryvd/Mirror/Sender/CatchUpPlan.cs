namespace Pryvd.Mirror.Sender;

/// <summary>The files that a catch-up must still compare. It outlives a connection, so that the next one can continue.</summary>
internal sealed class CatchUpPlan : IDisposable
{
    private readonly NodeTable _nodes;
    private readonly List<FileToCompare> _files;

    /// <summary>The caller is within <see cref="NodeTable.WithAllNames"/>. The table keeps those names until the plan is disposed.</summary>
    public CatchUpPlan(NodeTable nodes, long start, List<FileToCompare> files, int totalFiles)
    {
        (_nodes, Start, _files, TotalFiles) = (nodes, start, files, totalFiles);
        nodes.Pin();
    }

    /// <summary>The position at which the catch-up began.</summary>
    public long Start { get; }

    /// <summary>Includes the files that have needed no comparison.</summary>
    public int TotalFiles { get; }

    /// <summary>The offset in the first remaining file before which all differences are queued.</summary>
    public long Offset { get; set; }

    private int Next { get; set; }

    public List<FileToCompare> Remaining() =>
        [.. _files.Skip(Next).Select((file, index) => index == 0 ? file with { From = Offset } : file)];

    public void FinishFile() => (Next, Offset) = (Next + 1, 0);

    public void Dispose() => _nodes.Unpin();
}
