using Pryvd.Model.Users;

namespace Pryvd.Agent.Data;

/// <summary>
/// Determines whose data may be in a home (S9), from its marker and the record of removed users. A copy has the marker that the
/// home had when the copy was taken.
/// </summary>
/// <param name="Left">Users removed from the instance since <see cref="HomeMarker.Left"/>, oldest first.</param>
/// <param name="Find">Looks up the current user with a given name key.</param>
/// <param name="HasCopy">Whether the instance keeps a read-only copy of that user's data.</param>
internal sealed record HomePeople(HomeMarker Marker, IReadOnlyList<FormerUser> Left, Func<string, User?> Find, Func<string, bool> HasCopy)
{
    /// <summary>The removed users whose data must be deleted before the instance serves, without duplicates.</summary>
    public IReadOnlyList<FormerUser> Strangers
    {
        get
        {
            // A marker without a log position is either new or predates that field.
            var madeMs = Marker.Left.Length > 0 ? 0 : Marker.MadeAt.ToUnixTimeMilliseconds();
            return [.. Left.Where(user => Marker.IsReturned || (user.IsDue && user.TimeMs >= madeMs)).Where(user => user.IsUnnamed ? HasForgotten(user) : IsStranger(user)).DistinctBy(user => user.Key)];
        }
    }

    /// <summary>
    /// True if no current user with that name has data in the instance, or if that user got the name only later.
    /// </summary>
    public bool IsStranger(FormerUser former) => Find(former.Key) is not { } now || !IsHere(now, former) || IsLater(now, former);

    /// <summary>Whether the name now belongs to another user, who has data in the instance but not in this home.</summary>
    public bool IsGivenAnew(FormerUser former) => Find(former.Key) is { } now && IsHere(now, former) && IsLater(now, former);

    /// <summary>
    /// Builds the record for a removed user whose name the cluster has forgotten, from a name that the component lists.
    /// </summary>
    /// <param name="unnamed">The record that stands for all forgotten users.</param>
    /// <param name="key">The key of the name.</param>
    public FormerUser Named(FormerUser unnamed, string key, string name) => unnamed with { Key = key, Name = name, Left = Marker.Given.Length > 0 ? Marker.Given : unnamed.Left };

    /// <summary>Returns the marker for the home after the data of removed users was deleted.</summary>
    /// <param name="until">Log position up to which removals have been applied. The marker never moves backwards.</param>
    /// <param name="seen">See <see cref="Served"/>.</param>
    public HomeMarker Free(string until, string seen) => Served(seen) with { Left = string.CompareOrdinal(until, Marker.Left) > 0 ? until : Marker.Left, IsReturned = false };

    /// <summary>
    /// Returns the marker for a home that is serving, even if data of removed users remains. New data under a name belongs to the
    /// name's current owner.
    /// </summary>
    /// <param name="seen">Users created after this log position may find another user's data under their name.</param>
    public HomeMarker Served(string seen) => Marker with { Given = string.CompareOrdinal(seen, Marker.Given) > 0 ? seen : Marker.Given };

    /// <summary>Whether users whose names are forgotten may have been removed since the home last served.</summary>
    private bool HasForgotten(FormerUser unnamed) => string.CompareOrdinal(unnamed.Left, Marker.Given) > 0;

    private bool IsHere(User now, FormerUser former) => now.Home == former.Instance.Ordinal || HasCopy(now.Key);

    private bool IsLater(User now, FormerUser former) => string.CompareOrdinal(now.Given, former.Left) > 0 && string.CompareOrdinal(now.Given, Marker.Given) > 0;
}
