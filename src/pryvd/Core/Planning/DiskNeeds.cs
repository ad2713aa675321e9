using Pryvd.Model;
using Pryvd.Model.Components;
using MirrorSize = Pryv.V1.MirrorSize;

namespace Pryvd.Planning;

/// <summary>Says how much disk space the second copy of a project and its history need.</summary>
internal static class DiskNeeds
{
    /// <summary>Smaller data is not worth a sentence, and the size of a new project says nothing yet.</summary>
    private const long MinStatedBytes = 1 << 20;

    /// <summary>Returns the sizes that the nodes have measured, by instance. They measure only mirrored data.</summary>
    public static Dictionary<string, MirrorSize> ReportedIn(PlanInput input)
    {
        Health.StoredData? DataOn(NodeId node, InstanceId instance) =>
            input.View.Find(node)?.Space?.Data.GetValueOrDefault(instance);

        var sizes =
            from assignment in input.Running.Assignments.All
            let size = DataOn(assignment.Node, assignment.Instance)?.Size
            where size is not null
            let history = DataOn(assignment.Standby ?? assignment.Node, assignment.Instance)?.HistoryBytes
            select KeyValuePair.Create(
                $"{assignment.Instance}",
                new MirrorSize { Bytes = size.Value.Bytes, HistoryBytes = history ?? 0 }
            );
        return sizes.ToDictionary(StringComparer.Ordinal);
    }

    public static bool WantsCopy(ClusterState state, ComponentSpec spec) => Standbys.IntervalMs(state.Settings, spec) > 0;

    /// <summary>Returns nothing without a second copy, or while the size is unknown.</summary>
    /// <param name="sizes">The sizes by instance.</param>
    public static IEnumerable<string> Describe(
        ClusterState state,
        ComponentSpec spec,
        IReadOnlyDictionary<string, MirrorSize> sizes
    )
    {
        var own = spec.Instances().Select(instance => sizes.GetValueOrDefault($"{instance}")).OfType<MirrorSize>().ToList();
        var (bytes, historyBytes) = (own.Sum(size => size.Bytes), own.Sum(size => size.HistoryBytes));
        if (!WantsCopy(state, spec) || bytes < MinStatedBytes)
        {
            yield break;
        }

        // A standby with an interval fills a second tree while the first one stays complete.
        var needed = Standbys.IsContinuous(spec)
            ? $"about {Quantities.FormatApproximateSize(bytes)}"
            : $"up to {Quantities.FormatApproximateSize(2 * bytes)}";
        var hours = SettingRule.StandbyHistoryHours.Read(state.Vars);
        var measured =
            historyBytes >= MinStatedBytes ? $", at present about {Quantities.FormatApproximateSize(historyBytes)}" : "";
        var history =
            hours > 0
                ? $" Its history also needs the space of what {spec.Name} overwrites or deletes in {hours} h{measured}."
                : "";
        yield return $"The second copy of {spec.Name} needs {needed} of disk space on another node.{history}";
    }
}
