using Pryv.Consensus;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Users;

/// <summary>
/// Records which instance of a component has a user's data. There may be a million users, so these records are only on disk.
/// </summary>
/// <param name="Key">The key of the <see cref="UserName"/>.</param>
/// <param name="Name">The text of the user's name.</param>
/// <param name="Home">Ordinal of the instance.</param>
/// <param name="Changed">Index of the command that last changed the record.</param>
public sealed record User(string Component, string Key, string Name, int Home, LogIndex Changed)
{
    public InstanceId Instance => new(Component, Home);

    /// <summary>
    /// Log position at which the name was given to this user, in the format of <see cref="UserTombstone.RemovedAt"/>. An earlier user
    /// with the same name is a different user.
    /// </summary>
    public string CreatedAt => StoredCreatedAt ?? UserTombstoneRow.Position(Epoch.First, Changed);

    /// <summary>The creation position, or null if it is entry <see cref="Changed"/> of the first epoch.</summary>
    public string? StoredCreatedAt { get; init; }
}
