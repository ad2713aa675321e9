using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>
/// The systemd manager that runs a unit: either the system manager or a user's manager. Units of a user's manager run with that
/// user's permissions and folders.
/// </summary>
/// <param name="owner">The user whose systemd manager runs the unit; null for the system manager.</param>
internal sealed class UnitManager(Account? owner, Accounts accounts)
{
    private static readonly Account RootUser = new(Accounts.Root, "0", "0", "/root", "/bin/sh");

    /// <summary>Determines the systemd manager from the location of the unit file.</summary>
    /// <param name="path">Absolute path of the unit file, as far as it is known.</param>
    /// <param name="environment">
    /// Identifies the user who runs the import. If a systemd user unit is not in any home directory, it is assumed to belong to
    /// that user.
    /// </param>
    public static UnitManager ForPath(string path, Accounts accounts, ComposeEnvironment environment) =>
        new(
            path.Contains("/systemd/user/", StringComparison.Ordinal)
                ? accounts.OwnerOf(path) ?? accounts.Find(environment.Variable("USER") ?? Accounts.Root) ?? RootUser
                : null,
            accounts
        );

    /// <summary>The user whose systemd manager runs the unit; null for the system manager.</summary>
    public Account? Owner => owner;

    public Account User => owner ?? RootUser;

    public string Group => owner is null ? Accounts.Root : accounts.GroupOf(owner);

    /// <summary>The runtime directory, which contains the user's D-Bus socket and other sockets.</summary>
    public string RuntimeFolder => owner is null ? "/run" : $"/run/user/{owner.Uid}";

    /// <summary>Returns the folder for a % specifier, or null if it is not a folder specifier.</summary>
    public string? FolderOf(char specifier) =>
        (specifier, owner) switch
        {
            ('t', _) => RuntimeFolder,
            ('T', _) => "/tmp",
            ('V', _) => "/var/tmp",
            ('S', null) => "/var/lib",
            ('C', null) => "/var/cache",
            ('L', null) => "/var/log",
            ('E', null) => "/etc",
            ('S', { } user) => $"{user.Home}/.local/state",
            ('C', { } user) => $"{user.Home}/.cache",
            ('L', { } user) => $"{user.Home}/.local/state/log",
            ('E', { } user) => $"{user.Home}/.config",
            _ => null,
        };
}
