using Pryvd.Model;

namespace Pryvd.Agent.Runner;

/// <summary>The orphaned data that this node has found, shared with the code that reports it to operators.</summary>
internal sealed class OrphanedDataList
{
    private volatile IReadOnlyList<NodeWarning> _all = [];

    public IReadOnlyList<NodeWarning> All
    {
        get => _all;
        set => _all = value;
    }
}
