namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'commissioned' table, keyed by node name.</summary>
public static class CommissionedRow
{
    public static byte[] Write(Commissioned commissioned) => Build(commissioned).End();

    /// <summary>Formats a node's registered group and tags as JSON for an event.</summary>
    public static string Show(Commissioned commissioned) => Build(commissioned).EndText();

    public static Commissioned Read(string key, string json) =>
        RowReader.Read(key, json, row => new Commissioned(row.Text("name"), row.Text("group"), row.Tags("tags")));

    private static CanonicalJson Build(Commissioned commissioned) =>
        new CanonicalJson().Text("name", commissioned.Name).Text("group", commissioned.Group).Tags("tags", commissioned.Tags);
}
