using System.Text.Json.Nodes;

namespace Pryvd.Model.Fields;

/// <summary>
/// The allowed values at one position in a component file. Both the parser and the published JSON Schema use it.
/// </summary>
internal abstract record Shape
{
    /// <summary>Describes the allowed values for error messages, such as "a list of words".</summary>
    public abstract string Expected { get; }

    /// <summary>Returns true if the value has the right type. <see cref="Check"/> reports errors within the value.</summary>
    public abstract bool Fits(YamlNode node);

    /// <summary>Returns the errors within a value that has the right type.</summary>
    public virtual IEnumerable<ShapeFault> Check(YamlNode node) => [];

    public abstract JsonObject Schema();

    /// <summary>Returns all errors of a value, including a wrong type.</summary>
    public IEnumerable<ShapeFault> Judge(string name, YamlNode node) => Fits(node)
        ? Check(node)
        : [new ShapeFault(node.At, $"{name} is {Shown(node)} here; it must be {Expected}")];

    private static string Shown(YamlNode node) => node is YamlText { IsNothing: false } text ? $"'{Model.Clip.To(text.Value, 64)}'" : node.Kind;
}

internal sealed record ShapeFault(Place At, string Message);
