using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>
/// The data folder of a development cluster. Components that run as their own user, which requires root, must be able to reach
/// their homes in it.
/// </summary>
internal static class DevFolder
{
    private const string Name = "pryvd-dev";
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode Traversable = UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>Returns the default data folder. Root gets one outside its home, which other users cannot enter.</summary>
    /// <param name="state">XDG_STATE_HOME, or null if it is not set.</param>
    /// <param name="home">The home folder of the current user.</param>
    /// <exception cref="DevException">The home folder does not exist.</exception>
    public static string Default(string? state, string home, bool isRoot)
    {
        if (!string.IsNullOrEmpty(state))
        {
            return Path.Combine(state, Name);
        }

        // If data already exists in the home folder, keep using it.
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

    /// <summary>An existing folder keeps its permissions.</summary>
    public static void Create(string folder, bool isRoot)
    {
        if (!Directory.Exists(folder))
        {
            Directory.CreateDirectory(folder, Owner);
            File.SetUnixFileMode(folder, isRoot ? Owner | Traversable : Owner);
        }
    }

    /// <summary>
    /// Locks the folder until this process exits. Two processes would take over each other's instances, and a reset would delete
    /// data that is in use.
    /// </summary>
    /// <exception cref="DevException">Another process holds the lock.</exception>
    public static LockFile Acquire(string folder)
    {
        Create(folder, Environment.IsPrivilegedProcess);
        return LockFile.TryAcquire(Path.Combine(folder, "dev.lock"), out var holder)
            ?? throw new DevException($"Another 'pryvd dev' is running with the data in {folder}, as process {holder}.");
    }

    /// <summary>Returns the topmost folder on the path that other users cannot enter, or null if there is none.</summary>
    public static string? FindInaccessible(string folder)
    {
        var closed = Path.GetDirectoryName(folder) is { } parent ? FindInaccessible(parent) : null;
        return closed ?? ((File.GetUnixFileMode(folder) & UnixFileMode.OtherExecute) == 0 ? folder : null);
    }
}
