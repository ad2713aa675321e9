using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>Finds the mounts that would make a job fail, so that the job is refused before the instance stops.</summary>
internal static class MountedHome
{
    /// <summary>Why other data cannot take the place of the home, or null. After a reboot the mount would hide that data.</summary>
    public static string? FindError(string home) => MountTable.Read().FindIn(home) is { } point ? Message(home, point) : null;

    /// <summary>Why the home cannot be moved away, or null. The content of mounts below the home is copied along.</summary>
    public static string? SourceProblem(string home) =>
        FileStat.FromPath(home) is { IsMountPoint: true } ? Message(home, home) : null;

    private static string Message(string home, string point) =>
        $"a file system is mounted at {point}, so {home} cannot be put aside. Stop the component, unmount the disk, copy its "
        + $"content into {point} if the instance needs it, and try again. A mount at the folder of all homes is not affected";
}
