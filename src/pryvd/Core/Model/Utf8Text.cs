using System.Runtime.InteropServices;
using System.Text;
using Google.Protobuf;

namespace Pryvd.Model;

/// <summary>Text stored as UTF-8. It takes half the memory of a string, which matters with a hundred thousand values.</summary>
public readonly struct Utf8Text(byte[] bytes) : IEquatable<Utf8Text>
{
    private readonly byte[]? _bytes = bytes;

    public ReadOnlySpan<byte> Bytes => _bytes;

    public bool IsEmpty => Bytes.IsEmpty;

    /// <summary>Length of the text as a string, in UTF-16 code units.</summary>
    public int CharCount => Encoding.UTF8.GetCharCount(Bytes);

    public static Utf8Text From(string text) => new(Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Wraps the bytes of a protobuf field. The bytes are immutable, so they are shared instead of copied where possible.
    /// </summary>
    public static Utf8Text Wrap(ByteString text) =>
        new(
            MemoryMarshal.TryGetArray(text.Memory, out var bytes) && bytes.Array is { } array && array.Length == text.Length
                ? array
                : text.ToByteArray()
        );

    public static bool operator ==(Utf8Text left, Utf8Text right) => left.Equals(right);

    public static bool operator !=(Utf8Text left, Utf8Text right) => !left.Equals(right);

    public bool Equals(Utf8Text other) => Bytes.SequenceEqual(other.Bytes);

    public override bool Equals(object? obj) => obj is Utf8Text other && Equals(other);

    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Bytes);
        return hash.ToHashCode();
    }

    public override string ToString() => Encoding.UTF8.GetString(Bytes);
}
