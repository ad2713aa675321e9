using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes rows that consist of a name and a number. These tables use it: 'graces' (extra failover delay per node),
/// 'user_counts' (users per instance), 'backups' (last backup time per item) and 'addresses' (private network address per owner).
/// </summary>
public static class AmountRow
{
    public static byte[] Write(KeyValuePair<NodeId, long> grace) => Write("node", grace.Key.Value, "grace_ms", grace.Value);

    public static byte[] Write(KeyValuePair<InstanceId, long> users) =>
        Write("instance", users.Key.ToString(), "users", users.Value);

    public static byte[] Write(KeyValuePair<string, long> backup) => Write("subject", backup.Key, "time_ms", backup.Value);

    public static byte[] Write(KeyValuePair<string, int> address) => Write("owner", address.Key, "offset", address.Value);

    public static KeyValuePair<string, int> ReadAddress(string key, string json) =>
        RowReader.Read(key, json, row => KeyValuePair.Create(row.Text("owner"), row.Int("offset")));

    public static KeyValuePair<NodeId, long> ReadGrace(string key, string json) =>
        RowReader.Read(key, json, row => KeyValuePair.Create(new NodeId(row.Text("node")), row.Number("grace_ms")));

    public static KeyValuePair<InstanceId, long> ReadUsers(string key, string json) =>
        RowReader.Read(key, json, row => KeyValuePair.Create(row.Instance(), row.Number("users")));

    public static KeyValuePair<string, long> ReadBackup(string key, string json) =>
        RowReader.Read(key, json, row => KeyValuePair.Create(row.Text("subject"), row.Number("time_ms")));

    private static byte[] Write(string name, string value, string unit, long amount) =>
        new CanonicalJson().Text(name, value).Number(unit, amount).End();
}
