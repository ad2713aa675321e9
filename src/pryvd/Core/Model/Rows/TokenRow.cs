namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'tokens' table, keyed by token id.</summary>
public static class TokenRow
{
    public static byte[] Write(Token token) =>
        new CanonicalJson()
            .Text("id", token.Id)
            .Bytes("hash", token.Hash)
            .Text("role", token.Role.Word())
            .Number("expires_ms", token.ExpiresMs)
            .Actor("created_by", token.CreatedBy)
            .Number("created", token.Created.Value)
            .Flag("revoked", token.Revoked)
            .Text("used_by", token.UsedBy.Value)
            .Text("used_by_name", token.UsedByName)
            .Bytes("used_key_hash", token.UsedKeyHash)
            .OptionalNumber("count", token.Count > 1 ? token.Count : 0)
            .OptionalNumber("uses", token.Count > 1 ? token.Uses : 0)
            .End();

    /// <summary>Formats a join token for the event log.</summary>
    public static string Show(Token token, long nowMs) =>
        new CanonicalJson()
            .Text("id", token.Id)
            .Text("role", token.Role.Word())
            .Number("expires_ms", token.ExpiresMs)
            .Text("state", token.StateAt(nowMs))
            .Text("used_by", token.UsedByName)
            .EndText();

    public static Token Read(string key, string json) => RowReader.Read(key, json, row => new Token
        {
            Id = row.Text("id"),
            Hash = row.Bytes("hash"),
            Role = EnumNames.TryParseRole(row.Text("role"), out var role) ? role : throw new FormatException("no such role"),
            ExpiresMs = row.Number("expires_ms"),
            CreatedBy = row.Actor("created_by"),
            Created = row.Index("created"),
            Revoked = row.Flag("revoked"),
            UsedBy = new NodeId(row.Text("used_by")),
            UsedByName = row.Text("used_by_name"),
            UsedKeyHash = row.Bytes("used_key_hash"),
            Count = row.Has("count") ? row.Int("count") : 1,
            Uses = UsesOf(row),
        });

    /// <summary>
    /// Returns how many nodes have joined with the token. The row of a single-use token has no counter, so that its format is the
    /// same in all pryvd versions.
    /// </summary>
    private static int UsesOf(RowReader row)
    {
        if (row.Has("uses"))
        {
            return row.Int("uses");
        }

        return row.Text("used_by").Length > 0 ? 1 : 0;
    }
}
