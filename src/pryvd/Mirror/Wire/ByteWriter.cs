using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

/// <summary>Builds a message in a reusable buffer. Numbers are little-endian, as on all supported machines.</summary>
internal sealed class ByteWriter(int capacity = 128)
{
    private byte[] _buffer = GC.AllocateUninitializedArray<byte>(capacity);

    public int Length { get; private set; }

    public Span<byte> Written => _buffer.AsSpan(0, Length);

    public ByteWriter Clear()
    {
        Length = 0;
        return this;
    }

    /// <summary>Appends space that the caller fills.</summary>
    public Span<byte> Extend(int count)
    {
        if (Length + count > _buffer.Length)
        {
            Array.Resize(ref _buffer, Math.Max(Length + count, _buffer.Length * 2));
        }

        Length += count;
        return _buffer.AsSpan(Length - count, count);
    }

    /// <summary>Gives back space that the caller has not filled.</summary>
    public void Shorten(int count) => Length -= count;

    public ByteWriter Write<T>(T value)
        where T : unmanaged
    {
        MemoryMarshal.Write(Extend(Unsafe.SizeOf<T>()), in value);
        return this;
    }

    /// <summary>Appends bytes without their length.</summary>
    public ByteWriter WriteRaw(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Extend(bytes.Length));
        return this;
    }

    public ByteWriter WriteBytes(ReadOnlySpan<byte> bytes) => Write(bytes.Length).WriteRaw(bytes);

    public ByteWriter WriteText(string text)
    {
        Encoding.Latin1.GetBytes(text, Write(text.Length).Extend(text.Length));
        return this;
    }

    public ByteWriter WriteTime(Timestamp time) => Write(time.Seconds).Write(time.Nanoseconds);

    public ByteWriter WriteKind(FileKind kind) => Write(kind.Type).Write(kind.Device).WriteText(kind.Target);

    public ByteWriter WriteList<T>(IReadOnlyCollection<T> items, Action<T> writeItem)
    {
        Write(items.Count);
        foreach (var item in items)
        {
            writeItem(item);
        }

        return this;
    }
}
