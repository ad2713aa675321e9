using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'left_homes' table, which tracks the data of removed instances, keyed by instance.</summary>
public static class OrphanedHomeRow
{
    public static byte[] Write(OrphanedHome item) =>
        new CanonicalJson()
            .Text("instance", item.Instance.ToString())
            .Text("node", item.Node.Value)
            .Number("since", item.Since.Value)
            .OptionalNumber("job", item.Job)
            .OptionalNumber("primary", item.WasPrimary ? 1 : 0)
            .OptionalNumber("home_from", item.From)
            .Rollback(item.Rollback)
            .OptionalText("standby", item.Standby?.Value)
            .History(item.History)
            .End();

    public static OrphanedHome Read(string key, string json) => RowReader.Read(key, json, row => new OrphanedHome(
            row.Instance(),
            new NodeId(row.Text("node")),
            row.Index("since"),
            row.OptionalNumber("job"),
            row.OptionalNumber("primary") == 1,
            row.OptionalNumber("home_from")
        )
        {
            Rollback = RollbackDataRow.Read(row),
            Standby = row.Has("standby") ? new NodeId(row.Text("standby")) : null,
            History = DataHistoryRow.Read(row),
        });
}
