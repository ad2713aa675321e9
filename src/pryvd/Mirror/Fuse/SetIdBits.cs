using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Fuse;

/// <summary>A write or a new owner clears the setuid and setgid bits. The kernel leaves that to the mirror.</summary>
internal static class SetIdBits
{
    public const uint Group = 0x400;

    private const uint User = 0x800;
    private const uint GroupExecute = 0x8;

    /// <summary>Returns the bits that the caller's change clears. The setgid bit of a file that its group cannot run may stay.</summary>
    public static uint ClearedBy(Caller caller, in FileStatus status)
    {
        var bits = status.Type == FileType.Folder ? 0 : status.Permissions & (User | Group);
        var keepsGroup =
            (status.Permissions & (Group | GroupExecute)) == Group
            && (caller.IsInGroup(status.Group) || caller.Has(Capability.KeepSetId));
        return keepsGroup ? bits & ~Group : bits;
    }

    /// <summary>
    /// The kernel sends the same empty request before a write and for chown(-1, -1), and checks no permission for the latter.
    /// </summary>
    public static bool MayClear(Caller caller, in FileStatus status, ulong mountDevice) =>
        caller.User == 0
        || caller.User == status.User
        || caller.HasOpenedForWriting(new FileId(mountDevice, status.Inode))
        || caller.Has(Capability.ActAsOwner);

    public static void Clear(Descriptor file, uint bits)
    {
        if (bits != 0)
        {
            file.SetPermissions(file.Stat().Permissions & ~bits);
        }
    }
}
