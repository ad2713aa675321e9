using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>Records in <see cref="ClusterState.Backups"/> when a backup of an instance was last fetched and checked.</summary>
public static class TestedRestores
{
    public static string KeyOf(InstanceId instance) => $"tested/{instance.First}";

    /// <summary>Returns the cluster time of the last successful test or restore, or 0.</summary>
    public static long LastMs(ClusterState state, InstanceId instance) => state.Backups.GetValueOrDefault(KeyOf(instance));
}
