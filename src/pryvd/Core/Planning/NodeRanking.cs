namespace Pryvd.Planning;

/// <summary>Orders nodes by free capacity: by score, then by the number of instances, then by name. Nodes that await a reboot come last.</summary>
internal static class NodeRanking
{
    public static int CompareFreeCapacity(NodeSlot x, NodeSlot y)
    {
        if (x.AwaitsReboot != y.AwaitsReboot)
        {
            return x.AwaitsReboot ? 1 : -1;
        }

        var score = y.Score.CompareTo(x.Score);
        var instances = score != 0 ? score : x.Instances.CompareTo(y.Instances);
        return instances != 0 ? instances : string.CompareOrdinal(x.Node.Name, y.Node.Name);
    }
}

/// <summary>A node on which an instance could be placed.</summary>
/// <param name="OnNode">Number of the component's instances on the node.</param>
/// <param name="InDomains">
/// How many of the component's instances share each failure domain (such as datacenter or rack) with this node. Largest domain
/// first.
/// </param>
internal sealed record Candidate(NodeSlot Slot, int OnNode, IReadOnlyList<int> InDomains);
