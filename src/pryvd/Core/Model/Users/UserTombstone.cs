using Pryvd.Model.Components;

namespace Pryvd.Model.Users;

/// <summary>
/// Records that a user was removed from an instance or moved away. Backups and standbys of the instance may still contain the
/// user's data, and may be restored later.
/// </summary>
/// <param name="Key">The lookup key of the user's name (see <see cref="UserName"/>).</param>
/// <param name="Name">The user's name, which is passed to the hook that deletes the user's data.</param>
/// <param name="RemovedAt">Log position of the removal, in a form that sorts as text.</param>
/// <param name="TimeMs">Cluster time of the removal.</param>
/// <param name="IsDeletionPending">
/// True if the user's data was not deleted when the user was removed. This happens if the instance was not running, or if it held
/// only a read replica of the data.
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
    /// <summary>
    /// Creates one summary record that replaces an instance's old records of removed users when those are deleted.
    /// </summary>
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
