using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Pryvd.Cli.Formatting;

/// <summary>Prints JSON: one indented document, or one line for each item of a stream.</summary>
internal static class JsonText
{
    private const int MaxDepth = 128;

    private static readonly JsonSerializerOptions _document = new()
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        MaxDepth = MaxDepth,
    };
    private static readonly JsonSerializerOptions _line = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        MaxDepth = MaxDepth,
    };

    public static string Document(JsonNode node) => node.ToJsonString(_document);

    public static string Line(JsonNode node) => node.ToJsonString(_line);

    /// <summary>Parses JSON text. Returns null for empty text.</summary>
    public static JsonNode? Value(string json)
    {
        if (json == "")
        {
            return null;
        }

        try
        {
            return JsonNode.Parse(json, documentOptions: new JsonDocumentOptions { MaxDepth = MaxDepth - 16 });
        }
        catch (JsonException)
        {
            // Invalid JSON is shown as a string, so that it is not lost.
            return JsonValue.Create(json);
        }
    }

    /// <summary>Formats a value for display: strings without quotes, everything else as JSON.</summary>
    public static string Bare(string json) =>
        Value(json) is JsonValue value && value.TryGetValue<string>(out var text) ? text : json;

    /// <summary>Converts an empty string to JSON null, so that scripts can detect a missing value.</summary>
    public static JsonNode? OrNull(string text) => text == "" ? null : JsonValue.Create(text);

    /// <summary>Returns null for an unknown number, which the API sends as a negative value.</summary>
    public static JsonNode? OrNull(long number) => number < 0 ? null : JsonValue.Create(number);

    public static JsonArray Array<T>(IEnumerable<T> items, Func<T, JsonNode?> convert) => [.. items.Select(convert)];

    public static JsonObject Map(IEnumerable<KeyValuePair<string, string>> map)
    {
        var json = new JsonObject();
        foreach (var (key, value) in map.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            json[key] = value;
        }

        return json;
    }
}
