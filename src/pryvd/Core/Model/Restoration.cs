using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Model;

/// <summary>Records that the cluster was rebuilt from its backups on new machines.</summary>
/// <param name="StateMs">When the backup of the cluster state was made.</param>
/// <param name="DrillOf">For a drill, the label of the original cluster's backups. Otherwise empty.</param>
public sealed record Restoration(long StateMs, string DrillOf)
{
    public const string SurvivorAdvice =
        "A surviving node may have newer data than the backups: continue from it with 'pryvd raft recover', or switch it off "
        + "permanently. To rehearse a restore, use spare machines and --drill.";

    /// <summary>The backup that each instance is restored from. Replicas are listed under the id of the first one.</summary>
    public ImmutableSortedDictionary<InstanceId, (string Id, long TimeMs)> Backups { get; init; } =
        ImmutableSortedDictionary<InstanceId, (string, long)>.Empty;

    /// <summary>The components that are stopped only until their data is restored.</summary>
    public IReadOnlyList<string> Waiting { get; init; } = [];

    /// <summary>The version of its project that wrote the data of each instance, where that is known.</summary>
    public ImmutableSortedDictionary<InstanceId, long> Versions { get; init; } =
        ImmutableSortedDictionary<InstanceId, long>.Empty;

    /// <summary>The components that the restore does not start, because their data was written by a later version.</summary>
    public IReadOnlyList<string> Outdated { get; init; } = [];

    public bool IsFinished { get; init; }

    public bool IsDrill => DrillOf.Length > 0;

    /// <summary>
    /// Whether the instance is still to be restored from its backup. Such an instance has not run on the new machines. The
    /// restore resets the lineage of all instances, so any other lineage means that the instance has been given data.
    /// </summary>
    public static bool AwaitsData(ClusterState state, Assignment assignment) =>
        state.Cluster?.Restoration is { IsFinished: false } restoration
        && assignment is { HomeMade: true, History.Lineage: 0, Role: not InstanceRole.Follower }
        && restoration.Backups.ContainsKey(assignment.Instance.First);

    /// <summary>Returns the name of the cluster that a drill creates.</summary>
    public static string DrillName(string cluster)
    {
        const string suffix = "-drill";
        return cluster[..Math.Min(cluster.Length, Names.MaxName - suffix.Length)] + suffix;
    }
}
