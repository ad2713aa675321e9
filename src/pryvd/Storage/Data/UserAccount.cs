using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>A Unix account on this machine.</summary>
internal sealed record UserAccount(string Name, uint User, uint Group)
{
    public static readonly UserAccount Root = new("root", 0, 0);

    private static readonly Lock Gate = new();

    /// <exception cref="IOException">There is no user of this name.</exception>
    public static UserAccount Find(string name)
    {
        // The lookup is not thread-safe: the C library returns a buffer that the next call overwrites.
        lock (Gate)
        {
            return SystemUser.Find(name) is { } user
                ? new UserAccount(user.Name, user.Uid, user.Gid)
                : throw new IOException(
                    $"There is no user {name} on this node. Create it ('useradd --system {name}'), or set another user in the component file."
                );
        }
    }

    /// <summary>Returns the user id of the folder's owner.</summary>
    public static uint OwnerOf(string folder) =>
        Hosting.FileStat.FromPath(folder)?.Owner ?? throw new IOException($"{folder} is gone.");

    /// <summary>
    /// Sets the folder's owner to the component's Unix user, if the component specifies a user. Files in the folder are not
    /// changed.
    /// </summary>
    public static void ChownToComponentUser(string folder, ComponentSpec spec)
    {
        if (spec is { User: { } user, Image: null })
        {
            Find(user).Chown(folder, recursive: false);
        }
    }

    /// <summary>
    /// Makes this user the owner of the folder. The folder's contents are changed before the folder itself, so that the user
    /// cannot enter the folder and tamper with files while root is still changing them. Symbolic links are not followed; the
    /// owner of the link itself is changed.
    /// </summary>
    public void Chown(string folder, bool recursive)
    {
        if (recursive)
        {
            Hosting.DirectoryTree.ChownRecursive(folder, User, Group, CopiedHome.BackupSnapshotsOf(folder));
        }
        else if (Hosting.Libc.ChangeOwner(folder, User, Group) != 0)
        {
            throw new IOException(
                $"The owner of {folder} could not be changed to the user that the component runs as: {Hosting.Libc.LastError()}."
            );
        }
    }
}
