using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>A file with a format version and a checksum, which is replaced atomically.</summary>
internal static class CheckedFile
{
    private const int Format = 1;
    private const int HeaderBytes = sizeof(int) + sizeof(ulong);

    public static void Write(Descriptor folder, string name, ByteWriter content)
    {
        using (var file = folder.Open($"{name}.new", Posix.ReadWrite | Posix.Create | Posix.Truncate))
        {
            file.Write(new ByteWriter().Write(Format).Write(XxHash3.HashToUInt64(content.Written)).Written, 0);
            file.Write(content.Written, HeaderBytes);
            file.Flush();
        }

        folder.Rename($"{name}.new", folder, name);
        folder.Flush();
    }

    /// <returns>Null if the file does not exist.</returns>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public static T? Read<T>(Descriptor folder, string name, ItemReader<T> decode)
        where T : class
    {
        using var file = folder.TryOpen(name, Posix.ReadOnly);
        return file is null ? null : Decode(file, name, decode);
    }

    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public static T Decode<T>(Descriptor file, string name, ItemReader<T> decode)
    {
        var bytes = new byte[file.Stat().Size];
        file.ReadExactly(bytes, 0);
        var reader = new ByteReader(bytes);
        var format = reader.Read<int>();
        if (reader.Read<ulong>() != XxHash3.HashToUInt64(reader.Rest))
        {
            throw new InvalidDataException($"the standby's file '{name}' is damaged");
        }

        return format == Format ? decode(ref reader) : throw new IOException($"a newer pryvd wrote the standby's file '{name}'");
    }
}
