using Pryv.Consensus;
using Pryvd.Model.Copies;

namespace Pryvd.Model.Components;

/// <summary>Data that an instance left on a node when it was removed. It goes back there, also when the node is silent at first (invariant 11).</summary>
/// <param name="Since">Index of the command that removed the instance.</param>
/// <param name="Job">As <see cref="Assignment.HomeJob"/>.</param>
/// <param name="WasPrimary">Whether it was the copy that had all.</param>
/// <param name="From">As <see cref="Assignment.HomeFrom"/>.</param>
public sealed record LeftHome(InstanceId Instance, NodeId Node, LogIndex Since, long Job = 0, bool WasPrimary = false, long From = 0)
{
    public RollbackData Rollback { get; init; } = RollbackData.None;

    /// <summary>The node that still has the instance's standby; null for none.</summary>
    public NodeId? Standby { get; init; }

    public DataHistory History { get; init; } = DataHistory.None;
}
