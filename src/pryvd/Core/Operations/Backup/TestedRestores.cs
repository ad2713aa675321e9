using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>
/// Tracks when a backup of each instance was last downloaded and verified. The times are stored in
/// <see cref="ClusterState.Backups"/>.
/// </summary>
public static class TestedRestores
{
    public static string KeyOf(InstanceId instance) => $"tested/{instance.First}";

    /// <summary>
    /// Returns the cluster time at which a backup of the instance was last tested or restored successfully, or 0.
    /// </summary>
    public static long LastMs(ClusterState state, InstanceId instance) => state.Backups.GetValueOrDefault(KeyOf(instance));
}
