namespace Pryvd.Commands;

/// <summary>
/// The cluster version from which each feature has its effect. The number of a released feature never changes, and its checks in
/// command handlers stay, because stored logs must replay identically.
/// </summary>
public static class FeatureVersions
{
    // Release 0.2
    public const uint OrphanedHomes = 2;
    public const uint RenderedFiles = 2;
    public const uint Replicas = 2;
    public const uint RollingRestarts = 2;
    public const uint SettingGroups = 2;
    public const uint StatusPerRun = 2;
    public const uint TimeCorrection = 2;
    public const uint UpdateVerification = 2;
    public const uint VariablesInSpecs = 2;
    public const uint VersionHistory = 2;

    // Release 0.3
    public const uint InSyncFollowers = 3;
    public const uint SettledOutcomes = 3;

    // Release 0.4
    public const uint AutomaticRollback = 4;
    public const uint DeletionRetention = 4;
    public const uint EpochsInIds = 4;
    public const uint OldDiskDetection = 4;
    public const uint PartialRestarts = 4;
    public const uint PortReassignment = 4;
    public const uint QuietCopyCounts = 4;
    public const uint Receivers = 4;
    public const uint RestartOnFileChange = 4;
    public const uint Standbys = 4;
    public const uint UserTombstones = 4;

    // Release 0.5
    public const uint DataHistory = 5;
    public const uint DataRollbackRecords = 5;
    public const uint Incidents = 5;
    public const uint PreviousRuns = 5;
    public const uint ReplyWording = 5;
    public const uint RunRecordedAtStop = 5;
    public const uint UpdateBatches = 5;

    // Release 0.6
    public const uint ClusterRestore = 6;
    public const uint CreationIndex = 6;
    public const uint FirstRunRecord = 6;
    public const uint Namespaces = 6;
    public const uint ProjectVariables = 6;
    public const uint StandbyRemoval = 6;

    // Release 0.7
    public const uint BackupDataTime = 7;
    public const uint ForgottenNodeNames = 7;
    public const uint PurgedBackupRecords = 7;
    public const uint PurgedVariableHistory = 7;
    public const uint QuietFrequentRuns = 7;
    public const uint RestoredVersions = 7;
    public const uint ScheduledParts = 7;

    // Release 0.8
    public const uint ForgottenFailures = 8;
    public const uint SingleServices = 8;

    // Release 0.9
    internal const uint ApprovedVersions = 9;
    public const uint CompletePurges = 9;
    internal const uint OverlappingOperations = 9;
    internal const uint RoleSwaps = 9;
    public const uint YieldingJobs = 9;

    // Release 0.10
    internal const uint BackupsAfterRemovals = 10;
    public const uint AcceptedAlerts = 10;
    internal const uint CheckTrials = 10;
    public const uint IntactStandbys = 10;
    internal const uint MaintenanceWindows = 10;
    internal const uint ResumingRollbacks = 10;
    internal const uint TimeZoneMounts = 10;

    // Release 0.11
    internal const uint LeaderEvents = 11;
    internal const uint SampledRestoreTests = 11;
    internal const uint UserReplicaTakeovers = 11;
    internal const uint InspectedUpgrades = 11;
    internal const uint MajorUpgrades = 11;
    internal const uint ForwardedPorts = 11;
    internal const uint HiddenNodes = 11;
    internal const uint StandbyCopies = 11;
    internal const uint LiftedLeases = 11;
    internal const uint StandbysOfTwo = 11;
    internal const uint NetworkOffAlert = 11;
    internal const uint TypedWork = 11;
    internal const uint FaultCodes = 11;
}
