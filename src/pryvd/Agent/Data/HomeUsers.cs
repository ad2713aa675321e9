using Pryvd.Model.Users;

namespace Pryvd.Agent.Data;

/// <summary>
/// Determines whose data may be in a home (S9), from its marker and the record of removed users. A copy has the marker that the
/// home had when the copy was taken.
/// </summary>
/// <param name="Removed">Users removed from the instance since <see cref="HomeMarker.Left"/>, oldest first.</param>
/// <param name="Find">Looks up the current user with a given name key.</param>
/// <param name="HasCopy">Whether the instance keeps a read-only copy of that user's data.</param>
internal sealed record HomeUsers(
    HomeMarker Marker,
    IReadOnlyList<UserTombstone> Removed,
    Func<string, User?> Find,
    Func<string, bool> HasCopy
)
{
    /// <summary>The removed users whose data must be deleted before the instance serves, without duplicates.</summary>
    public IReadOnlyList<UserTombstone> UsersToDelete
    {
        get
        {
            // A marker without a log position is either new or predates that field.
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
    /// True if no current user with that name has data in the instance, or if that user got the name only later.
    /// </summary>
    public bool ShouldDelete(UserTombstone removed) =>
        Find(removed.Key) is not { } current || !IsHere(current, removed) || WasCreatedLater(current, removed);

    /// <summary>Whether the name now belongs to another user, who has data in the instance but not in this home.</summary>
    public bool IsNameReused(UserTombstone removed) =>
        Find(removed.Key) is { } current && IsHere(current, removed) && WasCreatedLater(current, removed);

    /// <summary>
    /// Builds the record for a removed user whose name the cluster has forgotten, from a name that the component lists.
    /// </summary>
    /// <param name="unnamed">The record that stands for all forgotten users.</param>
    /// <param name="key">The key of the name.</param>
    public UserTombstone Named(UserTombstone unnamed, string key, string name) =>
        unnamed with
        {
            Key = key,
            Name = name,
            RemovedAt = Marker.Given.Length > 0 ? Marker.Given : unnamed.RemovedAt,
        };

    /// <summary>Returns the marker for the home after the data of removed users was deleted.</summary>
    /// <param name="until">Log position up to which removals have been applied. The marker never moves backwards.</param>
    /// <param name="servedUntil">See <see cref="MarkerAfterServing"/>.</param>
    public HomeMarker MarkerAfterCleanup(string until, string servedUntil) =>
        MarkerAfterServing(servedUntil) with
        {
            Left = string.CompareOrdinal(until, Marker.Left) > 0 ? until : Marker.Left,
            IsReturned = false,
        };

    /// <summary>
    /// Returns the marker for a home that is serving, even if data of removed users remains. New data under a name belongs to the
    /// name's current owner.
    /// </summary>
    /// <param name="servedUntil">Users created after this log position may find another user's data under their name.</param>
    public HomeMarker MarkerAfterServing(string servedUntil) =>
        Marker with
        {
            Given = string.CompareOrdinal(servedUntil, Marker.Given) > 0 ? servedUntil : Marker.Given,
        };

    /// <summary>Whether users whose names are forgotten may have been removed since the home last served.</summary>
    private bool HasForgotten(UserTombstone unnamed) => string.CompareOrdinal(unnamed.RemovedAt, Marker.Given) > 0;

    private bool IsHere(User current, UserTombstone removed) => current.Home == removed.Instance.Ordinal || HasCopy(current.Key);

    private bool WasCreatedLater(User current, UserTombstone removed) =>
        string.CompareOrdinal(current.CreatedAt, removed.RemovedAt) > 0
        && string.CompareOrdinal(current.CreatedAt, Marker.Given) > 0;
}
