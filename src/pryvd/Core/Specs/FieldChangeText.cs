using System.Text.Json;
using FieldDiff = Pryv.V1.FieldDiff;

namespace Pryvd.Specs;

/// <summary>Formats the changed fields of a component for plans and for its history.</summary>
internal static class FieldChangeText
{
    public const string Indent = "    ";

    public static IEnumerable<string> Lines(IEnumerable<FieldDiff> fields) =>
        fields
            .Where(field => !IsNothing(field.Old) || !IsNothing(field.New))
            .SelectMany(field =>
                TextOf(field.Old) is var old
                && TextOf(field.New) is var now
                && (old + now).Contains('\n', StringComparison.Ordinal)
                    ? LineDiff
                        .Compute(old, now)
                        .Select(line => $"{Indent}  {line}")
                        .Prepend($"{Indent}{field.Path}:{(now.Length == 0 ? " removed" : "")}")
                    : [$"{Indent}{field.Path}: {Change(field)}"]
            );

    /// <summary>Removes the quotes from a JSON string. Other JSON values are returned unchanged.</summary>
    private static string TextOf(string json)
    {
        try
        {
            return json.StartsWith('"') ? JsonElement.Parse(json).GetString()! : json;
        }
        catch (JsonException)
        {
            return json;
        }
    }

    private static bool IsNothing(string json) => json is "" or "null";

    private static string Change(FieldDiff field) =>
        field switch
        {
            { Old: "" } => LongValues.Truncate(field.New),
            { New: "" } => $"{LongValues.Truncate(field.Old)} removed",
            _ => LongValues.Change(field.Old, field.New),
        };
}
