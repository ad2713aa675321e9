using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'promise_groups' table, keyed by the holder's node id.</summary>
internal static class PromiseGroupRow
{
    public static byte[] Write(PromiseGroup group) =>
        new CanonicalJson()
            .Text("holder", group.Holder.Value)
            .Number("index", group.Index)
            .Number("epoch", group.Epoch)
            .Texts("promisers", group.Promisers.Select(node => node.Value))
            .Number("needed", group.Needed)
            .Number("ttl_ms", group.TtlMs)
            .Number("guard", group.Guard)
            .OptionalNumber("ended", group.EndedIndex)
            .End();

    public static PromiseGroup Read(string key, string json) =>
        RowReader.Read(key, json, row => new PromiseGroup(
            new NodeId(row.Text("holder")),
            row.Number("index"),
            row.Number("epoch"),
            [.. row.Texts("promisers").Select(node => new NodeId(node))],
            row.Int("needed"),
            row.Number("ttl_ms")
        )
        {
            Guard = row.Number("guard"),
            EndedIndex = row.OptionalNumber("ended"),
        });
}
