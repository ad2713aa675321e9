namespace Pryvd.Model.Components;

/// <summary>
/// The instances that have data on a node, whether or not they are still assigned to it. A node sends the full list to each
/// leader once, and afterwards only its hash.
/// </summary>
/// <param name="Hash">Distinguishes this list from any other. 0 for an empty list.</param>
/// <param name="Instances">Also empty if only the hash was sent.</param>
public sealed record HomeList(long Hash, IReadOnlyList<InstanceId> Instances)
{
    public static readonly HomeList Empty = new(0, []);

    /// <summary>Placeholder for a node that has not scanned its data folders yet.</summary>
    public static readonly HomeList NotScanned = new(-1, []);

    public bool IsKnown => Hash == 0 || Instances.Count > 0;

    /// <summary>
    /// Returns the list to store after a new report from the same node. If the report contains only a hash that matches, the
    /// current list is kept. Otherwise the reported list replaces it.
    /// </summary>
    public HomeList Merge(HomeList reported) => !reported.IsKnown && reported.Hash == Hash ? this : reported;
}
