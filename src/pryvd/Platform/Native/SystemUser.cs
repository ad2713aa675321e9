using System.Globalization;
using System.Runtime.InteropServices;

namespace Pryvd.Guard.Native;

/// <summary>A user of this machine.</summary>
internal sealed record SystemUser(string Name, uint Uid, uint Gid)
{
    private const int UidOffset = 16;
    private const int GidOffset = 20;

    // Serializes user lookups, because the C library returns its result in one static buffer that all threads share.
    private static readonly Lock LookupLock = new();

    /// <summary>Finds a user by name, or by number if no user has that name. Null when there is none.</summary>
    public static SystemUser? Find(string name)
    {
        using var scope = LookupLock.EnterScope();
        var record = Sys.FindUser(name);
        if (record == 0 && uint.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            record = Sys.FindUser(number);
        }

        return record == 0
            ? null
            : new SystemUser(
                Marshal.PtrToStringUTF8(Marshal.ReadIntPtr(record))!,
                (uint)Marshal.ReadInt32(record, UidOffset),
                (uint)Marshal.ReadInt32(record, GidOffset)
            );
    }
}
