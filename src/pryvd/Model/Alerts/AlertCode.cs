namespace Pryvd.Model.Alerts;

/// <summary>
/// Identifies the condition that an alert reports. Programs and tests use <see cref="Name"/>, which is stable across releases;
/// the alert text may change.
/// </summary>
/// <param name="Kind">The category used to route and silence notifications.</param>
/// <param name="Meaning">One sentence for the table in docs/alerts.md.</param>
public sealed record AlertCode(string Name, NoticeKind Kind, string Meaning)
{
    private static readonly List<AlertCode> Registered = [];

    public static readonly AlertCode NoLeader = Register(
        "no_leader",
        NoticeKind.Cluster,
        "No leader is reachable from this node, so writes fail."
    );

    public static readonly AlertCode LeasedInstancesStopped = Register(
        "leased_instances_stopped",
        NoticeKind.Cluster,
        "Instances with automatic failover are stopped on this node until the quorum is back."
    );

    public static readonly AlertCode VotersChanging = Register(
        "voters_changing",
        NoticeKind.Cluster,
        "The set of voters is being changed."
    );

    public static readonly AlertCode SingleVoter = Register("single_voter", NoticeKind.Cluster, "Only one of two nodes votes.");

    public static readonly AlertCode TwoVoters = Register(
        "two_voters",
        NoticeKind.Cluster,
        "The cluster has two voters, so the loss of either one stops all writes."
    );

    public static readonly AlertCode NoSpareVoter = Register(
        "no_spare_voter",
        NoticeKind.Cluster,
        "The loss of one more voter stops all writes."
    );

    public static readonly AlertCode VoterNotManager = Register(
        "voter_not_manager",
        NoticeKind.Cluster,
        "A node votes although it is not a manager."
    );

    public static readonly AlertCode ElectionTimeoutLow = Register(
        "election_timeout_low",
        NoticeKind.Cluster,
        "The election timeout is too short for the measured network and disk latency."
    );

    public static readonly AlertCode NoUpstream = Register(
        "no_upstream",
        NoticeKind.Cluster,
        "This observer has no node to replicate from."
    );

    public static readonly AlertCode RejectedByPeer = Register(
        "rejected_by_peer",
        NoticeKind.Cluster,
        "Another node rejects connections from this node."
    );

    public static readonly AlertCode MixedVersions = Register(
        "mixed_versions",
        NoticeKind.Cluster,
        "The nodes run different versions."
    );

    public static readonly AlertCode NotificationsSilenced = Register(
        "notifications_silenced",
        NoticeKind.Cluster,
        "A user has silenced notifications."
    );

    public static readonly AlertCode NodeDead = Register(
        "node_dead",
        NoticeKind.Node,
        "A node is dead, and no instance depends on it."
    );

    public static readonly AlertCode NodeDeadWithInstances = Register(
        "node_dead_with_instances",
        NoticeKind.Node,
        "A node is dead, and instances with data on it are down."
    );

    public static readonly AlertCode InternalError = Register(
        "internal_error",
        NoticeKind.Node,
        "A background task failed with an unexpected error and is being retried."
    );

    public static readonly AlertCode HomeLost = Register(
        "home_lost",
        NoticeKind.Instance,
        "The node that stored an instance's data was removed from the cluster."
    );

    public static readonly AlertCode InstanceUnplaced = Register(
        "instance_unplaced",
        NoticeKind.Instance,
        "No node can run an instance."
    );

    public static readonly AlertCode InstanceDown = Register(
        "instance_down",
        NoticeKind.Instance,
        "An instance has failed, is in a crash loop or has lost its data."
    );

    public static readonly AlertCode FrequentCrashes = Register(
        "frequent_crashes",
        NoticeKind.Instance,
        "An instance has crashed five times in 15 minutes, but not fast enough to count as a crash loop."
    );

    public static readonly AlertCode ConfigFileOutdated = Register(
        "config_file_outdated",
        NoticeKind.Instance,
        "An instance runs with its previous configuration file, because the new one could not be rendered."
    );

    public static readonly AlertCode FailoverBlocked = Register(
        "failover_blocked",
        NoticeKind.Instance,
        "Failover is blocked because an unreachable replica may have newer writes."
    );

    public static readonly AlertCode UpdateStopped = Register(
        "update_stopped",
        NoticeKind.Update,
        "An update was rolled back, has failed or is waiting for a user."
    );

    public static readonly AlertCode RunFailed = Register("run_failed", NoticeKind.Run, "The last scheduled run failed.");

    public static readonly AlertCode RunMissed = Register("run_missed", NoticeKind.Run, "A scheduled run is overdue.");

