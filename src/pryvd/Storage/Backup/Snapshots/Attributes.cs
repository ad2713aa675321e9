using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Backup.Snapshots;

/// <summary>Copies the owner, mode, timestamps and extended attributes, such as ACLs, between open files or folders.</summary>
internal static class Attributes
{
    private const int MaxAttributeBytes = 64 << 10;
    private const uint PermissionBits = 0xfff;

    /// <exception cref="IOException">An attribute could not be set.</exception>
    public static void Copy(SafeFileHandle from, SafeFileHandle to, DiskEntry stat)
    {
        // Change the owner first, because that clears some mode bits and extended attributes.
        Require(DiskCalls.ChangeOwner(to, stat.User, stat.Group));
        Require(DiskCalls.ChangeMode(to, stat.Mode & PermissionBits));
        CopyExtended(from, to);
        Require(DiskCalls.SetTimes(to, stat.Times));
    }

    private static void CopyExtended(SafeFileHandle from, SafeFileHandle to)
    {
        if (DiskCalls.ListAttributes(from, [], 0) <= 0)
        {
            return;
        }

        var (names, value) = (new byte[MaxAttributeBytes], new byte[MaxAttributeBytes]);
        var length = DiskCalls.ListAttributes(from, names, names.Length);
        foreach (
            var name in Encoding
                .Latin1.GetString(names, 0, (int)Math.Max(0, length))
                .Split('\0', StringSplitOptions.RemoveEmptyEntries)
        )
        {
            byte[] key = [.. Encoding.Latin1.GetBytes(name), 0];
            if (DiskCalls.ReadAttribute(from, key, value, value.Length) is var size and >= 0)
            {
                Require(DiskCalls.SetAttribute(to, key, value, size, 0));
            }
        }
    }

    private static void Require(int result)
    {
        if (result != 0)
        {
            throw new IOException($"Owner, mode or attributes of a file could not be copied: {Libc.LastError()}.");
        }
    }
}
