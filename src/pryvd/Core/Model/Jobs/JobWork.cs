using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>A task that a node must carry out once for a job.</summary>
public sealed record JobWork
{
    /// <summary>The task that runs the shell command line in <see cref="Command"/>.</summary>
    public const string Run = "run";

    /// <summary>Reboots the machine. The task is done when the machine is back.</summary>
    public const string Reboot = "reboot";

    /// <summary>The task that backs up an instance or the cluster state. <see cref="WorkArguments.BackupSubject"/> says which.</summary>
    public const string Save = "save";

    /// <summary>Downloads data into a folder next to the instance's data folder, and verifies it. See <see cref="Restore"/>.</summary>
    public const string Fetch = "fetch";

    /// <summary>Replaces the instance's data folder with the downloaded backup.</summary>
    public const string Put = "put";

    /// <summary>Deletes the backups that the retention policy does not keep.</summary>
    public const string Prune = "tidy";

    /// <summary>Copies the data folder of the job's instance to this node.</summary>
    public const string Copy = "copy";

    /// <summary>
    /// The task that prepares a standby copy for use as the instance's live data. Its output says which writes the
    /// copy has.
    /// </summary>
    public const string Take = "take";

    /// <summary>Runs a hook of the job's instance. <see cref="WorkArguments.Hook"/> names it.</summary>
    public const string Hook = "hook";

    /// <summary>The task that copies one user's data to an instance on this node.</summary>
    public const string UserCopy = "user-copy";

    /// <summary>A job task that runs a hook on one user's data. The arguments name the hook and the instance.</summary>
    public const string UserHook = "user-hook";

    /// <summary>Checks that the replicas of the job's users are complete, and that nothing is writing to them.</summary>
    internal const string UserReplicaCheck = "user-replica-check";

    /// <summary>The task that backs up one user's data. <see cref="WorkArguments.BackupSubject"/> names the user.</summary>
    public const string UserSave = "user-save";

    /// <summary>The task that downloads a backup of one user's data to this node. The job says which user.</summary>
    public const string UserFetch = "user-fetch";

    /// <summary>Saves one user's current data and replaces it with the downloaded backup. The job identifies the user.</summary>
    public const string UserPut = "user-put";

    /// <summary>
    /// A job task that undoes the restore of one user's data. It puts back the data that was saved before the restore.
    /// </summary>
    public const string UserBack = "user-back";

    /// <summary>
    /// A job task that deletes one user's backups. It also reports how long the backups of whole instances are kept, for the
    /// instances in <see cref="WorkArguments.Instances"/>.
    /// </summary>
    public const string UserForget = "user-forget";

    /// <summary>
    /// The task that lists the copies of instance data that are still on the node. <see cref="WorkArguments.Instances"/> names the instances.
    /// </summary>
    public const string UserRemains = "user-remains";

    /// <summary>
    /// Takes a snapshot of a running instance's data into a staging folder. <see cref="WorkArguments.Instances"/> names the instance. The output
    /// is the snapshot's id.
    /// </summary>
    public const string Snapshot = "snapshot";

    /// <summary>
    /// Copies an instance's most recent log lines into the job's output. <see cref="WorkArguments.Instances"/> names the instance.
    /// </summary>
    public const string CopyOutput = "copy-output";

    /// <summary>Requests <see cref="WorkArguments.Urls"/> from this node's proxy.</summary>
    internal const string Visit = "visit";

    /// <summary>Refreshes the machine's package lists, and simulates the security updates. See <see cref="PackageCodes"/>.</summary>
    internal const string Inspect = "inspect";

    /// <summary>Installs the machine's security updates. See <see cref="PackageCodes"/>.</summary>
    internal const string Patch = "patch";

    /// <summary>Pulls <see cref="WorkArguments.Image"/> for the project that the job is updating.</summary>
    internal const string Pull = "pull";

    /// <summary>Has that project's data copied, as before any deploy. The result is a warning, or empty.</summary>
    internal const string RestorePoint = "restore-point";

    private const string RunPrefix = "_job-";

    /// <summary>
    /// The task id, in the form EPOCH-INDEX of the log entry that assigned the task. Empty until that entry is applied.
    /// </summary>
    public string Id { get; init; } = "";

    public required NodeId Node { get; init; }

    public required string Action { get; init; }

    /// <summary>The shell command line of <see cref="Run"/>. Only <see cref="WorkText"/> uses it for other actions.</summary>
    public string Command { get; init; } = "";

    public WorkArguments Arguments
    {
        get => StoredArguments ?? WorkText.ReadArguments(this);
        init => StoredArguments = value;
    }

    /// <summary>Null if the task was given as text. Its node then answers in text too.</summary>
    public WorkArguments? StoredArguments { get; init; }

    /// <summary>The arguments of <see cref="Fetch"/> and <see cref="Put"/>.</summary>
    public RestoreTask? Restore { get; init; }

    /// <summary>If true, the node must stop the running task.</summary>
    public bool Stop { get; init; }

    /// <summary>The Raft log index at which the task was assigned to its node.</summary>
    public long AssignedAt => ParseAssignedAt(Id);

    /// <summary>Returns the log index at which a task was assigned, which is part of the task's id.</summary>
    public static long ParseAssignedAt(string id) =>
        long.Parse(id.AsSpan(id.IndexOf('-', StringComparison.Ordinal) + 1), CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns a synthetic instance id under which a job's commands are run and logged. The id cannot collide with the id of a
    /// real instance.
    /// </summary>
    public static InstanceId RunOf(long job) => new(string.Create(CultureInfo.InvariantCulture, $"{RunPrefix}{job}"), 0);

    /// <summary>Returns the folders of jobs that are older than the given job.</summary>
    public static IEnumerable<string> FoldersBefore(long job, IEnumerable<string> paths) =>
        paths.Where(path =>
            path.LastIndexOf($"/{RunPrefix}", StringComparison.Ordinal) is >= 0 and var at
            && long.TryParse(path.AsSpan(at + 1 + RunPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            && id < job
        );

    public static bool IsRun(InstanceId instance) => instance.Component.StartsWith(RunPrefix, StringComparison.Ordinal);

    /// <summary>Returns a node's current tasks with their job numbers.</summary>
    public static IReadOnlyList<(long Job, JobWork Work)> For(ClusterState state, NodeId node) =>
        [
            .. state
                .Jobs.Values.Where(job => job is { IsOpen: true, Work: { } work } && work.Node == node)
                .Select(job => (job.Id, job.Work!)),
        ];
}
