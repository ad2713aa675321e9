namespace Pryvd.Backup;

/// <summary>A backup repository and everything that restic needs to open it.</summary>
/// <param name="Location">The location for display, without a password.</param>
/// <param name="Environment">Restic's variables for the location, key and credentials. They are never put on a command
/// line.</param>
/// <param name="Options">Additional command-line arguments for restic. They must not contain secrets.</param>
public sealed record Repository(string Location, IReadOnlyDictionary<string, string> Environment, IReadOnlyList<string> Options)
{
    public const string LocationVariable = "RESTIC_REPOSITORY";

    public const string KeyVariable = "RESTIC_PASSWORD";

    /// <summary>The variable that passes the display name of the location to a child process.</summary>
    public const string NameVariable = "PRYVD_BACKUP_PLACE";

    /// <summary>
    /// Whether restic inherits this process's environment. False for the cluster's own repository, so that the CLI accesses it as
    /// the nodes do, without keys and proxy settings from the operator's shell.
    /// </summary>
    public bool InheritsEnvironment { get; init; }

    /// <summary>
    /// How long to wait for another process's lock. The default is long enough for an abandoned lock to expire: restic ignores
    /// any lock that was not renewed for 30 minutes, even one from another machine.
    /// </summary>
    public TimeSpan LockTimeout { get; init; } = TimeSpan.FromMinutes(35);
}
