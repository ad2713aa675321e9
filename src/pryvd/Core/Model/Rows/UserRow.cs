using Pryvd.Model.Users;

namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes a row of the 'users' table, keyed by <c>COMPONENT/KEY</c>. To save space, the user's name is omitted if it equals
/// the key.
/// </summary>
public static class UserRow
{
    /// <summary>The upper bound for a prefix scan. It sorts after every character that a key can contain.</summary>
    public const string End = "\U0010ffff";

    public static string Key(string component, string key) => $"{component}/{key}";

    public static ReadOnlySpan<byte> Write(User user, CanonicalJson scratch) =>
        scratch
            .Clear()
            .Number("home", user.Home)
            .Number("changed", user.Changed.Value)
            .OptionalText("name", user.Name == user.Key ? "" : user.Name)
            .OptionalText("given", user.StoredCreatedAt)
            .Close();

    public static User Read(string key, string json) => RowReader.Read(key, json, row =>
        {
            var slash = key.IndexOf('/');
            var (name, assignedAt) = (row.OptionalText("name"), row.OptionalText("given"));
            return new User(
                key[..slash],
                key[(slash + 1)..],
                name.Length > 0 ? name : key[(slash + 1)..],
                row.Int("home"),
                row.Index("changed")
            )
            {
                StoredCreatedAt = assignedAt.Length > 0 ? assignedAt : null,
            };
        });
}
