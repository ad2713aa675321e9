using System.Globalization;
using Pryv.Consensus;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes a row of the 'former_users' table, which has one row per user removed from an instance. The key
/// <c>COMPONENT/ORDINAL/EPOCH:INDEX/KEY</c> sorts the rows in order of removal. Pruned rows are replaced by one summary row,
/// whose key <c>COMPONENT/ORDINAL/~</c> sorts last.
/// </summary>
public static class UserTombstoneRow
{
    private const string PrunedKey = "~";

    public static string Position(Epoch epoch, LogIndex index) =>
        string.Create(CultureInfo.InvariantCulture, $"{epoch.Value:D10}:{index.Value:D19}");

    /// <summary>
    /// Returns true if a log position of the form EPOCH:INDEX is empty or precedes the given log entry. The epoch is ignored,
    /// because log indexes continue across epochs.
    /// </summary>
    public static bool IsBefore(string position, LogIndex entry) =>
        !(
            long.TryParse(
                position.AsSpan(position.IndexOf(':') + 1),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var index
            )
            && index >= entry.Value
        );

    public static string Key(UserTombstone user) =>
        user.IsUnnamed ? PrefixOf(user.Instance) + PrunedKey : $"{PrefixOf(user.Instance)}{user.RemovedAt}/{user.Key}";

    /// <summary>
    /// Parses the row key of a removed user into the instance and the log position of the removal. Returns null if the key names
    /// no user.
    /// </summary>
    public static (InstanceId Instance, string RemovedAt)? ParseKey(string key) =>
        key.Split('/') is [var component, var ordinal, var position, _]
        && int.TryParse(ordinal, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? (new InstanceId(component, number), position)
            : null;

    /// <summary>Returns the row key prefix of this instance's tombstones.</summary>
    public static string PrefixOf(InstanceId instance) =>
        string.Create(CultureInfo.InvariantCulture, $"{instance.Component}/{instance.Ordinal}/");

    public static byte[] Write(UserTombstone user) =>
        new CanonicalJson()
            .OptionalText("name", user.IsUnnamed || user.Name == user.Key ? "" : user.Name)
            .OptionalText("left", user.IsUnnamed ? user.RemovedAt : "")
            .Number("time_ms", user.TimeMs)
            .OptionalNumber("due", user.IsDeletionPending ? 1 : 0)
            .End();

    public static UserTombstone Read(string key, string json) => RowReader.Read(key, json, row =>
        {
            var (fields, name) = (key.Split('/'), row.OptionalText("name"));
            var instance = new InstanceId(fields[0], int.Parse(fields[1], CultureInfo.InvariantCulture));
            return fields[2] == PrunedKey
                ? UserTombstone.Unnamed(instance, row.OptionalText("left"), row.Number("time_ms"))
                : new UserTombstone(
                    instance,
                    fields[3],
                    name.Length > 0 ? name : fields[3],
                    fields[2],
                    row.Number("time_ms"),
                    row.OptionalNumber("due") == 1
                );
        });
}
