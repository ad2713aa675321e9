using System.Text.Json;

namespace Pryvd.Model.Copies;

/// <summary>The names of the catalogue's enums in the API and in JSON, such as <c>pre_update</c>.</summary>
public static class CopyCodes
{
    public static string Format<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    /// <param name="fallback">The result for a name that a later version has added.</param>
    public static T Parse<T>(string name, T fallback)
        where T : struct, Enum => Enum.GetValues<T>().FirstOrDefault(value => Format(value) == name, fallback);
}
