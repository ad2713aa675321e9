using System.Globalization;
using System.Text.Json;

namespace Pryvd.Agent.Traffic;

/// <summary>One request from a proxy's access log.</summary>
/// <param name="Host">The host that the client requested, which can be arbitrary text.</param>
/// <param name="Upstream">Address and port of the last upstream tried. Empty if the proxy responded itself.</param>
/// <param name="Status">The HTTP status.</param>
/// <param name="Bytes">Bytes sent to the client.</param>
/// <param name="Seconds">Duration of the request.</param>
/// <param name="Time">When the request finished, in seconds since 1970, or 0 if unknown.</param>
internal readonly record struct AccessLine(string Host, string Upstream, int Status, long Bytes, double Seconds, double Time)
{
    private const double MaxBytes = 1L << 50;
    private const double MaxSeconds = 1_000_000;

    /// <summary>Address and port of the first upstream tried.</summary>
    public string FirstUpstream { get; init; } = Upstream;

    /// <summary>Returns null unless the line is a JSON object with a status.</summary>
    public static AccessLine? Parse(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        try
        {
            return reader.Read() && reader.TokenType == JsonTokenType.StartObject && Fields(ref reader) is { Status: > 0 } line
                ? line
                : null;
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            // InvalidOperationException is thrown for text that is not UTF-8.
            return null;
        }
    }

    private static AccessLine Fields(ref Utf8JsonReader reader)
    {
        var line = new AccessLine("", "", 0, 0, 0, 0);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals("host"u8))
            {
                line = line with { Host = Text(ref reader) };
            }
            else if (reader.ValueTextEquals("upstream"u8))
            {
                var tried = Text(ref reader);
                var first = tried.IndexOfAny([',', ' ']) is >= 0 and var end ? tried[..end] : tried;
                line = line with { Upstream = tried[(tried.LastIndexOf(' ') + 1)..], FirstUpstream = first };
            }
            else if (reader.ValueTextEquals("status"u8))
            {
                line = line with { Status = (int)Number(ref reader, 999) };
            }
            else if (reader.ValueTextEquals("bytes"u8))
            {
                line = line with { Bytes = (long)Number(ref reader, MaxBytes) };
            }
            else if (reader.ValueTextEquals("seconds"u8))
            {
                line = line with { Seconds = Number(ref reader, MaxSeconds) };
            }
            else if (reader.ValueTextEquals("time"u8))
            {
                line = line with { Time = Number(ref reader, double.MaxValue) };
            }
            else
            {
                reader.Skip();
            }
        }

        return line;
    }

    private static string Text(ref Utf8JsonReader reader)
    {
        reader.Read();
        if (reader.TokenType == JsonTokenType.String)
        {
            return reader.GetString() ?? "";
        }

        reader.Skip();
        return "";
    }

    /// <summary>Reads a number from a JSON number or string, because some proxies write numbers as strings.</summary>
    private static double Number(ref Utf8JsonReader reader, double max)
    {
        reader.Read();
        if (reader.TokenType == JsonTokenType.Number && reader.TryGetInt64(out var integer))
        {
            // An integer is cheaper to parse than a double.
            return Math.Clamp(integer, 0, max);
        }

        var number = 0.0;
        var isNumber = reader.TokenType switch
        {
            JsonTokenType.Number => reader.TryGetDouble(out number),
            JsonTokenType.String => double.TryParse(
                reader.GetString(),
                NumberStyles.Float,
                CultureInfo.InvariantCulture,
                out number
            ),
            _ => false,
        };
        reader.Skip();
        return isNumber && double.IsFinite(number) && number > 0 ? Math.Min(number, max) : 0;
    }
}
