namespace Pryvd.Model.Components;

/// <summary>Marks a component as a clone, which started with a copy of another component's data.</summary>
/// <param name="Of">The original component. The clone also sees the variables of the original.</param>
public sealed record CloneSpec(string Of)
{
    /// <summary>
    /// Whether the clone is isolated, which means that it cannot open network connections or write outside its own folders.
    /// </summary>
    public bool IsIsolated { get; init; } = true;

    /// <summary>Whether the original component has replicas. If so, the clone runs as a primary without followers.</summary>
    public bool IsPrimary { get; init; }

    /// <summary>
    /// The fixed port numbers of the original component. An isolated clone listens on these ports in its own network. The node
    /// forwards an automatically assigned port to each of them.
    /// </summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = new SortedDictionary<string, int>(StringComparer.Ordinal);
}
