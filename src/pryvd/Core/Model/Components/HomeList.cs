namespace Pryvd.Model.Components;

/// <summary>
/// The list of instances that have data on a node, whether or not they are still assigned to that node. A node sends the full
/// list to each leader once, and afterwards sends only the list's hash.
/// </summary>
/// <param name="Hash">A hash of the instance list, or 0 for an empty list.</param>
/// <param name="Instances">The instances. Empty if there are none, or if the node sent only the hash.</param>
public sealed record HomeList(long Hash, IReadOnlyList<InstanceId> Instances)
{
    public static readonly HomeList Empty = new(0, []);

    /// <summary>Placeholder for a node that has not scanned its data folders yet.</summary>
    public static readonly HomeList NotScanned = new(-1, []);

    public bool IsKnown => Hash == 0 || Instances.Count > 0;

    /// <summary>
    /// Returns the list to store after a node's report. Keeps the stored list if the report has only a matching hash, and
    /// otherwise uses the reported list.
    /// </summary>
    public HomeList Merge(HomeList reported) => !reported.IsKnown && reported.Hash == Hash ? this : reported;
}
