using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>The attributes of a file or folder that a copy preserves.</summary>
/// <param name="Written">The modification time as a <see cref="FileTime"/>.</param>
/// <param name="Extended">The extended attributes, such as ACLs, sorted by name. A null character follows each name and each
/// value, and values are in base 64.</param>
internal readonly record struct FileMetadata(uint Permissions, uint User, uint Group, long Written, string Extended)
{
    private const uint PermissionBits = 0xfff;
    private const int MaxAttributeBytes = 64 << 10;

    // Error numbers: ENODATA and EOPNOTSUPP.
    private const int NoSuchAttribute = 61;
    private const int NotSupported = 95;

    /// <summary>
    /// Name of the SELinux label attribute. The receiving node's kernel may set this label itself and then refuse to remove it.
    /// </summary>
    private const string SecurityLabel = "security.selinux";

    [ThreadStatic]
    private static byte[]? _buffer;

    /// <summary>Reads the attributes of an entry. A symbolic link is not followed.</summary>
    public static FileMetadata Read(DiskFolder folder, string name, DiskEntry stat)
    {
        var path = PathOf(folder, name);
        var extended = new StringBuilder();
        foreach (var key in ExtendedNames(path))
        {
            var length = DiskCalls.ReadAttribute(path, DiskFolder.NameOf(key), Buffer, MaxAttributeBytes);
            if (RequireUnlessAbsent(length))
            {
                extended.Append(key).Append('\0').Append(Convert.ToBase64String(Buffer, 0, (int)length)).Append('\0');
            }
        }

        return new FileMetadata(stat.Mode & PermissionBits, stat.User, stat.Group, stat.Written, extended.ToString());
    }

    public static FileMetadata Read(BinaryReader reader) =>
        new(reader.ReadUInt16(), reader.ReadUInt32(), reader.ReadUInt32(), reader.ReadInt64(), reader.ReadString());

    public void Write(BinaryWriter writer)
    {
        writer.Write((ushort)Permissions);
        writer.Write(User);
        writer.Write(Group);
        writer.Write(Written);
        writer.Write(Extended);
    }

    /// <summary>Sets these attributes on a directory entry. No other process may modify the directory.</summary>
    /// <exception cref="IOException">An attribute could not be set.</exception>
    public void Apply(DiskFolder folder, string name, bool isLink)
    {
        // Change the owner first, because changing the owner clears some mode bits and extended attributes.
        var key = DiskFolder.NameOf(name);
        Require(DiskCalls.ChangeOwner(folder.Handle, key, User, Group, Libc.SymlinkNoFollow));
        ApplyExtended(PathOf(folder, name));
        if (!isLink)
        {
            Require(DiskCalls.ChangeMode(folder.Handle, key, Permissions, flags: 0));
        }

        var (seconds, nanos) = FileTime.Unpack(Written);
        Require(DiskCalls.SetTimes(folder.Handle, key, [seconds, nanos, seconds, nanos], Libc.SymlinkNoFollow));
    }

    private static byte[] Buffer => _buffer ??= new byte[MaxAttributeBytes];

    private void ApplyExtended(byte[] path)
    {
        foreach (var key in ExtendedNames(path).Where(key => key != SecurityLabel))
        {
            Require(DiskCalls.RemoveAttribute(path, DiskFolder.NameOf(key)));
        }

        var fields = Extended.Split('\0');
        for (var number = 0; number + 1 < fields.Length; number += 2)
        {
            var value = Convert.FromBase64String(fields[number + 1]);
            Require(DiskCalls.SetAttribute(path, DiskFolder.NameOf(fields[number]), value, value.Length, flags: 0));
        }
    }

    /// <summary>
    /// Returns a /proc path for the entry, because the extended attribute system calls do not accept a directory handle.
    /// </summary>
    private static byte[] PathOf(DiskFolder folder, string name) =>
        DiskFolder.NameOf(
            string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{folder.Handle.DangerousGetHandle()}/{name}")
        );

    private static List<string> ExtendedNames(byte[] path)
    {
        var length = DiskCalls.ListAttributes(path, Buffer, MaxAttributeBytes);
        if (!RequireUnlessAbsent(length) || length == 0)
        {
            return [];
        }

        var names = Encoding.Latin1.GetString(Buffer, 0, (int)length).Split('\0');
        return [.. names.Where(IsPortable).Order(StringComparer.Ordinal)];
    }

    /// <summary>Whether an extended attribute is portable, rather than specific to one type of file system.</summary>
    private static bool IsPortable(string name) =>
        name.Split('.')[0] switch
        {
            "user" or "security" => true,
            "trusted" => !name.StartsWith("trusted.SGI_", StringComparison.Ordinal),
            _ => name.StartsWith("system.posix_acl_", StringComparison.Ordinal),
        };

    /// <returns>False if the entry or the attribute does not exist.</returns>
    private static bool RequireUnlessAbsent(nint result)
    {
        if (result < 0 && Marshal.GetLastPInvokeError() is not (Libc.NoSuchFile or NoSuchAttribute or NotSupported))
        {
            throw new IOException($"The attributes of a file could not be read: {Libc.LastError()}.");
        }

        return result >= 0;
    }

    private static void Require(int result)
    {
        if (result != 0)
        {
            throw new IOException($"Owner, mode or attributes of a file could not be copied: {Libc.LastError()}.");
        }
    }
}
