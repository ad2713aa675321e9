using System.Text;

namespace Pryvd.Specs.Yaml;

/// <summary>
/// Decodes a user-written file: UTF-8, or UTF-16 as saved on Windows. A byte order mark is removed. If there is no byte order
/// mark, UTF-16 is detected by the zero bytes in the first characters (YAML 1.2, section 5.2).
/// </summary>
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
            return (encoding.GetString(bytes.StartsWith(encoding.Preamble) ? bytes[encoding.Preamble.Length..] : bytes), "");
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
            [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0, ..] => Utf16,
            [0xFE, 0xFF, ..] or [0, not 0, 0, not 0, ..] => Utf16BigEndian,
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
