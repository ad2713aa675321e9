using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>
/// The data folder of a development cluster. If the cluster runs as root, components may use their own Unix accounts, which need
/// access to their data in this folder.
/// </summary>
internal static class DevFolder
{
    private const string Name = "pryvd-dev";
    private const string LockName = "dev.lock";
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode Traversable = UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>
    /// Returns the default data folder. For root, the folder is outside root's home directory, because other accounts cannot
    /// enter that directory.
    /// </summary>
    /// <param name="state">XDG_STATE_HOME, or null if it is not set.</param>
    /// <param name="home">The home directory of the current account.</param>
    /// <exception cref="DevException">The home directory does not exist.</exception>
    public static string Default(string? state, string home, bool isRoot)
    {
        if (!string.IsNullOrEmpty(state))
        {
            return Path.Combine(state, Name);
        }

        // Keeps using the folder in the account's home directory if it already contains data.
        var inHome = Path.Combine(home, ".local", "state", Name);
        if (isRoot && !Directory.Exists(inHome))
        {
            return $"/var/lib/{Name}";
        }

        if (!Directory.Exists(home))
        {
            throw new DevException(
                $"There is no default data folder: your home folder, '{home}', does not exist. Specify one: pryvd dev --data-dir PATH"
            );
        }

        return inHome;
    }

    /// <summary>Creates the folder if it is missing. The permissions of an existing folder are not changed.</summary>
    public static void Create(string folder, bool isRoot)
    {
        if (!Directory.Exists(folder))
        {
            Directory.CreateDirectory(folder, Owner);
            File.SetUnixFileMode(folder, isRoot ? Owner | Traversable : Owner);
        }
    }

    /// <summary>
    /// Locks the folder until this process exits. Without the lock, two 'pryvd dev' processes could take over each other's
    /// instances, or a reset could delete data that is in use.
    /// </summary>
    /// <exception cref="DevException">Another process holds the lock.</exception>
    public static LockFile Acquire(string folder)
    {
        Create(folder, Environment.IsPrivilegedProcess);
        return LockFile.TryAcquire(Path.Combine(folder, LockName), out var holder)
            ?? throw new DevException($"Another 'pryvd dev' is running with the data in {folder}, as process {holder}.");
    }

    public static bool IsInUse(string folder)
    {
        var path = Path.Combine(folder, LockName);
        if (!File.Exists(path))
        {
            return false;
        }

        using var free = LockFile.TryAcquire(path, out _);
        return free is null;
    }

    /// <summary>Returns the topmost folder on the path that other users cannot enter, or null if there is none.</summary>
    public static string? FindInaccessible(string folder)
    {
        var closed = Path.GetDirectoryName(folder) is { } parent ? FindInaccessible(parent) : null;
        return closed ?? ((File.GetUnixFileMode(folder) & UnixFileMode.OtherExecute) == 0 ? folder : null);
    }
}
