namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes a row of the 'vars' table, keyed by <c>SCOPE:KEY</c>. The same bytes are stored in the 'var_history' table, keyed
/// by <c>VERSION:SCOPE:KEY</c>. The variable's name is stored only in the key. The fields for secret and deleted variables are
/// omitted unless they apply.
/// </summary>
public static class VarRow
{
    /// <summary>Returns the same text as <see cref="VarName.ToString"/>, without allocating.</summary>
    public static ReadOnlySpan<char> Key(VarName name, Span<char> buffer) =>
        RowKey.Write(buffer, $"{name.Scope.Prefix}{name.Scope.Name}:{name.Key}");

    /// <summary>
    /// Formats the key of a variable history row. The version comes first, so that recent rows are close together in the database
    /// index. When the name came first, each change wrote a separate index page, which caused a quarter of all disk writes.
    /// </summary>
    public static ReadOnlySpan<char> HistoryKey(VarName name, long version, Span<char> buffer) =>
        RowKey.Write(buffer, $"{version}:{name.Scope.Prefix}{name.Scope.Name}:{name.Key}");

    /// <summary>The returned bytes are valid until the scratch writer is reused.</summary>
    public static ReadOnlySpan<byte> Write(ExtraVar item, CanonicalJson scratch) =>
        scratch
            .Clear()
            .Json("deleted", item.Deleted ? "true" : "")
            .OptionalBytes("sealed", item.Sealed)
            .Json("json", item.Value)
            .Number("version", item.Version)
            .Number("oldest_version", item.OldestVersion)
            .Number("index", item.Index.Value)
            .Number("time_ms", item.TimeMs)
            .Actor("actor", item.Actor)
            .Close();

    /// <summary>Parses a row of var_history. Rows of vars are read by <see cref="VarRowReader"/>.</summary>
    public static ExtraVar ReadVersion(string key, string json) => RowReader.Read(key, json, row => new ExtraVar
        {
            Name = VarName.TryParse(key[(key.IndexOf(':') + 1)..], out var name)
                ? name
                : throw new FormatException("its key is not a variable name"),
            Value = Utf8Text.From(row.Json("json")),
            Sealed = row.OptionalBytes("sealed"),
            Deleted = row.Has("deleted"),
            Version = row.Number("version"),
            OldestVersion = row.Number("oldest_version"),
            Index = row.Index("index"),
            TimeMs = row.Number("time_ms"),
            Actor = row.Actor("actor"),
        });
}
