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
    internal const string UserParts = "user_parts";
    public const string Follow = "follow";
    public const string Promote = "promote";
    public const string Demote = "demote";
    public const string Position = "position";
    public const string Backup = "backup";
    public const string CheckRestore = "check_restore";
    public const string Release = "release";
    public const string Anonymize = "anonymize";

    /// <summary>
    /// Flushes a database's log into <see cref="ReplicaFolders.Archive"/>. Only generated components have this hook.
    /// </summary>
    public const string Archive = "archive";

    public static readonly IReadOnlyList<(string Name, string Meaning)> All =
    [
        (
            Freeze,
            "Rejects or blocks writes until the 'thaw' hook runs. If PRYVD_USER is set, this applies only to that "
                + "user's writes."
        ),
        (Thaw, "Resumes writes. This hook always runs, even if the operation or the 'freeze' hook failed."),
        (Export, "Writes the data of PRYVD_USER to standard output."),
        (Import, "Reads the output of the 'export' hook from standard input and replaces the data of PRYVD_USER with it."),
        (
            Verify,
            "Prints a checksum or summary of the data of PRYVD_USER. The source and target instances must print the same output."
        ),
        (Delete, "Deletes any data of PRYVD_USER from this instance."),
        (
            Users,
            "Prints the instance's users, one per line, so that the cluster can locate them. If the hook prints a "
                + "partial list, the next call must continue after PRYVD_SINCE."
        ),
        (
            UserParts,
            "Prints the parts of PRYVD_USER's data, one per line, to which 'export' can limit its output with PRYVD_PART."
        ),
        (Follow, "Starts replicating from the primary."),
        (Promote, "Promotes this replica to primary."),
        (Demote, "Demotes this replica from the primary role."),
        (Position, "Prints the replication position of this replica, as a number that only increases."),
        (
            Backup,
            "Writes a copy of the instance's data to the empty folder PRYVD_BACKUP. That copy is backed up instead of "
                + "the data folder."
        ),
        (CheckRestore, "Succeeds when the restored data in PRYVD_DATA can be used."),
        (
            Release,
            "Runs once with each new version, before that version replaces the previous one. If the hook fails, the "
                + "previous version keeps running."
        ),
        (Anonymize, "Removes personal data after 'pryvd data copy' has brought it into a namespace, before anything serves it."),
    ];
}
