namespace Pryvd.Model;

/// <summary>
/// Identifies a node for as long as it has its certificate. The id stays the same if the node loses its disk or gets a new Raft
/// member id.
/// </summary>
public readonly record struct NodeId(string Value)
{
    public override string ToString() => Value;
}
