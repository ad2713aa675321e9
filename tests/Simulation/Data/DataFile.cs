using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace Simulation.Data;

/// <summary>The only file that a simulated program keeps in its home.</summary>
/// <param name="Write">
/// The last write that the data contains, as a number of <see cref="WriteHistory"/>; 0 for empty data.
/// </param>
/// <param name="IsFrozen">The hook <c>freeze</c> has run and <c>thaw</c> has not. A copy of the data inherits this.</param>
internal readonly record struct DataFile(int Write, bool IsFrozen)
{
    public const string Name = "data";

    private const int Length = sizeof(int) + 1;

    public static DataFile Read(string folder)
    {
        var path = Path.Combine(folder, Name);
        var bytes = File.Exists(path) ? File.ReadAllBytes(path) : [];
        return bytes.Length < Length ? default : new DataFile(BinaryPrimitives.ReadInt32LittleEndian(bytes), bytes[^1] != 0);
    }

    public static SafeFileHandle Open(string folder) =>
        File.OpenHandle(Path.Combine(folder, Name), FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);

    public void WriteTo(SafeFileHandle file)
    {
        Span<byte> bytes = stackalloc byte[Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Write);
        bytes[^1] = IsFrozen ? (byte)1 : (byte)0;
        RandomAccess.Write(file, bytes, 0);
    }
}
