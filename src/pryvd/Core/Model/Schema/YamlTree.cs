namespace Pryvd.Model.Schema;

/// <summary>A position in a file. Line and column count from 1.</summary>
public readonly record struct SourcePosition(int Line, int Column)
{
    /// <summary>
    /// The name of the referenced file that contains this position, or null if the position is in the main file.
    /// </summary>
    public string? File { get; init; }
}

/// <summary>The content of a YAML document, with the position of each value.</summary>
internal abstract record YamlNode(SourcePosition At)
{
    /// <summary>Describes the type of the value in error messages.</summary>
    public abstract string Kind { get; }

    /// <summary>
    /// In compose files, the YAML tag that controls how this value is merged with the value from an earlier file. Empty for the
    /// default merge.
    /// </summary>
    public string Tag { get; init; } = "";
}

/// <summary>A scalar value.</summary>
/// <param name="IsPlain">True if the value is unquoted, so that it may be a number or a boolean.</param>
internal sealed record YamlText(SourcePosition At, string Value, bool IsPlain) : YamlNode(At)
{
    /// <summary>For a key, a comment to print at the end of its line.</summary>
    public string Comment { get; init; } = "";

    public bool IsNull => IsPlain && Value is "" or "~" or "null";

    public override string Kind => IsNull ? "nothing" : "one value";
}

internal sealed record YamlList(SourcePosition At, IReadOnlyList<YamlNode> Items) : YamlNode(At)
{
    public override string Kind => "a list";
}

/// <summary>A YAML mapping of keys to values.</summary>
/// <param name="Entries">The entries in file order. Keys are unique.</param>
internal sealed record YamlMap(SourcePosition At, IReadOnlyList<KeyValuePair<YamlText, YamlNode>> Entries) : YamlNode(At)
{
    public override string Kind => "a mapping";

    /// <summary>Whether to print the map on one line if it fits.</summary>
    public bool IsFlow { get; init; }

    /// <summary>Comment lines to print, each with the index of the entry that follows it.</summary>
    public IReadOnlyList<(int Before, string Text)> Comments { get; init; } = [];

    public YamlNode? Find(string key) => Entries.FirstOrDefault(entry => entry.Key.Value == key).Value;
}
