using Pryvd.Model.Users;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'user_replicas' table, keyed by <c>COMPONENT/KEY/ORDINAL</c>.</summary>
public static class UserReplicaRow
{
    public static byte[] Write(UserReplica replica) =>
        new CanonicalJson()
            .Text("component", replica.Component)
            .Text("key", replica.Key)
            .Text("name", replica.Name)
            .Number("to", replica.To)
            .OptionalText("part", replica.Part)
            .Number("changed", replica.Changed.Value)
            .End();

    public static UserReplica Read(string key, string json) =>
        RowReader.Read(key, json, row => new UserReplica(
            row.Text("component"),
            row.Text("key"),
            row.Text("name"),
            row.Int("to"),
            row.OptionalText("part"),
            row.Index("changed")
        ));
}
