using Pryvd.Model.Users;

namespace Pryvd.Agent.Data;

/// <summary>
/// Finds the removed users who may still have data in an instance's data folder. It compares the folder's metadata file with the
/// cluster's list of removed users. For restored data, the metadata file dates from when the copy was made.
/// </summary>
/// <param name="Removed">
/// The users that were removed from the instance after the log position <see cref="HomeMarker.Left"/>, oldest first.
/// </param>
/// <param name="Find">Finds an existing user by normalized name.</param>
/// <param name="HasCopy">Returns whether the instance stores a read-only copy of the given user's data.</param>
internal sealed record HomeUsers(
    HomeMarker Marker,
    IReadOnlyList<UserTombstone> Removed,
    Func<string, User?> Find,
    Func<string, bool> HasCopy
)
{
    /// <summary>The removed users whose data must be deleted before the instance serves requests, without duplicates.</summary>
    public IReadOnlyList<UserTombstone> UsersToDelete
    {
        get
        {
            // The marker file has no log position if the folder is new or comes from an older pryvd version. Use the folder's
            // creation time instead, to skip users who were removed before it existed.
            var createdMs = Marker.Left.Length > 0 ? 0 : Marker.MadeAt.ToUnixTimeMilliseconds();
            return
            [
                .. Removed
                    .Where(user => Marker.IsReturned || (user.IsDeletionPending && user.TimeMs >= createdMs))
                    .Where(user => user.IsUnnamed ? HasForgotten(user) : ShouldDelete(user))
                    .DistinctBy(user => user.Key),
            ];
        }
    }

    /// <summary>
    /// Whether the data stored under a removed user's name must be deleted. It is kept only if this instance has a current user
    /// with that name who already existed when the data was written.
    /// </summary>
    public bool ShouldDelete(UserTombstone removed) =>
        Find(removed.Key) is not { } current || !IsHere(current, removed) || WasCreatedLater(current, removed);

    /// <summary>
    /// Whether a removed user's name now belongs to a new user of this instance, whose data is not in this folder.
    /// </summary>
    public bool IsNameReused(UserTombstone removed) =>
        Find(removed.Key) is { } current && IsHere(current, removed) && WasCreatedLater(current, removed);

    /// <summary>
    /// Rebuilds the record of a removed user whose name the cluster has discarded. The name comes from the component's own user
    /// list.
    /// </summary>
    /// <param name="unnamed">
    /// The single record that stands for all removed users whose names the cluster no longer stores.
    /// </param>
    /// <param name="key">The user's normalized name.</param>
    public UserTombstone Named(UserTombstone unnamed, string key, string name) =>
        unnamed with
        {
            Key = key,
            Name = name,
            RemovedAt = Marker.Given.Length > 0 ? Marker.Given : unnamed.RemovedAt,
        };

    /// <summary>Returns the data folder's updated metadata after the data of removed users was deleted.</summary>
    /// <param name="until">
    /// The Raft log position up to which removed users' data was deleted. The saved position never decreases.
    /// </param>
    /// <param name="servedUntil">The Raft log position described at <see cref="MarkerAfterServing"/>.</param>
    public HomeMarker MarkerAfterCleanup(string until, string servedUntil) =>
        MarkerAfterServing(servedUntil) with
        {
            Left = string.CompareOrdinal(until, Marker.Left) > 0 ? until : Marker.Left,
            IsReturned = false,
        };

    /// <summary>
    /// Returns the data folder's metadata to write when the instance starts serving requests, even if data of removed users
    /// remains. From then on, new data under a user name belongs to the current user with that name.
    /// </summary>
    /// <param name="servedUntil">
    /// A Raft log position. A user created up to this position owns the data stored under the user's name. For a newer user, that
    /// data may belong to a removed user with the same name.
    /// </param>
    public HomeMarker MarkerAfterServing(string servedUntil) =>
        Marker with
        {
            Given = string.CompareOrdinal(servedUntil, Marker.Given) > 0 ? servedUntil : Marker.Given,
        };

    /// <summary>Whether this data folder may contain a removed user whose name the cluster has forgotten.</summary>
    private bool HasForgotten(UserTombstone unnamed) => string.CompareOrdinal(unnamed.RemovedAt, Marker.Given) > 0;

    private bool IsHere(User current, UserTombstone removed) => current.Home == removed.Instance.Ordinal || HasCopy(current.Key);

    private bool WasCreatedLater(User current, UserTombstone removed) =>
        string.CompareOrdinal(current.CreatedAt, removed.RemovedAt) > 0
        && string.CompareOrdinal(current.CreatedAt, Marker.Given) > 0
        && !IsDeletionReplayed(removed);

    /// <summary>Whether the replayed log has deleted the user, so that any data under the name is that of a later user.</summary>
    private bool IsDeletionReplayed(UserTombstone removed) =>
        !removed.IsDeletionPending && removed.TimeMs <= Marker.ReplayedUntil?.ToUnixTimeMilliseconds();
}
