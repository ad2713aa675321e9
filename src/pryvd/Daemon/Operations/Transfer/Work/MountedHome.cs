using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Detects mount points in an instance's data folder that would make a job fail, so that the job can be rejected before the
/// instance is stopped.
/// </summary>
internal static class MountedHome
{
    /// <summary>
    /// Returns an error message if a mounted file system prevents replacing the data folder, otherwise null. The folder must not
    /// be replaced because, after a reboot, the mount would hide the new data.
    /// </summary>
    public static string? FindError(string home) =>
        MountTable.Read().FindForeignIn(home) is { } point ? Message(home, point) : null;

    /// <summary>
    /// Returns an error message if the data folder is itself a mount point and cannot be moved, or null. Mounts inside the folder
    /// are allowed, and their contents are copied.
    /// </summary>
    public static string? FindSourceError(string home) =>
        FileStat.FromPath(home) is { IsMountPoint: true } && !MountTable.Read().IsMirror(home) ? Message(home, home) : null;

    private static string Message(string home, string point) =>
        $"a file system is mounted at {point}, so {home} cannot be renamed. Stop the project, unmount the disk, copy "
        + $"its content into {point} if the project needs it, and try again. A disk can be mounted at the top-level "
        + "homes folder instead";
}
