namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes a variable as a database row. The 'vars' table is keyed by <c>SCOPE:KEY</c>, and 'var_history' stores the same
/// bytes under <c>VERSION:SCOPE:KEY</c>. The variable's name appears only in the key. Fields for secret or deleted variables are
/// written only when needed.
/// </summary>
public static class VarRow
{
    /// <summary>Returns the same text as <see cref="VarName.ToString"/>, without allocating.</summary>
    public static ReadOnlySpan<char> Key(VarName name, Span<char> buffer) =>
        RowKey.Write(buffer, $"{name.Scope.Prefix}{name.Scope.Name}:{name.Key}");

    /// <summary>
    /// Formats the key of a variable history row. The version comes first, so that recent rows share index pages. With the name
    /// first, every change wrote its own page, which caused a quarter of all disk writes.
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
