using System.Text.Json;
using System.Text.Json.Serialization;

namespace Pryvd.Backup;

/// <summary>
/// Describes the task for a separate backup process, which runs restic. The guard process starts it, so that the backup survives
/// a daemon restart. The task is passed in an environment variable, because it may contain a user name and command lines are
/// visible to all local users.
/// </summary>
public sealed partial record BackupTaskSpec
{
    /// <summary>The hidden CLI command that runs the backup process.</summary>
    public const string Verb = "backup-work";

    public const string Variable = "PRYVD_BACKUP_ORDER";

    /// <summary>The name of the task that backs up <see cref="Paths"/>.</summary>
    public const string Save = "save";

    /// <summary>
    /// The task that restores the backup <see cref="Copy"/> into the folder <see cref="Target"/>, which is emptied first.
    /// </summary>
    public const string Fetch = "fetch";

    /// <summary>Deletes the backups that the retention policy <see cref="Keep"/> does not retain.</summary>
    public const string Prune = "tidy";

    /// <summary>
    /// The task that deletes all backups of the user named in <see cref="Subject"/>. It also reports when the backups of the
    /// instances in <see cref="Paths"/> expire, because they may contain the user's data too.
    /// </summary>
    public const string Forget = "forget";

    /// <summary>In place of an id: the backup of <see cref="Subject"/> in <see cref="Cluster"/> that a restore would choose.</summary>
    public const string Newest = "newest";

    public required string Action { get; init; }

    /// <summary>Additional arguments for restic.</summary>
    public IReadOnlyList<string> Options { get; init; } = [];

    /// <summary>The subject of the backup: an instance, a user or the cluster state.</summary>
    public string Subject { get; init; } = "";

    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary>The paths to back up, relative to the working directory of the process.</summary>
    public IReadOnlyList<string> Paths { get; init; } = [];

    /// <summary>
    /// The temporary folder in which a point-in-time snapshot of the data may be created. Empty if no snapshot is needed because
    /// nothing writes to the data.
    /// </summary>
    public string Beside { get; init; } = "";

    /// <summary>Path of the file that describes the previous backup.</summary>
    public string Before { get; init; } = "";

    /// <summary>
    /// The file with the id of this node's previous backup of the subject, or empty. Without that id, restic reads the records of
    /// all backups in the repository to find the one to compare with.
    /// </summary>
    public string ParentFile { get; init; } = "";

    /// <summary>Whether to remove missing files from the repository's index before the backup.</summary>
    public bool RepairsIndex { get; init; }

    /// <summary>Whether that repair first reads the whole repository, to find the files whose bytes have changed.</summary>
    public bool FindsChangedFiles { get; init; }

    /// <summary>The folder on this node in which that repair keeps the damaged files of a repository on a server.</summary>
    public string SafetyFolder { get; init; } = "";

    /// <summary>How many backups, from <see cref="Copy"/> backwards, a download passes over because they do not start.</summary>
    public int FailedBases { get; init; }

    /// <summary>The life of the project whose <see cref="Newest"/> backup is wanted. Null from older releases.</summary>
    public long? Life { get; init; }

    /// <summary>Whether unchanged files are read too, because the repository may have lost their data.</summary>
    public bool ReadsAllFiles { get; init; }

    /// <summary>The cluster time of the data in Unix milliseconds, if it is an older snapshot. Otherwise 0.</summary>
    public long DataTimeMs { get; init; }

    /// <summary>Whether <see cref="Paths"/> may be modified while they are backed up in place.</summary>
    public bool IsWritten { get; init; }

    /// <summary>Whether the instance was not running, so that no snapshot is needed unless it starts during the backup.</summary>
    public bool IsStopped { get; init; }

    /// <summary>Whether the files have a mirrored standby that can be backed up in their place.</summary>
    public bool MayLeaveToStandby { get; init; }

    public string Copy { get; init; } = "";

    /// <summary>Absolute path of the folder to restore into.</summary>
    public string Target { get; init; } = "";

    /// <summary>The name under which the cluster stores its backups.</summary>
    public string Cluster { get; init; } = "";

    /// <summary>The disk space that a download must leave free, if that is more than the default.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>A larger backup is not downloaded, and only a sample of this size is read. 0 means no limit.</summary>
    public long MaxDownloadBytes { get; init; }

    /// <summary>The retention policy, such as <c>daily=7</c>.</summary>
    public string Keep { get; init; } = "";

    /// <summary>Whether a cleanup may leave a little unused data, because none of it can belong to an erased user.</summary>
    public bool ToleratesUnused { get; init; }

    /// <inheritdoc cref="Model.BackupSettings.IsAppendOnly"/>
    public bool IsAppendOnly { get; init; }

    /// <summary>The folder for a copy of the files that is kept until the next backup, or null to keep none.</summary>
    public string? CacheFolder { get; init; }

    /// <summary>The file that describes the copy in <see cref="CacheFolder"/>.</summary>
    public string? CacheManifest { get; init; }

    /// <summary>Whether no backup is needed if the files equal the copy in <see cref="CacheFolder"/>.</summary>
    public bool SkipsUnchanged { get; init; }

    /// <summary>Whether to make no backup at all if the copy in <see cref="CacheFolder"/> cannot be kept up to date.</summary>
    public bool RequiresCache { get; init; }

    /// <summary>How long to wait for a lock on the repository, or null for the default.</summary>
    public TimeSpan? LockTimeout { get; init; }

    /// <summary>The backup schedule, which determines when old backups are deleted.</summary>
    public string Schedule { get; init; } = "";

    /// <summary>
    /// The instances that exist in the cluster. Null if the task does not need them.
    /// </summary>
    public BackupSubjects? Subjects { get; init; }

    /// <summary>The cluster time at the start of the process, in Unix milliseconds, or 0 if unknown.</summary>
    public long TimeMs { get; init; }

    public string ToJson() => JsonSerializer.Serialize(this, SpecJsonContext.Default.BackupTaskSpec);

    /// <exception cref="JsonException">The text is not a valid backup task.</exception>
    public static BackupTaskSpec Parse(string json) =>
        JsonSerializer.Deserialize(json, SpecJsonContext.Default.BackupTaskSpec)
        ?? throw new JsonException("The backup task is empty.");

    [JsonSerializable(typeof(BackupTaskSpec))]
    private sealed partial class SpecJsonContext : JsonSerializerContext;
}
