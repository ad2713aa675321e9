using System.Text.Json.Nodes;

namespace Pryvd.Model.Schema;

/// <summary>
/// Describes the allowed values at one position in a component file. Used by both the parser and the published JSON Schema.
/// </summary>
internal abstract record ValueSchema
{
    /// <summary>Describes the allowed values for error messages, such as "a list of words".</summary>
    public abstract string Expected { get; }

    /// <summary>Returns true if the value has the right type. <see cref="Check"/> reports errors within the value.</summary>
    public abstract bool Matches(YamlNode node);

    /// <summary>Returns the errors within a value that has the right type.</summary>
    public virtual IEnumerable<SchemaError> Check(YamlNode node) => [];

    public abstract JsonObject ToJsonSchema();

    /// <summary>Returns all errors of a value, including a wrong type.</summary>
    public IEnumerable<SchemaError> Validate(string name, YamlNode node) =>
        Matches(node) ? Check(node) : [new SchemaError(node.At, $"{name} is {Describe(node)} here; it must be {Expected}")];

    private static string Describe(YamlNode node) =>
        node is YamlText { IsNull: false } text ? $"'{Model.Clip.To(text.Value, 64)}'" : node.Kind;
}

internal sealed record SchemaError(SourcePosition At, string Message);
