using Pryvd.Model.Users;

namespace Pryvd.Agent.Data;

/// <summary>
/// Determines which removed users may still have data in an instance's data folder. To do so, compares the folder's marker file
/// with the cluster's records of removed users. If the data was restored from a copy, the marker file describes the data as it
/// was when the copy was made.
/// </summary>
/// <param name="Removed">Users removed from the instance since <see cref="HomeMarker.Left"/>, oldest first.</param>
/// <param name="Find">Looks up an existing user by the lookup key of the user's name.</param>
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
            // The marker file has no log position if the folder is new or if an older pryvd version wrote the file. In that case,
            // use the folder's creation time to skip users who were removed before the folder existed.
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
    /// Whether the data stored under a removed user's name must be deleted. True if the instance holds no current user with that
    /// name, or if the current user was created after the data was written.
    /// </summary>
    public bool ShouldDelete(UserTombstone removed) =>
        Find(removed.Key) is not { } current || !IsHere(current, removed) || WasCreatedLater(current, removed);

    /// <summary>
    /// Whether a new user of this instance has the same name as a removed user, and this folder does not contain the new user's
    /// data.
    /// </summary>
    public bool IsNameReused(UserTombstone removed) =>
        Find(removed.Key) is { } current && IsHere(current, removed) && WasCreatedLater(current, removed);

    /// <summary>
    /// Builds a removal record for a removed user whose name the cluster no longer stores. The name is taken from the component's
    /// own list of users.
    /// </summary>
    /// <param name="unnamed">The record that represents all removed users whose names were discarded.</param>
    /// <param name="key">The lookup key of the name.</param>
    public UserTombstone Named(UserTombstone unnamed, string key, string name) =>
        unnamed with
        {
            Key = key,
            Name = name,
            RemovedAt = Marker.Given.Length > 0 ? Marker.Given : unnamed.RemovedAt,
        };

    /// <summary>Returns the new content of the data folder's marker file after the data of removed users was deleted.</summary>
    /// <param name="until">
    /// Log position up to which the data of removed users has been deleted. The position in the marker file never decreases.
    /// </param>
    /// <param name="servedUntil">See <see cref="MarkerAfterServing"/>.</param>
    public HomeMarker MarkerAfterCleanup(string until, string servedUntil) =>
        MarkerAfterServing(servedUntil) with
        {
            Left = string.CompareOrdinal(until, Marker.Left) > 0 ? until : Marker.Left,
            IsReturned = false,
        };

    /// <summary>
    /// Returns the marker file content to write when the instance starts serving requests, even if data of removed users remains.
    /// From then on, new data under a user name belongs to the existing user with that name, not to a removed user.
    /// </summary>
    /// <param name="servedUntil">
    /// A Raft log position. Users created up to this position are known to own the data stored under their names. For a user
    /// created later, that data may belong to a removed user with the same name.
    /// </param>
    public HomeMarker MarkerAfterServing(string servedUntil) =>
        Marker with
        {
            Given = string.CompareOrdinal(servedUntil, Marker.Given) > 0 ? servedUntil : Marker.Given,
        };

    /// <summary>Whether this data may include a removed user whose name the cluster no longer stores.</summary>
    private bool HasForgotten(UserTombstone unnamed) => string.CompareOrdinal(unnamed.RemovedAt, Marker.Given) > 0;

    private bool IsHere(User current, UserTombstone removed) => current.Home == removed.Instance.Ordinal || HasCopy(current.Key);

    private bool WasCreatedLater(User current, UserTombstone removed) =>
        string.CompareOrdinal(current.CreatedAt, removed.RemovedAt) > 0
        && string.CompareOrdinal(current.CreatedAt, Marker.Given) > 0;
}
