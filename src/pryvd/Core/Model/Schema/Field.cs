using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Schema;

/// <summary>The sections of a component file in which a key is allowed.</summary>
internal enum KeyScope
{
    /// <summary>
    /// The key describes a process. It is allowed in each entry of 'parts', or at the top level of a component without 'parts'.
    /// </summary>
    Process,
    Component,
    Part,
}

/// <summary>One field of a record: a key in component files, a stored value, or both.</summary>
internal sealed class Field<T>
{
    /// <summary>A special value that marks a key as required. Pass it in place of the description of the key's default.</summary>
    public const string Required = "required";

    /// <summary>The field's key in component files, or null if it has no key of its own.</summary>
    public SchemaKey? Key { get; init; }

    /// <summary>Help text in Markdown.</summary>
    public string Meaning { get; init; } = "";

    /// <summary>Describes the default value that applies if the key is absent. Empty if there is no default.</summary>
    public string DefaultText { get; init; } = "";

    public KeyScope Scope { get; init; }

    /// <summary>The field's name in the stored JSON, or empty if its value is stored in other fields.</summary>
    public string StoredName { get; init; } = "";

    /// <summary>True if the field can change without restarting the instance.</summary>
    public bool IsHotReloadable { get; init; }

    public Func<T, YamlMap, T> Read { get; init; } = (record, _) => record;

    /// <summary>
    /// Returns the field's YAML value, or null if the value equals the default. The second argument is the record of defaults.
    /// </summary>
    public Func<T, T, YamlNode?> Write { get; init; } = (_, _) => null;

    public Func<T, RowReader, T> Load { get; init; } = (record, _) => record;

    public Action<T, CanonicalJson> Store { get; init; } = (_, _) => { };

    public Func<T, T, bool> IsSame { get; init; } = (_, _) => true;

    /// <summary>A function that returns the record with this field reset to its default.</summary>
    public Func<T, T> Reset { get; init; } = record => record;

    /// <summary>Whether the previous release knows the field, and can read this stored value of it.</summary>
    public Func<JsonElement, bool> IsReleased { get; init; } = _ => false;

    /// <summary>Converts help text to one sentence without Markdown, for the JSON Schema and for error messages.</summary>
    public static string Description(string meaning, string defaultText)
    {
        var plain = Regex
            .Replace(meaning, @",? ?\[see [^\]]*\]\([^)]*\)|\[([^\]]*)\]\([^)]*\)", "$1")
            .Replace("`", "", StringComparison.Ordinal);
        var defaultHint = defaultText is "" or Required
            ? ""
            : $" (default {defaultText.Replace("`", "", StringComparison.Ordinal)})";
        return $"{char.ToUpperInvariant(plain[0])}{plain[1..]}{defaultHint}.";
    }
}
