using Pryvd.Model.Messages;

namespace Pryvd.Model.Alerts;

/// <summary>
/// Identifies the condition that an alert reports. Programs and tests use <see cref="Name"/>, which is stable across releases;
/// the alert text may change.
/// </summary>
/// <param name="Kind">The category used to route and silence notifications.</param>
/// <param name="Meaning">One sentence for the table in docs/reference/alerts.md.</param>
/// <param name="Effect">One sentence on the effect for users. <c>{name}</c> is replaced by the name of the affected object, and
/// <c>{component}</c> by the first segment of that name.</param>
/// <param name="Command">
/// The command that the operator should run next. It may contain the placeholders <c>{name}</c>, <c>{component}</c> and
/// <c>{target}</c>, which is the name without a needless instance number. The command must never discard data.
/// </param>
/// <param name="IsLoss">True if the alert reports lost data. Such an alert stays active until an operator acknowledges
/// it.</param>
public sealed record AlertCode(
    string Name,
    NoticeKind Kind,
    AlertSeverity Severity,
    string Meaning,
    string Effect,
    string Command,
    bool IsLoss
)
{
    private static readonly List<AlertCode> Registered = [];

    public static readonly AlertCode NoLeader = Register(
        "no_leader",
        NoticeKind.Cluster,
        AlertSeverity.Critical,
        "No leader is reachable from this node, so writes fail. The next leader reports the outage.",
        "Nothing can be changed, and failed projects are not replaced.",
        "pryvd raft peers --stale"
    );

    public static readonly AlertCode LeasedInstancesStopped = Register(
        "leased_instances_stopped",
        NoticeKind.Cluster,
        AlertSeverity.Critical,
        "Instances with automatic failover stop on this node unless a majority of the voters' machines is reachable.",
        "These projects do not serve on this node.",
        "pryvd raft peers --stale"
    );

    public static readonly AlertCode VotersChanging = Register(
        "voters_changing",
        NoticeKind.Cluster,
        AlertSeverity.Info,
        "The set of voters is being changed.",
        "Services are not affected.",
        "pryvd raft peers"
    );

    public static readonly AlertCode SingleVoter = Register(
        "single_voter",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "Only one of two nodes votes.",
        "If the voter fails, nothing can be changed and nothing fails over.",
        "pryvd token create --role witness"
    );

    public static readonly AlertCode TwoVoters = Register(
        "two_voters",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "The cluster has two voters, so the loss of either one stops all writes.",
        "If either voter fails, nothing can be changed and nothing fails over.",
        "pryvd token create --role witness"
    );

    public static readonly AlertCode NoSpareVoter = Register(
        "no_spare_voter",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "The loss of one more voter stops all writes.",
        "If another voter fails, nothing can be changed and nothing fails over.",
        "pryvd node list"
    );

    public static readonly AlertCode ExtraVoters = Register(
        "extra_voters",
        NoticeKind.Cluster,
        AlertSeverity.Info,
        "More nodes vote than `pryvd.voters` says.",
        "Writes wait for more nodes, and more nodes store the cluster's keys.",
        "pryvd raft peers"
    );

    public static readonly AlertCode VoterNotManager = Register(
        "voter_not_manager",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "A node votes although it is not a manager.",
        "{name} stores the cluster's keys, although it is not meant to.",
        "pryvd node list"
    );

    public static readonly AlertCode ElectionTimeoutLow = Register(
        "election_timeout_low",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "The election timeout is too short for the measured network and disk latency.",
        "Needless elections may delay commands.",
        "pryvd raft peers"
    );

    public static readonly AlertCode NoUpstream = Register(
        "no_upstream",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "This observer has no node to replicate from.",
        "{name} does not learn of new routes and assignments.",
        "journalctl -u pryvd"
    );

    public static readonly AlertCode NetworkLinkBroken = Register(
        "network_link_broken",
        NoticeKind.Cluster,
        AlertSeverity.Critical,
        "A node cannot reach another running node through the private network, or large packets are lost.",
        "Projects on {name} cannot reach the projects on these nodes.",
        "pryvd network status"
    );

    public static readonly AlertCode NetworkSetupFailed = Register(
        "network_setup_failed",
        NoticeKind.Cluster,
        AlertSeverity.Critical,
        "A node cannot set up its part of the private network.",
        "Projects on {name} may be unreachable, and may not reach other projects.",
        "pryvd network status"
    );

    public static readonly AlertCode PortExposed = Register(
        "port_exposed",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "The private network is off, and a port that is not marked as public is open on a public address.",
        "Strangers may be able to connect to {name}.",
        "pryvd network status"
    );

    internal static readonly AlertCode ProjectExposed = Register(
        "project_exposed",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "A compose project keeps ports open that a new project would close, until a person agrees to close them.",
        "Other projects or strangers may be able to connect to {name}.",
        "pryvd up --help"
    );

    public static readonly AlertCode HostShared = Register(
        "host_shared",
        NoticeKind.Cluster,
        AlertSeverity.Info,
        "Several components have a route for the same host name and path.",
        "Some requests for {name} are answered by another project.",
        "pryvd route list"
    );

    internal static readonly AlertCode DelegationBroken = Register(
        "delegation_broken",
        NoticeKind.Cluster,
        AlertSeverity.Critical,
        "The name that is delegated to the cluster has not resolved on the leader for two minutes.",
        "Visitors may not find the host names that point to it.",
        "pryvd dns status"
    );

    public static readonly AlertCode RouteOmitted = Register(
        "route_omitted",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "A route is left out of the proxies' configuration, because it would keep them from starting.",
        "Visitors cannot reach this route. Other routes are not affected.",
        "pryvd route list --namespace {name}"
    );

    public static readonly AlertCode CredentialExpiring = Register(
        "credential_expiring",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "A credential that was granted for at least four weeks expires within a week.",
        "Commands that use {name} will be refused.",
        "pryvd access list"
    );

    public static readonly AlertCode RejectedByPeer = Register(
        "rejected_by_peer",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "Another node rejects connections from this node.",
        "This node cannot exchange data with {name}.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode MixedVersions = Register(
        "mixed_versions",
        NoticeKind.Cluster,
        AlertSeverity.Info,
        "The nodes run different versions.",
        "Services are not affected, but new features are unavailable.",
        "pryvd node list"
    );

    public static readonly AlertCode NotificationsSilenced = Register(
        "notifications_silenced",
        NoticeKind.Cluster,
        AlertSeverity.Info,
        "A user has silenced notifications.",
        "Silenced alerts reach no receiver.",
        "pryvd notify silence --end"
    );

    public static readonly AlertCode NodeDead = Register(
        "node_dead",
        NoticeKind.Node,
        AlertSeverity.Warning,
        "A node is dead, and no instance is down because of it.",
        "The cluster has less capacity.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode NodeDeadWithInstances = Register(
        "node_dead_with_instances",
        NoticeKind.Node,
        AlertSeverity.Critical,
        "A node is dead, and instances with data on it are down.",
        "These projects do not serve.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode NodeUnreachable = Register(
        "node_unreachable",
        NoticeKind.Node,
        AlertSeverity.Warning,
        "A node does not report, but is not declared dead because many nodes are unresponsive. `critical` if it has instances.",
        "Projects on {name} may not serve, and are not replaced.",
        "pryvd node list"
    );

    public static readonly AlertCode NodeFlapping = Register(
        "node_flapping",
        NoticeKind.Node,
        AlertSeverity.Warning,
        "A node has stopped answering three times, less than ten minutes apart.",
        "Projects on {name} are interrupted again and again.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode InternalError = Register(
        "internal_error",
        NoticeKind.Node,
        AlertSeverity.Warning,
        "A background task failed with an unexpected error and is being retried.",
        "Part of the daemon's work is delayed.",
        "journalctl -u pryvd"
    );

    public static readonly AlertCode HomeLost = Register(
        "home_lost",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "The node that stored an instance's data was removed from the cluster.",
        "{name} does not serve until its data is restored.",
        Suggestion.DataList.For("{component}")
    );

    public static readonly AlertCode InstanceUnplaced = Register(
        "instance_unplaced",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "No node can run an instance.",
        "{name} runs fewer instances than requested.",
        Suggestion.Show.For("{target}")
    );

    public static readonly AlertCode InstanceDown = Register(
        "instance_down",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "An instance has failed, is in a crash loop or has lost its data.",
        "{name} does not serve.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode RouteFailing = Register(
        "route_failing",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "More than half of a route's recent requests got a server error at a proxy.",
        "Visitors of {name} see errors.",
        "pryvd traffic"
    );

    public static readonly AlertCode ImageIncomplete = Register(
        "image_incomplete",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "The cluster's copy of an image lacks layers.",
        "{name} cannot move or fail over.",
        Suggestion.Show.For("{target}")
    );

    public static readonly AlertCode InstanceUnhealthy = Register(
        "instance_unhealthy",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "An instance has failed its health checks for a minute.",
        "{name} gets no requests.",
        Suggestion.Logs.For("{target}")
    );

    public static readonly AlertCode InstanceNotStarting = Register(
        "instance_not_starting",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "An instance has not become healthy within 15 minutes.",
        "{name} does not serve yet.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode FrequentCrashes = Register(
        "frequent_crashes",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "An instance has crashed five times in 15 minutes, but not fast enough to count as a crash loop.",
        "Requests to {name} fail during each restart.",
        Suggestion.Logs.For("{target}")
    );

    public static readonly AlertCode ConfigFileOutdated = Register(
        "config_file_outdated",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "An instance runs with its previous configuration file, because the new one could not be rendered.",
        "Configuration changes do not reach {name}.",
        Suggestion.Render.For("{name}")
    );

    public static readonly AlertCode ReloadFailed = Register(
        "reload_failed",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "An instance, such as the proxy, has rejected its changed configuration files.",
        "{name} keeps its old configuration, such as old routes, and may not start again.",
        Suggestion.Logs.For("{target}")
    );

    public static readonly AlertCode InstanceCannotRestart = Register(
        "instance_cannot_restart",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "An instance runs, but would not start again, for example because a variable was deleted.",
        "{name} serves, but would stay down after a crash or a reboot.",
        Suggestion.Render.For("{name}")
    );

    public static readonly AlertCode UserTaskFailed = Register(
        "user_task_failed",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "Registering new users, copying a read replica or deleting removed users keeps failing.",
        "The users that the cluster knows and the data in {name} may not match.",
        "journalctl -u pryvd"
    );

    public static readonly AlertCode UsersWithoutInstance = Register(
        "users_without_instance",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "An instance was removed while it had users.",
        "These users cannot reach their data.",
        "pryvd user move --from {name}"
    );

    public static readonly AlertCode FailoverBlocked = Register(
        "failover_blocked",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "A failover or the start of a primary is blocked, because an unreachable replica may have newer writes.",
        "{name} accepts no writes.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode FailedOver = Register(
        "failed_over",
        NoticeKind.Instance,
        AlertSeverity.Info,
        "An instance has failed over to its standby or a replica. This report is sent once, and listed as an ended alert.",
        "{name} was moved to another machine.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode UpdateStopped = Register(
        "update_stopped",
        NoticeKind.Update,
        AlertSeverity.Warning,
        "An update was rolled back, has failed or is waiting for a user.",
        "{name} does not run the requested version everywhere.",
        Suggestion.History.For("{name}")
    );

    internal static readonly AlertCode GitDeployFailed = Register(
        "git_deploy_failed",
        NoticeKind.Update,
        AlertSeverity.Warning,
        "The deploy of a followed branch's newest commit has failed, or needs a flag that only a person may give.",
        "{name} gets no deploy until the next commit, or until 'pryvd follow resume'.",
        "pryvd follow list"
    );

    internal static readonly AlertCode GitUnreachable = Register(
        "git_unreachable",
        NoticeKind.Update,
        AlertSeverity.Warning,
        "A followed branch cannot be read, for example because the deploy key is refused or the host key has changed.",
        "New commits do not reach {name}.",
        "pryvd follow list"
    );

    internal static readonly AlertCode GitPaused = Register(
        "git_paused",
        NoticeKind.Update,
        AlertSeverity.Warning,
        "A person has deployed, rolled back, scaled, stopped or deleted a project that follows a branch.",
        "New commits do not reach {name}.",
        "pryvd follow resume {name}"
    );

    internal static readonly AlertCode GitDeployReport = Register(
        "git_deploy_report",
        NoticeKind.Update,
        AlertSeverity.Info,
        "The deploy of a commit has ended. This report is sent once, and listed as an ended alert.",
        "The next commit is deployed to {name} too.",
        "pryvd follow list"
    );

    internal static readonly AlertCode OperationBlocked = Register(
        "operation_blocked",
        NoticeKind.Update,
        AlertSeverity.Warning,
        "A restart, a move or the replacement of an instance cannot proceed until a user acts.",
        "{name} keeps its old configuration or node, or runs fewer instances than requested.",
        Suggestion.Show.For("{target}")
    );

    internal static readonly AlertCode SpreadViolated = Register(
        "spread_violated",
        NoticeKind.Instance,
        AlertSeverity.Warning,
        "Instances share a failure domain of `spread`, although another one has none.",
        "One failure can stop several instances of {name}.",
        Suggestion.Show.For("{target}")
    );

    public static readonly AlertCode RunFailed = Register(
        "run_failed",
        NoticeKind.Run,
        AlertSeverity.Warning,
        "The last scheduled run failed.",
        "The work of that run was not done.",
        Suggestion.Logs.For("{target}")
    );

    public static readonly AlertCode RunMissed = Register(
        "run_missed",
        NoticeKind.Run,
        AlertSeverity.Warning,
        "A scheduled run is overdue.",
        "The work of that run is delayed.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode JobRunning = Register(
        "job_running",
        NoticeKind.Job,
        AlertSeverity.Info,
        "A job is in progress.",
        "Other jobs on the same objects must wait.",
        "pryvd job watch {name}"
    );

    public static readonly AlertCode JobWaiting = Register(
        "job_waiting",
        NoticeKind.Job,
        AlertSeverity.Warning,
        "A job is waiting for approval, has halted, or has made no progress for 15 minutes.",
        "The job does not finish, and blocks other jobs on the same objects.",
        "pryvd job show {name}"
    );

    public static readonly AlertCode BackupMissing = Register(
        "backup_missing",
        NoticeKind.Backup,
        AlertSeverity.Critical,
        "Scheduled backups are overdue.",
        "A restore would lose more data than the schedule allows.",
        "pryvd backup create"
    );

    public static readonly AlertCode BackupFailed = Register(
        "backup_failed",
        NoticeKind.Backup,
        AlertSeverity.Critical,
        "The last backup of an instance, a user or the cluster failed.",
        "The newest data is in no backup.",
        "pryvd backup create"
    );

    public static readonly AlertCode RestoreUnfinished = Register(
        "restore_unfinished",
        NoticeKind.Backup,
        AlertSeverity.Critical,
        "The restore of the whole cluster is still running, or was interrupted.",
        "Projects stay stopped until the restore has finished.",
        "pryvd job list"
    );

    public static readonly AlertCode BackupNodeDown = Register(
        "backup_node_down",
        NoticeKind.Backup,
        AlertSeverity.Critical,
        "The node that stores the backups is dead or was removed.",
        "No data can be backed up or restored.",
        "pryvd node list"
    );

    internal static readonly AlertCode BackupDamaged = Register(
        "backup_damaged",
        NoticeKind.Backup,
        AlertSeverity.Critical,
        "A cleanup, a restore or a test found that data in the backup repository is missing or has changed.",
        "Some backups cannot be restored.",
        "pryvd backup create"
    );

    public static readonly AlertCode RestoreTestFailed = Register(
        "restore_test_failed",
        NoticeKind.Backup,
        AlertSeverity.Warning,
        "A component's newest backup could not be fetched, or did not become healthy as an isolated clone.",
        "A restore of this backup may fail too.",
        "pryvd job list"
    );

    public static readonly AlertCode RestoreUntested = Register(
        "restore_untested",
        NoticeKind.Backup,
        AlertSeverity.Warning,
        "No backup of a component was ever restored or verified. This is `info` during the first week.",
        "It is not known whether the data can be restored.",
        "pryvd backup list"
    );

    public static readonly AlertCode StandbyMissing = Register(
        "standby_missing",
        NoticeKind.Standby,
        AlertSeverity.Critical,
        "An instance should have a standby, but no node can store it, its node is dead, or no copy has succeeded.",
        "{name} cannot fail over if its machine is lost.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode StandbyNotReady = Register(
        "standby_not_ready",
        NoticeKind.Standby,
        AlertSeverity.Critical,
        "The node that stores a standby lacks the memory, the CPU, a port or an image to run the instance.",
        "{name} cannot fail over if its machine is lost.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode WritesLost = Register(
        "writes_lost",
        NoticeKind.Standby,
        AlertSeverity.Critical,
        "An instance failed over to its standby, and lost the writes since the snapshot.",
        "Data that users saved in that interval is missing.",
        Suggestion.DataLost.For("{target}"),
        isLoss: true
    );

    public static readonly AlertCode ReplicaPromoted = Register(
        "replica_promoted",
        NoticeKind.Standby,
        AlertSeverity.Critical,
        "A replica has replaced a primary that kept crashing or whose node or data was lost, and may lack its last writes.",
        "Acknowledged writes may be missing, unless each write waits for a replica.",
        Suggestion.Explain.For("{target}"),
        isLoss: true
    );

    public static readonly AlertCode CopyDamaged = Register(
        "copy_damaged",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A scrub or a restore found stored data that no longer matches its hashes.",
        "A disk may be failing. A damaged standby is repaired; other damaged copies cannot be restored.",
        Suggestion.DataList.For("{component}")
    );

    public static readonly AlertCode HistoryFailed = Register(
        "history_failed",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "The node of a standby cannot keep snapshots of it as history.",
        "{name} cannot be restored to a time in the gap.",
        Suggestion.DataList.For("{component}")
    );

    public static readonly AlertCode MirrorFailed = Register(
        "mirror_failed",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A node cannot mount the mirror over the data of an instance.",
        "The standby of {name} is synced at an interval, so a failover loses the latest writes.",
        Suggestion.DataList.For("{target}")
    );

    public static readonly AlertCode MirrorOutdated = Register(
        "mirror_outdated",
        NoticeKind.Standby,
        AlertSeverity.Info,
        "The mirror of an instance still runs the program from before an upgrade.",
        "{name} is mirrored as before, but without the fixes of the new version.",
        Suggestion.Restart.For("{component}")
    );

    public static readonly AlertCode StandbyBehind = Register(
        "standby_behind",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A continuous standby has not been in sync for a minute, or has dropped out five times in ten minutes.",
        "A failover of {name} would be delayed, and would lose the latest writes.",
        Suggestion.Show.For("{component}")
    );

    public static readonly AlertCode LeaseLapsed = Register(
        "lease_lapsed",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "In the last 15 minutes, a project was paused or restarted because its node was silent, without a failover.",
        "{name} did not answer meanwhile.",
        Suggestion.Show.For("{component}")
    );

    public static readonly AlertCode UnflushedWritesLost = Register(
        "unflushed_writes_lost",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A project has continued on a machine that had crashed, because its standby could not take over.",
        "{name} may lack the unflushed writes of the last two seconds before the crash.",
        Suggestion.DataList.For("{target}")
    );

    public static readonly AlertCode SnapshotStorageFailed = Register(
        "snapshot_storage_failed",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A node cannot mount or empty a Btrfs image in which an earlier release stored data.",
        "The data of {name} is unavailable, or stays in an image that cannot grow.",
        Suggestion.Show.For("{target}")
    );

    public static readonly AlertCode NoSecondCopy = Register(
        "no_second_copy",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A project has data but no standby, although another node could keep one.",
        "If that machine is lost, {name} stays down, and loses all writes that no backup has.",
        Suggestion.Show.For("{target}")
    );

    internal static readonly AlertCode NoBackups = Register(
        "no_backups",
        NoticeKind.Backup,
        AlertSeverity.Warning,
        "Projects have data, and backups are not set up.",
        "Data that is deleted or damaged, or lost with its machines, cannot be restored.",
        "pryvd backup setup --help"
    );

    internal static readonly AlertCode NoReceiver = Register(
        "no_receiver",
        NoticeKind.Message,
        AlertSeverity.Warning,
        "The cluster runs projects, and has no receiver for alerts.",
        "A failure stays unnoticed until someone looks at the status.",
        "pryvd notify add --help"
    );

    internal static readonly AlertCode NoHostFailover = Register(
        "no_host_failover",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "Routes have host names, and neither a delegated name nor a command keeps their addresses up to date.",
        "Unless a load balancer or a floating address is in front, the sites fail with that machine.",
        "pryvd dns enable --help"
    );

    internal static readonly AlertCode NetworkOff = Register(
        "network_off",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "The proxy serves routes on several machines, and the private network is off.",
        "Requests, with their passwords and cookies, cross the network between the nodes unencrypted.",
        "pryvd network enable"
    );

    public static readonly AlertCode StandbyOutdated = Register(
        "standby_outdated",
        NoticeKind.Standby,
        AlertSeverity.Critical,
        "A standby is older than its configured interval allows.",
        "A failover of {name} would lose more writes than its configuration allows.",
        Suggestion.Explain.For("{target}")
    );

    public static readonly AlertCode ReplicaMissing = Register(
        "replica_missing",
        NoticeKind.Standby,
        AlertSeverity.Critical,
        "A replica is on a dead node, or has been out of sync for five minutes.",
        "This replica cannot take over if its primary fails.",
        Suggestion.Show.For("{component}")
    );

    public static readonly AlertCode ReplicaLagging = Register(
        "replica_lagging",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A follower has not replayed what it received more than 30 seconds ago.",
        "Reads from {name} are outdated, and a failover to it takes longer.",
        Suggestion.Logs.For("{target}")
    );

    public static readonly AlertCode CollationChanged = Register(
        "collation_changed",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "The image of a PostgreSQL database may sort text differently than the one that built its indexes.",
        "Queries of {name} may miss rows, and unique indexes may accept duplicates.",
        Suggestion.Logs.For("{target}")
    );

    internal static readonly AlertCode NotReplicated = Register(
        "not_replicated",
        NoticeKind.Standby,
        AlertSeverity.Warning,
        "A replicated PostgreSQL has unlogged tables, replication slots or settings that a failover does not preserve.",
        "A failover of {name} loses data.",
        Suggestion.Show.For("{target}")
    );

    public static readonly AlertCode MachineFault = Register(
        "machine_fault",
        NoticeKind.Disk,
        AlertSeverity.Critical,
        "A node's data disk hangs or returns errors, or its container engine does not answer.",
        "Affected projects on {name} fail over if they can, and are down otherwise.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode DiskProblem = Register(
        "disk_problem",
        NoticeKind.Disk,
        AlertSeverity.Warning,
        "A node's disk is filling up, full or slow. A full disk is `critical`.",
        "Writes on {name} may be slow or fail.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode NodeCertificateExpiring = Register(
        "node_certificate_expiring",
        NoticeKind.Certificate,
        AlertSeverity.Warning,
        "A node's certificate was not renewed.",
        "After the expiry, other nodes reject {name}.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode DashboardCertificateExpiring = Register(
        "dashboard_certificate_expiring",
        NoticeKind.Certificate,
        AlertSeverity.Warning,
        "The dashboard's certificate expires soon.",
        "After the expiry, browsers reject the dashboard of {name}.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode HttpsCertificateExpiring = Register(
        "https_certificate_expiring",
        NoticeKind.Certificate,
        AlertSeverity.Warning,
        "The certificate of a host name expires soon or has expired.",
        "Visitors cannot open {name} with an expired certificate.",
        "pryvd logs certificates"
    );

    public static readonly AlertCode RebootRequired = Register(
        "reboot_required",
        NoticeKind.Reboot,
        AlertSeverity.Warning,
        "A machine needs a reboot after system updates.",
        "The system updates on {name} are not active yet.",
        "pryvd node roll --reboot"
    );

    public static readonly AlertCode SecurityUpdates = Register(
        "security_updates",
        NoticeKind.Machine,
        AlertSeverity.Info,
        "Security updates wait for their installation on a machine.",
        "{name} runs programs with known vulnerabilities.",
        "pryvd maintenance show"
    );

    public static readonly AlertCode SecurityUpdatesOverdue = Register(
        "security_updates_overdue",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A security update has waited for two weeks.",
        "{name} runs programs with known vulnerabilities.",
        "pryvd maintenance show"
    );

    public static readonly AlertCode PatchingIncomplete = Register(
        "patching_incomplete",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "An update of a machine has failed, is left out or is not active, or its updates are unknown.",
        "{name} may run programs with known vulnerabilities.",
        "pryvd maintenance show"
    );

    public static readonly AlertCode ImageUnchecked = Register(
        "image_unchecked",
        NoticeKind.Update,
        AlertSeverity.Info,
        "A registry could not be asked about a deployed tag.",
        "A newer image for {name} gets no notice.",
        Suggestion.Show.For("{target}")
    );

    public static readonly AlertCode NewerImage = Register(
        "newer_image",
        NoticeKind.Update,
        AlertSeverity.Info,
        "A registry has a newer image under a deployed tag.",
        "{name} keeps its image until it is deployed with a pull.",
        "pryvd up --pull"
    );

    public static readonly AlertCode MaintenanceSkipped = Register(
        "maintenance_skipped",
        NoticeKind.Cluster,
        AlertSeverity.Warning,
        "Two maintenance windows in a row were skipped, or stopped at a failure.",
        "Machines and images are not updated.",
        "pryvd maintenance show"
    );

    public static readonly AlertCode MaintenanceReport = Register(
        "maintenance_report",
        NoticeKind.Cluster,
        AlertSeverity.Info,
        "A maintenance window has ended. This report is sent once, and listed as an ended alert.",
        "The next window continues with whatever is left.",
        "pryvd maintenance show"
    );

    public static readonly AlertCode GuardOutdated = Register(
        "guard_outdated",
        NoticeKind.Reboot,
        AlertSeverity.Warning,
        "A guard still runs the previous version.",
        "Features that need the new guard are unavailable.",
        "pryvd node roll --reboot"
    );

    public static readonly AlertCode ComposeProjectRestarted = Register(
        "compose_project_restarted",
        NoticeKind.Machine,
        AlertSeverity.Critical,
        "A compose project runs again although a component replaced it.",
        "Clients that reach the old project read old data, and their writes are not kept.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode MachineCloned = Register(
        "machine_cloned",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A clone of a node's machine was started.",
        "Services are not affected while the original runs.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode DiskUnverified = Register(
        "disk_unverified",
        NoticeKind.Instance,
        AlertSeverity.Critical,
        "An instance is not started until a leader confirms that its node's disk was not restored from an old image.",
        "{name} does not serve.",
        Suggestion.DataList.For("{component}")
    );

    public static readonly AlertCode OldDisk = Register(
        "old_disk",
        NoticeKind.Machine,
        AlertSeverity.Critical,
        "A node restarted from an older image of its disk.",
        "Data that users saved after the image was made is missing.",
        "pryvd data list",
        isLoss: true
    );

    public static readonly AlertCode DataLeftBehind = Register(
        "data_left_behind",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A node still stores data of an instance that now runs elsewhere or no longer exists.",
        "Writes that exist only in this copy are lost when it is deleted.",
        "pryvd data list"
    );

    public static readonly AlertCode MountBlocksCleanup = Register(
        "mount_blocks_cleanup",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A file system is mounted inside a data folder that is due to be retired or deleted.",
        "Old data stays on {name} longer than configured.",
        "pryvd data list"
    );

    public static readonly AlertCode ClockWrong = Register(
        "clock_wrong",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A node's clock differs from the cluster time by more than a minute.",
        "Programs on {name} use a wrong time, and may reject valid certificates and tokens.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode LogCollectionFailed = Register(
        "log_collection_failed",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "Nodes cannot send their logs to a collector, or a collector to the receiver in its setting logs_to.",
        "The logs are sent later, except those whose files have been rotated by then.",
        "pryvd node list"
    );

    public static readonly AlertCode MetricsExportFailed = Register(
        "metrics_export_failed",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "Nodes cannot push their metrics to the receiver in their setting `otlp` or `statsd_forward`.",
        "Graphs have gaps, and alerts that are based on these metrics do not fire.",
        "journalctl -u pryvd"
    );

    public static readonly AlertCode ForwardingFailed = Register(
        "forwarding_failed",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A node cannot update the forwarding between its containers.",
        "Connections to a service on {name} may go to a container that has stopped.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode TagPluginFailed = Register(
        "tag_plugin_failed",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A tag plugin fails or is not run.",
        "Projects may be placed by outdated tags of {name}.",
        "pryvd node show {name}"
    );

    public static readonly AlertCode DiscoveryFailed = Register(
        "discovery_failed",
        NoticeKind.Machine,
        AlertSeverity.Warning,
        "A discovery source cannot be read.",
        "New machines are not discovered.",
        "pryvd var get pryvd.discovery.{name}"
    );

    public static readonly AlertCode ReceiverUnreadable = Register(
        "receiver_unreadable",
        NoticeKind.Message,
        AlertSeverity.Warning,
        "The setting of a notification receiver cannot be read.",
        "{name} receives no alerts.",
        "pryvd notify list"
    );

    public static readonly AlertCode DeliveryFailed = Register(
        "delivery_failed",
        NoticeKind.Message,
        AlertSeverity.Warning,
        "Notifications cannot be delivered to a receiver.",
        "{name} receives no alerts.",
        "pryvd notify test {name}"
    );

    public static readonly AlertCode RecipientRejected = Register(
        "recipient_rejected",
        NoticeKind.Message,
        AlertSeverity.Warning,
        "The mail server rejects some of a receiver's addresses.",
        "The rejected addresses receive no alerts.",
        "pryvd notify test {name}"
    );

    public static readonly AlertCode Test = Register(
        "test",
        NoticeKind.Message,
        AlertSeverity.Info,
        "A test notification from `pryvd notify test`.",
        "Services are not affected.",
        "pryvd notify list"
    );

    public static IReadOnlyList<AlertCode> All => Registered;

    /// <summary>Returns the alert code with this name, or null if this release does not know the name.</summary>
    public static AlertCode? Find(string name) => Registered.Find(code => code.Name == name);

    private static AlertCode Register(
        string name,
        NoticeKind kind,
        AlertSeverity severity,
        string meaning,
        string effect,
        string command,
        bool isLoss = false
    )
    {
        var code = new AlertCode(name, kind, severity, meaning, effect, command, isLoss);
        Registered.Add(code);
        return code;
    }
}
