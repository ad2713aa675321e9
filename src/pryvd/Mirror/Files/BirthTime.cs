using System.Buffers.Binary;

namespace Pryvd.Mirror.Files;

/// <summary>
/// No call sets the time at which a file was created, so a copy keeps the original's time in an extended attribute. The mount
/// reports that time, and does not list the attribute.
/// </summary>
internal static class BirthTime
{
    public const string AttributeName = "trusted.pryvd.born";

    private const int ValueBytes = sizeof(long) + sizeof(uint);

    /// <summary>Returns the attribute for a copy of a file that has none itself, or null if its disk stores no such time.</summary>
    public static byte[]? Encode(in FileStatus status)
    {
        if ((status.Mask & FileStatus.HasCreated) == 0)
        {
            return null;
        }

        var value = new byte[ValueBytes];
        BinaryPrimitives.WriteInt64LittleEndian(value, status.Created.Seconds);
        BinaryPrimitives.WriteUInt32LittleEndian(value.AsSpan(sizeof(long)), status.Created.Nanoseconds);
        return value;
    }

    public static Timestamp? Decode(byte[]? value) =>
        value is { Length: ValueBytes }
            ? new Timestamp(
                BinaryPrimitives.ReadInt64LittleEndian(value),
                BinaryPrimitives.ReadUInt32LittleEndian(value.AsSpan(sizeof(long)))
            )
            : null;

    /// <summary>Returns the file's status with the time at which its original was created.</summary>
    public static FileStatus StatWithBirthTime(this Descriptor file)
    {
        var status = file.Stat();
        if (Decode(file.GetAttribute(AttributeName)) is { } born)
        {
            status.Mask |= FileStatus.HasCreated;
            status.Created = born;
        }

        return status;
    }
}
