using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

internal delegate T ItemReader<out T>(ref ByteReader reader);

/// <summary>Reads the output of a <see cref="ByteWriter"/>. Input that ends early is an <see cref="InvalidDataException"/>.</summary>
internal ref struct ByteReader(ReadOnlySpan<byte> bytes)
{
    public ReadOnlySpan<byte> Rest { get; private set; } = bytes;

    public ReadOnlySpan<byte> Take(int count)
    {
        if (count < 0 || count > Rest.Length)
        {
            throw new InvalidDataException("a message is incomplete");
        }

        var taken = Rest[..count];
        Rest = Rest[count..];
        return taken;
    }

    public T Read<T>()
        where T : unmanaged => MemoryMarshal.Read<T>(Take(Unsafe.SizeOf<T>()));

    public ReadOnlySpan<byte> ReadBytes() => Take(Read<int>());

    public string ReadText() => Encoding.Latin1.GetString(ReadBytes());

    /// <summary>Reads a string that ends with a zero byte, as the kernel sends them.</summary>
    public string ReadName()
    {
        var name = Encoding.Latin1.GetString(Take(Rest.IndexOf((byte)0)));
        Take(1);
        return name;
    }

    public Timestamp ReadTime() => new(Read<long>(), Math.Min(Read<uint>(), 999_999_999));

    public FileKind ReadKind() => new(Read<FileType>(), Read<uint>(), ReadText());

    public List<T> ReadList<T>(ItemReader<T> readItem)
    {
        var items = new List<T>();
        for (var count = Read<int>(); count > 0; count--)
        {
            items.Add(readItem(ref this));
        }

        return items;
    }
}
