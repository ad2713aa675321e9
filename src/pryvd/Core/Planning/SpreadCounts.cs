using Pryvd.Model;

namespace Pryvd.Planning;

/// <summary>Counts the instances of one component per node and per failure domain.</summary>
internal sealed class SpreadCounts(IReadOnlyList<string> spread)
{
    private readonly Dictionary<NodeId, int> _nodes = [];
    private readonly Dictionary<string, int>[] _domains =
    [
        .. spread.Select(_ => new Dictionary<string, int>(StringComparer.Ordinal)),
    ];

    public void Add(NodeSlot slot)
    {
        _nodes[slot.Node.Id] = On(slot) + 1;
        for (var i = 0; i < _domains.Length; i++)
        {
            var value = DomainOf(slot, i);
            _domains[i][value] = _domains[i].GetValueOrDefault(value) + 1;
        }
    }

    public int On(NodeSlot slot) => _nodes.GetValueOrDefault(slot.Node.Id);

    /// <summary>
    /// For each level of failure domain, returns the instance count of its least used domain. An example is the count in the
    /// datacenter with the fewest instances.
    /// </summary>
    /// <param name="values">For each level of failure domain, all its values, such as the names of all datacenters.</param>
    public int[] MinPerDomain(IReadOnlyList<string>[] values) =>
        [
            .. _domains.Select(
                (domain, i) => domain.Count < values[i].Count ? 0 : values[i].Min(value => domain.GetValueOrDefault(value))
            ),
        ];

    /// <param name="position">
    /// The position in the component's 'spread' list, such as 0 for 'datacenter' in [datacenter, rack].
    /// </param>
    public int In(int position, string domain) => _domains[position].GetValueOrDefault(domain);

    public IReadOnlyList<int> In(string[] domains) =>
        domains.Length == 0 ? [] : [.. domains.Select((domain, i) => In(i, domain))];

    public IReadOnlyList<int> In(NodeSlot slot) =>
        [.. _domains.Select((domain, i) => domain.GetValueOrDefault(DomainOf(slot, i)))];

    private string DomainOf(NodeSlot slot, int position) => Tags.ValueOf(slot, spread[position]) ?? "";
}
