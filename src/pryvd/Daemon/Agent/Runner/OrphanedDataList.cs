using Pryvd.Model;

namespace Pryvd.Agent.Runner;

/// <summary>
/// The data folders that instances have left behind on this node. The agent fills the list, and the code that warns operators
/// reads it.
/// </summary>
internal sealed class OrphanedDataList
{
    private volatile IReadOnlyList<NodeWarning> _all = [];

    public IReadOnlyList<NodeWarning> All
    {
        get => _all;
        set => _all = value;
    }
}
