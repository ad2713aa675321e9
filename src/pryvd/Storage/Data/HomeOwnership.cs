using Pryvd.Hosting;

namespace Pryvd.Agent.Data;

/// <summary>
/// Makes the component's Unix user the owner of a program's folder and all its contents. During the change, root owns the folder
/// and no other user can enter it. The folder itself gets its new owner last. After a crash, root therefore still owns it, and
/// the next start repeats the change.
/// </summary>
internal static class HomeOwnership
{
    private const UnixFileMode SetIds = UnixFileMode.SetUser | UnixFileMode.SetGroup;

    /// <summary>Fixes the ownership before a start, while the instance is not running.</summary>
    /// <param name="folder">An existing folder.</param>
    /// <param name="account">
    /// The Unix account that should own the files. Null if the component names no account; the original owners are then restored.
    /// </param>
    /// <param name="marker">The folder's metadata file, or null if the folder does not store persistent instance data.</param>
    /// <exception cref="IOException">An owner could not be changed.</exception>
    public static void Ensure(string folder, UserAccount? account, HomeMarker? marker)
    {
        var (originalOwners, isRecorded) = (new OriginalOwners(folder), marker is { Before: not null });
        if (account is not null && (UserAccount.OwnerOf(folder) != account.User || (isRecorded && !marker!.IsGiven)))
        {
            var owner = FileStat.FromPath(folder)!;
            originalOwners.Save(marker?.Before);
            Change(
                folder,
                marker is null
                    ? null
                    : marker with
                    {
                        Before = marker.Before ?? new HomeMarker.Owner(owner.Owner, owner.Group),
                        IsGiven = true,
                    },
                () => account.Chown(folder, recursive: true)
            );
        }
        else if (account is null && (originalOwners.IsSaved || isRecorded))
        {
            // The saved list of original file owners is not copied when an instance moves, so it may have to be recreated.
            originalOwners.Save(marker?.Before);
            Change(folder, marker is null ? null : marker with { Before = null, IsGiven = false }, originalOwners.Restore);
        }
    }

    private static void Change(string folder, HomeMarker? marker, Action changeOwner)
    {
        var mode = FileStat.FromPath(folder)!.Mode;
        UserAccount.Root.Chown(folder, recursive: false);
        File.SetUnixFileMode(folder, mode & (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute));
        marker?.Write(folder);
        changeOwner();
        try
        {
            File.SetUnixFileMode(folder, mode);
        }
        catch (UnauthorizedAccessException) when ((mode & SetIds) != 0)
        {
            // Clears the set-user-id and set-group-id bits. systemd forbids the daemon to set them, and the kernel clears them
            // anyway when the owner changes.
            File.SetUnixFileMode(folder, mode & ~SetIds);
        }
    }
}
