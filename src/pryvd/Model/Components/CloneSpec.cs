namespace Pryvd.Model.Components;

/// <summary>Marks a component as a clone, which started with a copy of another component's data.</summary>
/// <param name="Of">The original component. The clone also sees the variables of the original.</param>
public sealed record CloneSpec(string Of)
{
    /// <summary>Whether the clone can neither open connections nor write outside its own folders.</summary>
    public bool IsIsolated { get; init; } = true;

    /// <summary>Whether the original has replicas. The clone then runs as a primary without followers.</summary>
    public bool IsPrimary { get; init; }

    /// <summary>
    /// The fixed port numbers of the original. An isolated clone listens on them in its own network, and its node forwards an
    /// automatic port to each.
    /// </summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = new SortedDictionary<string, int>(StringComparer.Ordinal);
}
