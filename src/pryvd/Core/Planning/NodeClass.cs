using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// A group of nodes that are equivalent for placement: they have equal values for every tag used in placement rules. The nodes
/// are sorted by free capacity.
/// </summary>
internal sealed class NodeClass
{
    private readonly NodeSlot _example;
    private readonly SortedSet<NodeClass> _classes;
    private readonly SortedSet<NodeSlot> _slots = new(FreeCapacityComparer.Instance);

    /// <param name="example">Any node of this group.</param>
    /// <param name="classes">
    /// All node groups, sorted by the free capacity of each group's emptiest node. This group keeps its own position in the set
    /// up to date.
    /// </param>
    public NodeClass(NodeSlot example, SortedSet<NodeClass> classes) => (_example, First, _classes) = (example, example, classes);

    public IEnumerable<NodeSlot> Slots => _slots;

    /// <summary>The node in this group that has the most free capacity.</summary>
    public NodeSlot First { get; private set; }

    public void Add(NodeSlot slot)
    {
        slot.Class = this;
        _classes.Remove(this);
        _slots.Add(slot);
        First = _slots.Min!;
        _classes.Add(this);
    }

    /// <summary>Applies a change to a node, and re-sorts the node in case its free capacity has changed.</summary>
    public void Change(NodeSlot slot, Action<NodeSlot> change)
    {
        _classes.Remove(this);
        _slots.Remove(slot);
        change(slot);
        _slots.Add(slot);
        First = _slots.Min!;
        _classes.Add(this);
    }

    public bool Meets(ComponentSpec spec) =>
        spec.Constraints.All(constraint => Tags.IsNodeNameConstraint(constraint) || Tags.Meets(_example, constraint));

    public string DomainOf(string key) => Tags.ValueOf(_example, key) ?? "";

    public sealed class FreeCapacityComparer : IComparer<NodeSlot>, IComparer<NodeClass>
    {
        public static readonly FreeCapacityComparer Instance = new();

        public int Compare(NodeSlot? x, NodeSlot? y) => NodeRanking.CompareFreeCapacity(x!, y!);

        public int Compare(NodeClass? x, NodeClass? y) => NodeRanking.CompareFreeCapacity(x!.First, y!.First);
    }
}
