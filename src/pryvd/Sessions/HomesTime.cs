using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Sessions;

/// <summary>
/// Until when the homes of this node were in use, in the cluster's time. It lies beside them: they may be on another disk than the log, and where little happens that ends hours before.
/// </summary>
internal static class HomesTime
{
    /// <summary>Null where it was never noted, or their disk cannot be read.</summary>
    public static long? Read(DataFolder folder)
    {
        try
        {
            return File.Exists(folder.HomesTimePath) && long.TryParse(File.ReadAllText(folder.HomesTimePath), NumberStyles.None, CultureInfo.InvariantCulture, out var timeMs) ? timeMs : null;
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Removes a time that could not be updated, because it would make the disk look like an older image.</summary>
    /// <returns>False if the disk refused that, too.</returns>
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

    /// <exception cref="IOException">The disk refused.</exception>
    public static void Write(DataFolder folder, long timeMs) =>
        DurableFile.Write(folder.HomesTimePath, Encoding.ASCII.GetBytes(timeMs.ToString(CultureInfo.InvariantCulture)), UnixFileMode.UserRead | UnixFileMode.UserWrite);
}
