namespace Pryvd.Model.Components;

/// <summary>
/// The hooks that a component may define. Exit code 0 means success. Any other code rolls back the operation that ran the hook.
/// </summary>
public static class HookNames
{
    public const string Freeze = "freeze";
    public const string Thaw = "thaw";
    public const string Export = "export";
    public const string Import = "import";
    public const string Verify = "verify";
    public const string Delete = "delete";
    public const string Users = "users";
    public const string Follow = "follow";
    public const string Promote = "promote";
    public const string Demote = "demote";
    public const string Position = "position";
    public const string Backup = "backup";
    public const string CheckRestore = "check_restore";
    public const string Release = "release";

    /// <summary>All hooks with their descriptions.</summary>
    public static readonly IReadOnlyList<(string Name, string Meaning)> All =
    [
        (Freeze, "Rejects or blocks writes until thaw: those of PRYVD_USER, or all if it is not set."),
        (Thaw, "Resumes writes. It runs whatever the outcome of the operation, even if freeze failed."),
        (Export, "Writes the data of PRYVD_USER to standard output."),
        (Import, "Reads the output of export from standard input and replaces the data of PRYVD_USER with it."),
        (Verify, "Prints a checksum or summary of the data of PRYVD_USER. Both instances must print the same."),
        (Delete, "Deletes the data of PRYVD_USER here, if there is any."),
        (
            Users,
            "Prints the instance's users, one per line, so that the cluster knows where they are. It may print a partial list and continue after PRYVD_SINCE the next time."
        ),
        (Follow, "Starts replicating from the primary."),
        (Promote, "Makes this copy the primary."),
        (Demote, "Makes this copy stop being the primary."),
        (Position, "Prints the replication position of this copy, as a number that only increases."),
        (
            Backup,
            "Writes a copy of the instance's data to the empty folder PRYVD_BACKUP, which is backed up instead of the data folder."
        ),
        (CheckRestore, "Succeeds when the restored data in PRYVD_DATA can be used."),
        (
            Release,
            "Runs once per version, using the new version, before it replaces the previous one. If it fails, nothing is replaced."
        ),
    ];
}
