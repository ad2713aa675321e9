namespace Pryvd.Planning;

/// <summary>Counts the instances of one component on each node and in each failure domain, while a plan moves them.</summary>
internal sealed class SpreadTally
{
    private readonly string[] _keys;
    private readonly Dictionary<(string Key, string? Value), int> _counts = [];

    public SpreadTally(IReadOnlyList<string> spread, IEnumerable<NodeSlot> slots)
    {
        _keys = [Tags.Node, .. spread];
        foreach (var slot in slots)
        {
            Add(slot, 1);
        }
    }

    /// <summary>Whether the move makes no node and no domain more crowded than the one that it leaves.</summary>
    public bool Allows(NodeSlot from, NodeSlot to) =>
        Array.TrueForAll(_keys, key => Tags.ValueOf(from, key) == Tags.ValueOf(to, key) || Count(key, to) < Count(key, from));

    public void Move(NodeSlot from, NodeSlot to)
    {
        Add(from, -1);
        Add(to, 1);
    }

    private int Count(string key, NodeSlot slot) => _counts.GetValueOrDefault((key, Tags.ValueOf(slot, key)));

    private void Add(NodeSlot slot, int count)
    {
        foreach (var key in _keys.Distinct())
        {
            _counts[(key, Tags.ValueOf(slot, key))] = Count(key, slot) + count;
        }
    }
}
