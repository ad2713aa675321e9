namespace Pryvd.Backup;

/// <summary>A file, a folder or a link in a backup.</summary>
/// <param name="Type">As restic names it.</param>
/// <param name="Mode">The permissions of the owner, the group and others.</param>
public sealed record BackupEntry(string Type, int Mode, DateTimeOffset Written)
{
    public const int PermissionsLimit = 0x200;

    public long Bytes { get; init; }

    public (uint User, uint Group) Owner { get; init; }

    public bool IsFile => Type == "file";

    public bool IsFolder => Type == "dir";
}
