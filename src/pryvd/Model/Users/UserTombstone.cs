using Pryvd.Model.Components;

namespace Pryvd.Model.Users;

/// <summary>
/// Records that a user was removed from an instance or moved away. Backups and standbys of the instance may still contain the
/// user's data, and may be restored later.
/// </summary>
/// <param name="Key">The key of the <see cref="UserName"/>.</param>
/// <param name="Name">The user's name, which is passed to the hook.</param>
/// <param name="RemovedAt">Log position of the removal, in a form that sorts as text.</param>
/// <param name="TimeMs">Cluster time of the removal.</param>
/// <param name="IsDeletionPending">
/// Whether the instance still had the user's data after the removal. This happens if the instance was not running or stored a
/// read replica.
/// </param>
public sealed record UserTombstone(
    InstanceId Instance,
    string Key,
    string Name,
    string RemovedAt,
    long TimeMs,
    bool IsDeletionPending
)
{
    /// <summary>Creates the summary tombstone that replaces all pruned tombstones of an instance.</summary>
    public static UserTombstone Unnamed(InstanceId instance, string removedAt, long beforeMs) =>
        new(
            instance,
            "",
            "removed users whose names the cluster no longer records",
            removedAt,
            beforeMs,
            IsDeletionPending: true
        );

    public bool IsUnnamed => Key.Length == 0;
}
