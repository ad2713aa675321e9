using System.Text;

namespace Pryvd.Specs.Yaml;

/// <summary>Decodes a user-written file: UTF-8, or UTF-16 with a byte order mark, as saved on Windows. The mark is removed.</summary>
internal static class FileText
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);
    private static readonly UnicodeEncoding Utf16 = new(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true);
    private static readonly UnicodeEncoding Utf16BigEndian = new(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true);

    /// <summary>Returns the text, or null and an error message to print after the file name.</summary>
    public static (string? Text, string Problem) Decode(ReadOnlySpan<byte> bytes)
    {
        var encoding = EncodingOf(bytes);
        try
        {
            var text = encoding.GetString(bytes.StartsWith(encoding.Preamble) ? bytes[encoding.Preamble.Length..] : bytes);
            return text.Contains('\0', StringComparison.Ordinal)
                ? (null, "is not UTF-8 text: it has zero bytes; save it as UTF-8.")
                : (text, "");
        }
        catch (DecoderFallbackException) when (encoding is UTF8Encoding)
        {
            var line = bytes[..ValidLength(bytes)].Count((byte)'\n') + 1;
            return (null, $"is not UTF-8 text: see line {line}; save it as UTF-8.");
        }
        catch (DecoderFallbackException)
        {
            return (null, "is not valid UTF-16 text; save it as UTF-8.");
        }
    }

    private static Encoding EncodingOf(ReadOnlySpan<byte> bytes) =>
        bytes switch
        {
            [0xFF, 0xFE, ..] => Utf16,
            [0xFE, 0xFF, ..] => Utf16BigEndian,
            _ => Utf8,
        };

    private static int ValidLength(ReadOnlySpan<byte> bytes)
    {
        var length = 0;
        while (Rune.DecodeFromUtf8(bytes[length..], out _, out var consumed) == System.Buffers.OperationStatus.Done)
        {
            length += consumed;
        }

        return length;
    }
}
