using Pryvd.Model;
using Pryvd.Model.Notices;

namespace Pryvd.Api;

/// <summary>What nodes say of their own machines. Each knows of itself also without a leader, and before the others.</summary>
internal static class TroubleNotices
{
    /// <param name="state">As this node has it.</param>
    /// <param name="self">This node.</param>
    /// <param name="own">What keeps it from working as it should.</param>
    public static IEnumerable<Notice> Of(ClusterState state, NodeId self, NodeTrouble? own) =>
        (own is null ? [] : (Notice[])[new Notice(AlertCode.DiskProblem, $"node/{state.Nodes.Find(self)?.Name}", own.Text)])
            .Concat(state.Nodes.Living.Where(node => node.Id != self && node.Trouble is not null).Select(node => new Notice(AlertCode.DiskProblem, $"node/{node.Name}", node.Trouble!.Text)));
}
