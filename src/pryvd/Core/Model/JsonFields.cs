using System.Text.Json;

namespace Pryvd.Model;

/// <summary>
/// Shared validation for settings whose values are JSON objects. The accepted values may change only with a new cluster version.
/// </summary>
internal static class JsonFields
{
    /// <summary>Maximum number of arguments of a command, including the executable.</summary>
    public const int MaxArguments = 32;

    private const int MaxText = 1_000;

    public static string? ValidateKeys(JsonElement item, string[] known)
    {
        var names = item.EnumerateObject().Select(field => field.Name).ToList();
        if (names.FirstOrDefault(name => !known.Contains(name)) is { } unknown)
        {
            return $"has the key '{Clip.To(unknown, 32)}', which is not one of {string.Join(", ", known)}";
        }

        return names.Distinct().Count() < names.Count ? "has a key twice" : null;
    }

    public static bool IsCommand(JsonElement command) =>
        command.ValueKind == JsonValueKind.Array
        && command.GetArrayLength() is > 0 and <= MaxArguments
        && command
            .EnumerateArray()
            .All(argument =>
                argument.ValueKind == JsonValueKind.String
                && argument.GetString()!.Length <= MaxText
                && !argument.GetString()!.Contains('\0', StringComparison.Ordinal)
            )
        && command[0].GetString()!.StartsWith('/');

    public static bool IsUrl(string text) =>
        text.StartsWith("http://", StringComparison.Ordinal) || text.StartsWith("https://", StringComparison.Ordinal);

    /// <summary>Returns true if the field is a non-empty string within the length limit and without control characters.</summary>
    public static bool IsText(JsonElement item, string name) =>
        item.GetProperty(name) is { ValueKind: JsonValueKind.String } field
        && field.GetString()! is { Length: > 0 and <= MaxText } text
        && !text.Any(char.IsControl);

    public static string Text(JsonElement item, string name) =>
        item.TryGetProperty(name, out var field) ? field.GetString()! : "";
}
