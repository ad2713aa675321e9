using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Pryv.V1;

namespace Pryvd.LogCollection;

/// <summary>
/// The JSON format of a collected line. The order of the members is fixed, so that a search can skip most lines without parsing
/// them.
/// </summary>
internal static class StoredLine
{
    public const string TimeFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Write(IBufferWriter<byte> output, string node, CollectedLine line)
    {
        using (var json = new Utf8JsonWriter(output, Options))
        {
            json.WriteStartObject();
            json.WriteString(
                "time",
                DateTimeOffset.FromUnixTimeMilliseconds(line.TimeMs).ToString(TimeFormat, CultureInfo.InvariantCulture)
            );
            json.WriteString("node", node);
            WriteIfAny(json, "instance", line.Instance);
            WriteIfAny(json, "stream", line.Stream);
            WriteIfAny(json, "category", line.Category);
            json.WriteNumber("place", line.Place);
            json.WriteString("text", line.Text.ToStringUtf8());
            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    /// <summary>Returns null for an incomplete line, such as the last one before a power failure.</summary>
    public static CollectedLine? Read(ReadOnlySpan<byte> line)
    {
        try
        {
            var reader = new Utf8JsonReader(line);
            using var document = JsonDocument.ParseValue(ref reader);
            var fields = document.RootElement;
            return new CollectedLine
            {
                TimeMs = fields.GetProperty("time").GetDateTimeOffset().ToUnixTimeMilliseconds(),
                Node = Text(fields, "node"),
                Instance = Text(fields, "instance"),
                Stream = Text(fields, "stream"),
                Category = Text(fields, "category"),
                Place = fields.GetProperty("place").GetInt64(),
                Text = ByteString.CopyFromUtf8(Text(fields, "text")),
            };
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or FormatException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the bytes of "name":"value", to search stored JSON lines without parsing them. This cannot match inside a log
    /// message, because quotes are escaped there.
    /// </summary>
    /// <param name="isExact">True to match the whole value, false to match a prefix.</param>
    public static byte[] Member(string name, string value, bool isExact = true) =>
        Encoding.UTF8.GetBytes($"\"{name}\":\"{Escaped(value)}{(isExact ? "\"" : "")}");

    public static string Escaped(string text) => JavaScriptEncoder.UnsafeRelaxedJsonEscaping.Encode(text);

    private static string Text(JsonElement fields, string name) =>
        fields.TryGetProperty(name, out var text) ? text.GetString() ?? "" : "";

    private static void WriteIfAny(Utf8JsonWriter json, string name, string value)
    {
        if (value.Length > 0)
        {
            json.WriteString(name, value);
        }
    }
}