    public static readonly AlertCode JobRunning = Register("job_running", NoticeKind.Job, "A job is in progress.");

    public static readonly AlertCode JobWaiting = Register(
        "job_waiting",
        NoticeKind.Job,
        "A job is waiting for approval or has halted."
    );

    public static readonly AlertCode BackupMissing = Register(
        "backup_missing",
        NoticeKind.Backup,
        "Scheduled backups are overdue."
    );

    public static readonly AlertCode BackupFailed = Register(
        "backup_failed",
        NoticeKind.Backup,
        "The last backup of an instance, a user or the cluster failed."
    );

    public static readonly AlertCode BackupInconsistent = Register(
        "backup_inconsistent",
        NoticeKind.Backup,
        "The last backup was taken while the instance was writing."
    );

    public static readonly AlertCode BackupNodeDown = Register(
        "backup_node_down",
        NoticeKind.Backup,
        "The node that stores the backups is dead or was removed."
    );

    public static readonly AlertCode StandbyMissing = Register(
        "standby_missing",
        NoticeKind.Standby,
        "An instance should have a standby, but none was ever completed."
    );

    public static readonly AlertCode WritesLost = Register(
        "writes_lost",
        NoticeKind.Standby,
        "An instance failed over to its standby within the last day, and lost the writes since the snapshot."
    );

    public static readonly AlertCode NoSecondCopy = Register(
        "no_second_copy",
        NoticeKind.Standby,
        "Data exists on only one machine, and there are no backups."
    );

    public static readonly AlertCode StandbyOutdated = Register(
        "standby_outdated",
        NoticeKind.Standby,
        "A standby is older than its configured interval allows."
    );

    public static readonly AlertCode DiskProblem = Register(
        "disk_problem",
        NoticeKind.Disk,
        "A node's disk is filling up, full or slow."
    );

    public static readonly AlertCode NodeCertificateExpiring = Register(
        "node_certificate_expiring",
        NoticeKind.Certificate,
        "A node's certificate was not renewed."
    );

    public static readonly AlertCode DashboardCertificateExpiring = Register(
        "dashboard_certificate_expiring",
        NoticeKind.Certificate,
        "The dashboard's certificate expires soon."
    );

    public static readonly AlertCode HttpsCertificateExpiring = Register(
        "https_certificate_expiring",
        NoticeKind.Certificate,
        "The certificate of a host name expires soon or has expired."
    );

    public static readonly AlertCode RebootRequired = Register(
        "reboot_required",
        NoticeKind.Reboot,
        "A machine needs a reboot after system updates."
    );

    public static readonly AlertCode GuardOutdated = Register(
        "guard_outdated",
        NoticeKind.Reboot,
        "A guard still runs the previous version."
    );

    public static readonly AlertCode ComposeProjectRestarted = Register(
        "compose_project_restarted",
        NoticeKind.Machine,
        "A compose project runs again although a component replaced it."
    );

    public static readonly AlertCode MachineCloned = Register(
        "machine_cloned",
        NoticeKind.Machine,
        "A clone of a node's machine was started."
    );

    public static readonly AlertCode DiskUnverified = Register(
        "disk_unverified",
        NoticeKind.Instance,
        "An instance is not started until a leader confirms that its node's disk is not an older copy."
    );

    public static readonly AlertCode OldDisk = Register(
        "old_disk",
        NoticeKind.Machine,
        "A node restarted from an older image of its disk."
    );

    public static readonly AlertCode DataLeftBehind = Register(
        "data_left_behind",
        NoticeKind.Machine,
        "A node still stores data of an instance that now runs elsewhere or no longer exists."
    );

    public static readonly AlertCode MountBlocksCleanup = Register(
        "mount_blocks_cleanup",
        NoticeKind.Machine,
        "A file system is mounted inside a data folder that is due to be retired or deleted."
    );

    public static readonly AlertCode DiscoveryFailed = Register(
        "discovery_failed",
        NoticeKind.Machine,
        "A discovery source cannot be read."
    );

    public static readonly AlertCode ReceiverUnreadable = Register(
        "receiver_unreadable",
        NoticeKind.Message,
        "The setting of a notification receiver cannot be read."
    );

    public static readonly AlertCode DeliveryFailed = Register(
        "delivery_failed",
        NoticeKind.Message,
        "Notifications cannot be delivered to a receiver."
    );

    public static readonly AlertCode Test = Register("test", NoticeKind.Message, "A test notification from `pryvd notify test`.");

    public static IReadOnlyList<AlertCode> All => Registered;

    private static AlertCode Register(string name, NoticeKind kind, string meaning)
    {
        var code = new AlertCode(name, kind, meaning);
        Registered.Add(code);
        return code;
    }
}
