using Pryv.Consensus.Observers;

namespace Simulation.Observers;

/// <summary>One node of the run: its applied index, its upstream, its children and its traffic counters.</summary>
internal sealed class TreeNodeState(TreeNode node)
{
    public TreeNode Node { get; } = node;

    public bool IsUp { get; set; } = true;

    public long Applied { get; set; }

    public string? Upstream { get; set; }

    public long LastFrameAt { get; set; }

    /// <summary>Counts the streams that the node has opened, so that frames from an earlier stream can be ignored.</summary>
    public int Stream { get; set; }

    public UpstreamChoice Choice { get; } = new();

    public HashSet<string> Children { get; } = new(StringComparer.Ordinal);

    public long Messages { get; private set; }

    public long Bytes { get; private set; }

    public int MaxChildren { get; set; }

    /// <summary>Counts a sent or received message.</summary>
    public void Count(int bytes)
    {
        Messages++;
        Bytes += bytes;
    }

    public void ResetCounts() => (Messages, Bytes) = (0, 0);
}
