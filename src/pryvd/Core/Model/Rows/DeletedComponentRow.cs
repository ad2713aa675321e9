using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'deleted_components' table, keyed by component name.</summary>
public static class DeletedComponentRow
{
    public static byte[] Write(DeletedComponent item) =>
        new CanonicalJson()
            .Text("name", item.Name)
            .Number("version", item.Version)
            .Number("deleted", item.Deleted.Value)
            .OptionalNumber("stopped", item.Stopped ? 1 : 0)
            .OptionalNumber("ends", item.ExpiresMs)
            .OptionalNumber("empty_from", item.EmptyFrom)
            .OptionalNumber("spared_from", item.SparedFrom)
            .End();

    public static DeletedComponent Read(string key, string json) => RowReader.Read(key, json, row => new DeletedComponent(
            row.Text("name"),
            row.Number("version"),
            row.Index("deleted")
        )
        {
            Stopped = row.OptionalNumber("stopped") == 1,
            ExpiresMs = row.OptionalNumber("ends"),
            EmptyFrom = row.OptionalNumber("empty_from"),
            SparedFrom = row.OptionalNumber("spared_from"),
        });
}
