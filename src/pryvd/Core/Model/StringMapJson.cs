using System.Text.Json;
using System.Text.Json.Serialization;

namespace Pryvd.Model;

/// <summary>Stores a table of texts as a JSON object.</summary>
internal static partial class StringMapJson
{
    /// <returns>Null if the content is damaged.</returns>
    public static Dictionary<string, string>? Parse(byte[] content)
    {
        try
        {
            return JsonSerializer.Deserialize(content, TableFormat.Default.DictionaryStringString);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static byte[] Format(Dictionary<string, string> table) =>
        JsonSerializer.SerializeToUtf8Bytes(table, TableFormat.Default.DictionaryStringString);

    [JsonSerializable(typeof(Dictionary<string, string>))]
    private sealed partial class TableFormat : JsonSerializerContext;
}
