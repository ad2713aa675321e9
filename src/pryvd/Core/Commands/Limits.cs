namespace Pryvd.Commands;

/// <summary>
/// Limits for a single command and for the whole state. They determine which commands are rejected, so they may change only with
/// a new cluster version.
/// </summary>
public static class Limits
{
    /// <summary>Maximum size of a serialized command.</summary>
    public const int CommandBytes = 4 << 20;

    /// <summary>Maximum size of a variable's value in bytes, as UTF-8 or encrypted.</summary>
    public const int ValueBytes = 1 << 20;

    public const int JsonDepth = 48;

    public const int WritesInCommand = 1_024;

    public const int Vars = 100_000;

    /// <summary>Maximum total size of all current values in memory.</summary>
    public const long VarBytes = 512L << 20;

    /// <summary>Maximum number of deleted variables whose history is retained.</summary>
    public const int DeletedVars = 1_000;

    public const int Nodes = 10_000;

    public const int RemovedNodes = 1_000;

    public const int CommissionedNames = 20_000;

    public const int Tokens = 1_000;

    public const int RevokedCertificates = 20_000;

    public const int Components = 1_000;

    /// <summary>Maximum number of instances across all components.</summary>
    public const int Instances = 20_000;

    /// <summary>Maximum number of deleted components whose versions are retained.</summary>
    public const int DeletedComponents = 1_000;

    /// <summary>Maximum total length of the retained spec versions of one component.</summary>
    public const int SpecHistoryCharacters = 256 << 10;

    /// <summary>Maximum number of removed instances whose leftover data the cluster keeps a record of.</summary>
    public const int OrphanedHomes = Instances;

    /// <summary>Maximum number of read-only copies of users' data.</summary>
    public const int UserReplicas = 10_000;

    /// <summary>Maximum number of users per instance.</summary>
    public const long Users = 10_000_000;

    public const int DecisionsInCommand = 1_024;

    public const int StatusesInCommand = 4_096;

    /// <summary>Maximum length in characters of a planner decision's reason, and of an instance's status text.</summary>
    public const int ReasonCharacters = 500;

    /// <summary>Maximum number of running jobs, and also of retained finished jobs.</summary>
    public const int Jobs = 100;

    /// <summary>Maximum number of instances, users or nodes that one job can lock.</summary>
    public const int JobSubjects = 1_001;

    /// <summary>Maximum total length, in characters, of the values stored in one job record.</summary>
    public const int JobCharacters = 128 << 10;

    /// <summary>
    /// Maximum number of stored backup timestamps. There is one for each instance's last backup, one for the last backup of the
    /// cluster state, and one for the last scheduled backup.
    /// </summary>
    public const int Backups = Instances + 2;

    public const long MaxGraceMs = 3_600_000;

    public const int CauseCharacters = 1_024;

    /// <summary>Maximum length of a value in an event. For a longer value, the event records only the size and a hash.</summary>
    public const int EventValueCharacters = 4_096;

    public const int AddressCharacters = 300;

    public const int BlobBytes = 64 << 10;

    /// <summary>The latest valid timestamp, at the end of the year 9999. A later time means that the clock is broken.</summary>
    public const long MaxTimeMs = 253_402_300_799_999;

    public const long TokenMaxLifeMs = 30L * 24 * 3_600 * 1_000;

    /// <summary>Applying one command deletes at most this many old rows of each kind.</summary>
    public const int PrunedEvents = 64;

    public const int PrunedRequests = 8;

    public const int PrunedVersions = 64;

    /// <summary>Number of log entries for which the reply to a request is retained.</summary>
    public const long ReplyRetentionEntries = 1_000_000;
}
