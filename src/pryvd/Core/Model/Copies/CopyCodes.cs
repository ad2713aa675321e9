using System.Text.Json;

namespace Pryvd.Model.Copies;

/// <summary>
/// Converts the enums that describe data copies to and from their API and JSON names, such as <c>pre_update</c>.
/// </summary>
public static class CopyCodes
{
    public static string Format<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    /// <summary>Parses the snake_case name of an enum value.</summary>
    /// <param name="fallback">The result for an unknown name, such as a name added by a later version.</param>
    public static T Parse<T>(string name, T fallback)
        where T : struct, Enum => Enum.GetValues<T>().FirstOrDefault(value => Format(value) == name, fallback);
}
