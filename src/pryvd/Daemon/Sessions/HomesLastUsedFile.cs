using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Sessions;

/// <summary>
/// Stores the cluster time at which the instances' data folders on this node were last in use. The Raft log cannot provide this
/// time: the log may be on another disk, and its last entry may be hours old.
/// </summary>
internal static class HomesLastUsedFile
{
    /// <summary>Returns null if the time was never written or the disk cannot be read.</summary>
    public static long? Read(DataFolder folder)
    {
        try
        {
            return
                File.Exists(folder.HomesTimePath)
                && long.TryParse(
                    File.ReadAllText(folder.HomesTimePath),
                    NumberStyles.None,
                    CultureInfo.InvariantCulture,
                    out var timeMs
                )
                ? timeMs
                : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Deletes the file that records when the disk was last used. Called if updating the file has failed, because an outdated
    /// timestamp would make the disk appear to be restored from an older image.
    /// </summary>
    /// <returns>False if the timestamp file could not be deleted.</returns>
    public static bool Forget(DataFolder folder)
    {
        try
        {
            File.Delete(folder.HomesTimePath);
            return true;
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Writes the time durably.</summary>
    /// <exception cref="IOException">The write failed.</exception>
    public static void Write(DataFolder folder, long timeMs) =>
        DurableFile.Write(
            folder.HomesTimePath,
            Encoding.ASCII.GetBytes(timeMs.ToString(CultureInfo.InvariantCulture)),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
}
