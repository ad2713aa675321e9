using System.Text.Json;
using System.Text.Unicode;
using Google.Protobuf;
using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>Helpers for the UTF-8 JSON values that commands contain.</summary>
internal static class JsonBytes
{
    private static readonly JsonReaderOptions Options = new() { MaxDepth = Limits.JsonDepth };

    /// <summary>
    /// Whether the bytes are exactly one valid JSON value. UTF-8 is validated separately, because the reader does not check the
    /// content of strings.
    /// </summary>
    public static bool IsValid(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, Options);
        try
        {
            while (reader.Read()) { }

            return json.Length > 0 && Utf8.IsValid(json);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Removes surrounding white space. Does not copy the bytes if there is none.</summary>
    public static Utf8Text Trimmed(ByteString json)
    {
        var trimmed = json.Span.Trim(" \t\r\n"u8);
        return trimmed.Length == json.Length ? Utf8Text.Wrap(json) : new Utf8Text(trimmed.ToArray());
    }
}
