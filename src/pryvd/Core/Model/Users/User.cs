using Pryv.Consensus;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Users;

/// <summary>
/// Records which instance of a component stores a user's data. There may be a million users, so these records are stored only on
/// disk.
/// </summary>
/// <param name="Key">The lookup key of the user's name (see <see cref="UserName"/>).</param>
/// <param name="Name">The text of the user's name.</param>
/// <param name="Home">The number of the instance that stores the user's data.</param>
/// <param name="Changed">Index of the command that last changed the record.</param>
public sealed record User(string Component, string Key, string Name, int Home, LogIndex Changed)
{
    public InstanceId Instance => new(Component, Home);

    /// <summary>
    /// The log position at which this user was created. It tells this user apart from earlier users with the same name. Same
    /// format as <see cref="UserTombstone.RemovedAt"/>.
    /// </summary>
    public string CreatedAt => StoredCreatedAt ?? UserTombstoneRow.Position(Epoch.First, Changed);

    /// <summary>
    /// The stored value of <see cref="CreatedAt"/>. If null, the user was created at log index <see cref="Changed"/>, before any
    /// cluster recovery.
    /// </summary>
    public string? StoredCreatedAt { get; init; }
}
