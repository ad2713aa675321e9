using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes the "rollback" field in rows of the 'assignments' and 'left_homes' tables. An empty field is omitted, so that rows
/// written by older versions stay the same.
/// </summary>
internal static class RollbackDataRow
{
    private const string Field = "rollback";

    public static CanonicalJson Rollback(this CanonicalJson json, RollbackData data)
    {
        if (data == RollbackData.None)
        {
            return json;
        }

        var fields = new CanonicalJson()
            .OptionalNumber("data_version", data.DataVersion)
            .OptionalNumber("return_to", data.ReturnTo);
        if (data.Copy is { } copy)
        {
            fields.Object(
                "copy",
                new CanonicalJson()
                    .Text("node", copy.Node.Value)
                    .Number("moment_ms", copy.SnapshotTimeMs)
                    .Number("data_version", copy.DataVersion)
                    .Number("first_version", copy.FirstVersion)
                    .Number("last_run_version", copy.LastRunVersion)
                    .OptionalNumber("returned_ms", copy.ReturnedMs)
            );
        }

        return json.Object(Field, fields);
    }

    public static RollbackData Read(RowReader row)
    {
        if (!row.Has(Field))
        {
            return RollbackData.None;
        }

        var fields = row.Object(Field);
        var copy = fields.Has("copy") ? ReadCopy(fields.Object("copy")) : null;
        return new RollbackData(fields.OptionalNumber("data_version"), copy, fields.OptionalNumber("return_to"));
    }

    private static PreUpdateCopy ReadCopy(RowReader row) =>
        new(
            new NodeId(row.Text("node")),
            row.Number("moment_ms"),
            row.Number("data_version"),
            row.Number("first_version"),
            row.Number("last_run_version")
        )
        {
            ReturnedMs = row.OptionalNumber("returned_ms"),
        };
}
