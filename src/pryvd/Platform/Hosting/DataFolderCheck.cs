using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// Ensures that only the daemon can access the data folder. Write access would allow tampering with its state, and read access
/// would expose the variables.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class DataFolderCheck
{
    /// <summary>
    /// The permissions that the data folder must not grant. Execute permission is allowed, so that components running as other
    /// Unix users can reach their own data folders.
    /// </summary>
    private const UnixFileMode OthersReadWrite =
        UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    /// <summary>Creates the folder if it is missing, and rejects one that other users can access.</summary>
    /// <exception cref="StartupException">Its owner or mode is wrong.</exception>
    public static void Prepare(string folder)
    {
        DurableFile.CreateFolder(folder);
        if (FileStat.FromPath(Target(folder)) is { } stat && FindError(folder, stat, Libc.EffectiveUser()) is { } error)
        {
            throw new StartupException(error);
        }
    }

    internal static string? FindError(string folder, FileStat stat, uint user)
    {
        if (stat.Owner != user)
        {
            return $"The data folder {folder} belongs to user {stat.Owner}, and this daemon runs as user {user}. If the folder "
                + $"contains this node's data, run: chown -R {user} {folder}";
        }

        return (stat.Mode & OthersReadWrite) == 0
            ? null
            : $"The data folder {folder} is accessible to other users (mode {Convert.ToString((int)stat.Mode, 8)}), who "
                + $"may have read or changed its content. If you are sure that they have not, run: chmod 700 {folder}";
    }

    /// <summary>Follows a symbolic link, for example to a folder on another disk.</summary>
    private static string Target(string folder) =>
        Directory.ResolveLinkTarget(folder, returnFinalTarget: true)?.FullName ?? folder;
}
