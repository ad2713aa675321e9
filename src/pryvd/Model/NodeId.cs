namespace Pryvd.Model;

/// <summary>
/// Identifies a node for as long as it has its certificate. The id survives the loss of a disk and a change of member id.
/// </summary>
public readonly record struct NodeId(string Value)
{
    public override string ToString() => Value;
}
