using Pryvd.Model;

namespace Pryvd.Agent.Runner;

/// <summary>What this node found of data that instances left here, for all who tell people of it.</summary>
internal sealed class LeftData
{
    private volatile IReadOnlyList<NodeWarning> _all = [];

    public IReadOnlyList<NodeWarning> All { get => _all; set => _all = value; }
}
