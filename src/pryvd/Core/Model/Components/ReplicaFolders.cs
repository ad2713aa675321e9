namespace Pryvd.Model.Components;

/// <summary>The subfolders of a data folder through which the daemon and the hooks of a separate part exchange files.</summary>
public static class ReplicaFolders
{
    public const string State = "pryvd-replica";

    /// <summary>The 'backup' hook writes its copy here, because a running container cannot get a new mount.</summary>
    public const string Backup = "pryvd-backup";

    /// <summary>The database puts finished log files here, and the daemon sends them to the backup repository.</summary>
    public const string Archive = "pryvd-archive";

    /// <summary>A follower writes this file to ask for an empty data folder.</summary>
    public const string ReplaceRequest = State + "/replace";

    /// <summary>This file accompanies <see cref="ReplaceRequest"/> if the data may have commits that the primary lacks.</summary>
    internal const string UniqueCommits = State + "/unique-commits";

    /// <summary>This file has the major version with which the replica last started.</summary>
    internal const string Version = State + "/version";

    /// <summary>The hook 'archive' describes the end of the log in this file.</summary>
    public const string LogEnd = State + "/log-end";

    /// <summary>The hook 'backup' writes the position in bytes at which its copy ends into this file.</summary>
    public const string BackupEnd = State + "/backup-end";

    /// <summary>This file exists while the database counts pages with a wrong checksum.</summary>
    public const string Damaged = State + "/damaged";

    /// <summary>This file has the cause for which the last start failed.</summary>
    internal const string Failure = State + "/failure";

    /// <summary>This file exists while a follower makes no further copy, and has the cause for which its copies failed.</summary>
    internal const string CopyHalted = State + "/copy-halted";

    /// <summary>A primary lists in this file what a failover would lose.</summary>
    internal const string NotReplicated = State + "/not-replicated";

    public static readonly IReadOnlyList<string> All = [State, Backup, Archive];

    public static string MountOf(string folder) => $"/var/lib/{folder}";
}
