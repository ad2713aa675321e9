using System.Diagnostics.CodeAnalysis;
using Fluid;

namespace Pryvd.Specs;

/// <summary>Parses Liquid templates. Includes are not supported, so every template is self-contained.</summary>
public static class Template
{
    // The Liquid parser. It is created on first use, because most nodes have no templates.
    private static readonly Lazy<FluidParser> Parser = new(CreateParser);

    /// <summary>Returns the template's syntax error with its line number, or an empty string if it is valid.</summary>
    public static string FindError(string text)
    {
        try
        {
            Parse(text);
            return "";
        }
        catch (ParseException failure)
        {
            return $"line {failure.Position?.Line ?? 1} of the template: {Cause(failure.Message)}";
        }
    }

    /// <summary>Parses a template.</summary>
    /// <exception cref="ParseException">The text is not a valid template.</exception>
    public static IFluidTemplate Parse(string text) => Parser.Value.Parse(text);

    /// <summary>The parser library finds these members by reflection, so the native program must keep them.</summary>
    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicProperties, typeof(Parlot.Fluent.SkipWhiteSpace<>))]
    [DynamicDependency(nameof(decimal.TryParse), typeof(decimal))]
    private static FluidParser CreateParser() => new();

    /// <summary>Strips the position and the source line that the library appends to its messages.</summary>
    private static string Cause(string message)
    {
        var line = message.Split('\n')[0].Trim();
        return line.LastIndexOf(" at (", StringComparison.Ordinal) is > 0 and var position ? line[..position] : line;
    }
}
