using System.Globalization;
using Pryv.Consensus;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Model.Rows;

/// <summary>
/// A row of table former_users, keyed by <c>COMPONENT/ORDINAL/EPOCH:INDEX/KEY</c>, so that an instance's tombstones sort in order
/// of removal. The row that stands for all pruned tombstones sorts last, with the key <c>COMPONENT/ORDINAL/~</c>.
/// </summary>
public static class FormerUserRow
{
    private const string Forgotten = "~";

    public static string Position(Epoch epoch, LogIndex index) => string.Create(CultureInfo.InvariantCulture, $"{epoch.Value:D10}:{index.Value:D19}");

    /// <summary>
    /// Returns true if the position is empty or precedes the log entry. The epoch is ignored, because indexes continue across
    /// epochs.
    /// </summary>
    public static bool IsBefore(string position, LogIndex entry) => !(long.TryParse(position.AsSpan(position.IndexOf(':') + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var index) && index >= entry.Value);

    public static string Key(FormerUser user) => user.IsUnnamed ? PrefixOf(user.Instance) + Forgotten : $"{PrefixOf(user.Instance)}{user.Left}/{user.Key}";

    /// <summary>Returns the instance and position in a row key, or null if the key names no user.</summary>
    public static (InstanceId Instance, string Left)? PlaceOf(string key) =>
        key.Split('/') is [var component, var ordinal, var left, _] && int.TryParse(ordinal, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? (new InstanceId(component, number), left) : null;

    /// <summary>Returns the key prefix that only the tombstones of this instance have.</summary>
    public static string PrefixOf(InstanceId instance) => string.Create(CultureInfo.InvariantCulture, $"{instance.Component}/{instance.Ordinal}/");

    public static byte[] Write(FormerUser user) => new CanonicalJson()
        .OptionalText("name", user.IsUnnamed || user.Name == user.Key ? "" : user.Name)
        .OptionalText("left", user.IsUnnamed ? user.Left : "")
        .Number("time_ms", user.TimeMs)
        .OptionalNumber("due", user.IsDue ? 1 : 0)
        .End();

    public static FormerUser Read(string key, string json) => RowReader.Read(key, json, row =>
    {
        var (parts, name) = (key.Split('/'), row.OptionalText("name"));
        var instance = new InstanceId(parts[0], int.Parse(parts[1], CultureInfo.InvariantCulture));
        return parts[2] == Forgotten ? FormerUser.Unnamed(instance, row.OptionalText("left"), row.Number("time_ms"))
            : new FormerUser(instance, parts[3], name.Length > 0 ? name : parts[3], parts[2], row.Number("time_ms"), row.OptionalNumber("due") == 1);
    });
}
