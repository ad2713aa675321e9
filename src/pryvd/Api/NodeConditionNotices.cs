using Pryvd.Model;
using Pryvd.Model.Alerts;

namespace Pryvd.Api;

/// <summary>
/// Reports the faults that nodes detect on their own machines. This node's own fault is read locally, so it is shown even without
/// a leader.
/// </summary>
internal static class NodeConditionNotices
{
    /// <param name="own">This node's current fault, or null.</param>
    public static IEnumerable<Notice> Collect(ClusterState state, NodeId self, NodeCondition? own) =>
        (
            own is null ? [] : (Notice[])[new Notice(AlertCode.DiskProblem, $"node/{state.Nodes.Find(self)?.Name}", own.Text)]
        ).Concat(
            state
                .Nodes.Active.Where(node => node.Id != self && node.Condition is not null)
                .Select(node => new Notice(AlertCode.DiskProblem, $"node/{node.Name}", node.Condition!.Text))
        );
}
