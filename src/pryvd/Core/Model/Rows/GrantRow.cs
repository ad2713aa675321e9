namespace Pryvd.Model.Rows;

internal static class GrantRow
{
    public static byte[] Write(Grant grant) =>
        new CanonicalJson()
            .Text("role", grant.RoleName)
            .Text("namespace", grant.Namespace)
            .OptionalTexts("projects", grant.Projects)
            .Bytes("key_hash", grant.KeyHash)
            .Bytes("proof_key", grant.ProofKey)
            .Number("created_ms", grant.CreatedMs)
            .Number("expires_ms", grant.ExpiresMs)
            .Text("created_by", grant.CreatedBy)
            .Flag("revoked", grant.Revoked)
            .End();

    /// <summary>Formats a grant for an event, without its hashes.</summary>
    public static string Show(Grant grant, long nowMs) =>
        new CanonicalJson()
            .Text("role", grant.RoleName)
            .Text("namespace", grant.Namespace)
            .OptionalTexts("projects", grant.Projects)
            .Number("expires_ms", grant.ExpiresMs)
            .Text("state", grant.StateAt(nowMs))
            .EndText();

    public static Grant Read(string key, string json) => RowReader.Read(key, json, row => new Grant
        {
            Name = key,
            Role = Grant.ParseRole(row.Text("role")) ?? throw new FormatException("no such role"),
            Namespace = row.Text("namespace"),
            Projects = row.OptionalTexts("projects"),
            KeyHash = row.Bytes("key_hash"),
            ProofKey = row.Bytes("proof_key"),
            CreatedMs = row.Number("created_ms"),
            ExpiresMs = row.Number("expires_ms"),
            CreatedBy = row.Text("created_by"),
            Revoked = row.Flag("revoked"),
        });
}
