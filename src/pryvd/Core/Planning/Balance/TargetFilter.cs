using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Rules out most of the nodes that <see cref="MoveRules.FindSteps"/> would refuse for an instance. A cluster that cannot be
/// balanced tests millions of pairs, so this gives no reason, and tests the tags of equivalent nodes once.
/// </summary>
/// <param name="withData">The nodes that already have the instance's data.</param>
/// <param name="spec">The instance's spec, with the constraint that its data's residency adds.</param>
internal sealed class TargetFilter(NodeSlot[] withData, bool mayMove, ComponentSpec spec)
{
    private readonly TagConstraint[] _nodeNames = [.. spec.Constraints.Where(Tags.IsNodeNameConstraint)];
    private readonly Dictionary<NodeClass, bool> _classes = [];

    public static bool AllAllow(List<TargetFilter> filters, NodeSlot target)
    {
        foreach (var filter in filters)
        {
            if (!filter.Allows(target))
            {
                return false;
            }
        }

        return true;
    }

    private bool Allows(NodeSlot target)
    {
        foreach (var slot in withData)
        {
            if (slot == target)
            {
                return true;
            }
        }

        foreach (var constraint in _nodeNames)
        {
            if (!Tags.Meets(target, constraint))
            {
                return false;
            }
        }

        return mayMove && target.HasRoomFor(spec.Resources) && Allows(target.Class!);
    }

    private bool Allows(NodeClass nodes)
    {
        if (!_classes.TryGetValue(nodes, out var isAllowed))
        {
            _classes[nodes] = isAllowed = nodes.Meets(spec);
        }

        return isAllowed;
    }
}
