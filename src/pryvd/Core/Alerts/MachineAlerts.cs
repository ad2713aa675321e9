using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Alerts;

/// <summary>Builds the notices in `pryvd status` about machines that need an operator's attention.</summary>
internal static class MachineAlerts
{
    /// <summary>
    /// A warning is shown when a node certificate expires within this period. Certificates are normally renewed ten days before
    /// they expire, so the warning means that renewal has failed.
    /// </summary>
    private static readonly TimeSpan CertificateWarningPeriod = TimeSpan.FromDays(5);

    /// <summary>
    /// How long the alert stays active after a node has started from an outdated disk image. The recorded incident remains until
    /// it is acknowledged.
    /// </summary>
    private static readonly TimeSpan OldDiskNoticePeriod = TimeSpan.FromDays(2);

    /// <summary>Maximum number of names listed in one notice.</summary>
    private const int MaxListedNames = 10;

    /// <param name="nowMs">The cluster time.</param>
    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs) =>
        Clones(state)
            .Concat(OldDisks(state, nowMs))
            .Concat(RestartedProjects(state))
            .Concat(Needs(state, nowMs))
            .Concat(Undelivered(state, NodeWarningKind.LogCollectionFailed, AlertCode.LogCollectionFailed, "logs"))
            .Concat(Undelivered(state, NodeWarningKind.MetricsExportFailed, AlertCode.MetricsExportFailed, "metrics"))
            .Concat(Certificates(state, nowMs));

    private static IEnumerable<Notice> RestartedProjects(ClusterState state) =>
        state.Nodes.Active.SelectMany(node =>
            ReturnedProject
                .On(node)
                .Select(project => new Notice(
                    AlertCode.ComposeProjectRestarted,
                    $"node/{node.Name}",
                    $"The compose project {project.Name} runs on {node.Name} again, although a project of the cluster replaced it. "
                        + "The project serves old data, and writes to it do not reach the cluster. Stop it with "
                        + $"'{project.Command}' on that node. Then find the unit, cron line or person that started it."
                ))
        );

    private static IEnumerable<Notice> Clones(ClusterState state) =>
        state
            .Nodes.Active.Where(node => !node.IsUnresponsive && DiskCopies.CloneAddressOf(node) is not null)
            .Select(node => new Notice(
                AlertCode.MachineCloned,
                $"node/{node.Name}",
                $"A copy of the machine of {node.Name} was started at {DiskCopies.CloneAddressOf(node)}. The copy was "
                    + $"rejected and runs nothing, and {node.Name} is not affected. 'pryvd status' on the copy shows how to "
                    + "make it a new node."
            ));

    /// <summary>
    /// Reports instances that are running on old data because their node's disk was restored from an older image. If another node
    /// has newer data, the instance does not start at all, and is reported as down elsewhere.
    /// </summary>
    private static IEnumerable<Notice> OldDisks(ClusterState state, long nowMs) =>
        from node in state.Nodes.Active
        let disk = node.OldDisk
        where disk is not null && nowMs - state.PastMs(disk.SinceMs) < OldDiskNoticePeriod.TotalMilliseconds
        let instances = state
            .Running.Assignments.On(node.Id)
            .Where(instances =>
                instances is { HomeMade: true, Spec.KeepsData: true, Role: not InstanceRole.Follower, HomeFrom: 0 }
                && instances.Generation < disk.Since.Value
            )
            .Select(instances => $"{instances.Instance}")
            .ToList()
        where instances.Count > 0
        let names = string.Join(", ", instances.Take(MaxListedNames))
        let more = instances.Count > MaxListedNames ? $" and {instances.Count - MaxListedNames} more" : ""
        let continues = instances.Count == 1 ? "it continues" : "they continue"
        select new Notice(
            AlertCode.OldDisk,
            $"node/{node.Name}",
            string.Create(
                CultureInfo.InvariantCulture,
                $"{node.Name} came back with its disk as it was on {DateTimeOffset.FromUnixTimeMilliseconds(disk.Ms):yyyy-MM-dd HH:mm} UTC. "
            )
                + $"The cluster has no newer data of {names}{more}, so {continues} with the old data. "
                + $"If you have newer data, stop the project and copy the data into homes/{instances[0]} on that node."
        )
        {
            SinceMs = disk.SinceMs,
        };

    /// <summary>
    /// Reports all nodes whose logs or metrics are not being collected in a single alert, because one failed collector affects
    /// many nodes.
    /// </summary>
    private static IEnumerable<Notice> Undelivered(ClusterState state, NodeWarningKind kind, AlertCode code, string what)
    {
        var failures = (
            from node in state.Nodes.Active
            where !node.IsUnresponsive
            from warning in node.Warnings
            where warning.Kind == kind
            select (node.Name, warning.Detail)
        ).ToList();
        if (failures.Count == 0)
        {
            yield break;
        }

        var names = string.Join(", ", failures.Take(MaxListedNames).Select(failure => failure.Name));
        var more = failures.Count > MaxListedNames ? $" and {failures.Count - MaxListedNames} more" : "";
        yield return new Notice(
            code,
            $"cluster/{what}",
            $"The {what} of {names}{more} are not delivered, because {Sentence.WithPeriod(failures[0].Detail)}"
        );
    }

    private static IEnumerable<Notice> Needs(ClusterState state, long nowMs) =>
        state
            .Nodes.Active.Where(node => !node.IsUnresponsive)
            .SelectMany(node =>
                node.Warnings.Where(warning => warning.Kind != NodeWarningKind.RebootRequired || !RollJob.WillReboot(state, node))
                    .Select(warning => ToAlert(state, node.Name, warning, nowMs))
            )
            .OfType<Notice>();

    /// <summary>
    /// Converts a node warning to an alert. Returns null for warning kinds that are reported in a combined notice.
    /// </summary>
    private static Notice? ToAlert(ClusterState state, string node, NodeWarning warning, long nowMs) =>
        warning.Kind switch
        {
            NodeWarningKind.RebootRequired => new Notice(
                AlertCode.RebootRequired,
                $"node/{node}",
                $"The machine of {node} needs a reboot after system updates; 'pryvd node roll --reboot' reboots the machines one at a time."
            ),
            NodeWarningKind.DashboardCertificateExpiring => new Notice(
                AlertCode.DashboardCertificateExpiring,
                $"node/{node}",
                $"The dashboard certificate of {node} expires on {warning.Expires:yyyy-MM-dd}. "
                    + "Replace the file that 'http_certificate' names on that node, and restart the daemon."
            ),
            NodeWarningKind.HttpsCertificateExpiring => HttpsAlert(warning, nowMs),
            NodeWarningKind.StandbyOutdated => new Notice(
                AlertCode.StandbyOutdated,
                $"instance/{warning.Subject}",
                $"The standby of {state.NameOf(warning.Subject)} on {node} is out of date{CauseOf(state, warning)}"
            ),
            NodeWarningKind.StandbyMissing => new Notice(
                AlertCode.StandbyMissing,
                $"instance/{warning.Subject}",
                $"{state.NameOf(warning.Subject)} has no standby, because no copy to {node} has succeeded{CauseOf(state, warning)}"
            ),
            NodeWarningKind.StandbyNotReady => new Notice(
                AlertCode.StandbyNotReady,
                $"instance/{warning.Subject}",
                $"{state.NameOf(warning.Subject)} could not start on {node}, which stores its standby{CauseOf(state, warning)}"
            ),
            NodeWarningKind.FrequentCrashes => new Notice(
                AlertCode.FrequentCrashes,
                $"instance/{warning.Subject}",
                $"{state.NameOf(warning.Subject)} keeps crashing on {node} and is restarted each time. "
                    + $"'{Suggestion.Explain.For(state, warning.Subject)}' shows how it exited, "
                    + $"and '{Suggestion.Logs.For(state, warning.Subject)}' shows its output."
            ),
            NodeWarningKind.InternalError => new Notice(
                AlertCode.InternalError,
                $"fault/{node}",
                $"An internal error in pryvd on {node} blocks {warning.Subject}. Please report this with the output of "
                    + "'journalctl -u pryvd' on that node."
            ),
            // A full disk has its own alert.
            NodeWarningKind.MachineFault when warning.Subject != MachineFaults.Space => new Notice(
                AlertCode.MachineFault,
                $"node/{node}",
                $"{node} cannot run projects{CauseOf(state, warning)}"
            ),
            NodeWarningKind.ClockWrong => new Notice(
                AlertCode.ClockWrong,
                $"node/{node}",
                $"The clock of {node} is about {warning.Detail} {warning.Subject} the cluster time. Check it with "
                    + "'timedatectl' on that node. If the clock is right, the cluster time adjusts by itself."
            ),
            NodeWarningKind.ForwardingFailed => new Notice(
                AlertCode.ForwardingFailed,
                $"node/{node}",
                $"{node} cannot update the forwarding between its containers{CauseOf(state, warning)}"
            ),
            NodeWarningKind.TagPluginFailed => new Notice(
                AlertCode.TagPluginFailed,
                $"node/{node}",
                $"The tags of {node} may be outdated. {warning.Detail}"
            ),
            NodeWarningKind.CopyDamaged => new Notice(
                AlertCode.CopyDamaged,
                $"instance/{warning.Subject}",
                $"{node} found damaged data of {state.NameOf(warning.Subject)}{CauseOf(state, warning)}"
            ),
            NodeWarningKind.ReplayLagging => new Notice(
                AlertCode.ReplicaLagging,
                $"instance/{warning.Subject}",
                $"The follower {state.NameOf(warning.Subject)} on {node} is behind with replaying what it has received. Look for a long query "
                    + "on it, or a slow disk."
            ),
            NodeWarningKind.CollationChanged => new Notice(
                AlertCode.CollationChanged,
                $"instance/{warning.Subject}",
                $"The image of {state.NameOf(warning.Subject)} sorts text differently than its indexes, and they could not be rebuilt. "
                    + $"'{Suggestion.Logs.For(state, warning.Subject)}' shows why. Remove the cause and restart the database, or return to the previous image."
            ),
            NodeWarningKind.NotReplicated => new Notice(
                AlertCode.NotReplicated,
                $"instance/{warning.Subject}",
                $"A failover of {state.NameOf(warning.Subject)} would lose {warning.Detail}."
            ),
            NodeWarningKind.CopyHalted => new Notice(
                AlertCode.ReplicaMissing,
                $"instance/{warning.Subject}",
                $"The follower {state.NameOf(warning.Subject)} has stopped copying the database, because two copies failed in the same way: "
                    + $"{warning.Detail}. It tries again in an hour, or after '{Suggestion.Restart.For(state, warning.Subject)}'."
            ),
            NodeWarningKind.ArchiveFailed when warning.ExpiresMs > 0 => new Notice(
                AlertCode.BackupFailed,
                $"instance/{warning.Subject}",
                $"The archive of {state.NameOf(warning.Subject)} has a gap, so the time until its next backup cannot be restored. That backup "
                    + "starts by itself."
            ),
            NodeWarningKind.ArchiveFailed => new Notice(
                AlertCode.BackupFailed,
                $"instance/{warning.Subject}",
                $"The WAL of {state.NameOf(warning.Subject)} on {node} is not being archived{CauseOf(state, warning)}"
            ),
            NodeWarningKind.FrequentBackupFailed => new Notice(
                AlertCode.BackupFailed,
                $"instance/{warning.Subject}",
                $"The files of {state.NameOf(warning.Subject)} on {node} are not being backed up every five minutes{CauseOf(state, warning)}"
            ),
            NodeWarningKind.SnapshotStorageFailed => new Notice(
                AlertCode.SnapshotStorageFailed,
                $"component/{warning.Subject}",
                $"The snapshot storage of {state.NameOf(warning.Subject)} on {node} has a problem{CauseOf(state, warning)}"
            ),
            NodeWarningKind.MirrorFailed => new Notice(
                AlertCode.MirrorFailed,
                $"instance/{warning.Subject}",
                $"The writes of {state.NameOf(warning.Subject)} on {node} are not mirrored{CauseOf(state, warning)}"
            ),
            NodeWarningKind.GuardOutdated when warning.IsOutdatedMirror => new Notice(
                AlertCode.MirrorOutdated,
                $"instance/{warning.Subject}",
                $"The mirror of {state.NameOf(warning.Subject)} on {node} still runs the program from before the upgrade. "
                    + $"'{Suggestion.Restart.For(warning.Subject.Split('/')[0])}' renews it."
            ),
            NodeWarningKind.StandbyBehind => new Notice(
                AlertCode.StandbyBehind,
                $"instance/{warning.Subject}",
                $"The standby of {state.NameOf(warning.Subject)} does not stay in sync{CauseOf(state, warning)}"
            ),
            NodeWarningKind.LeaseLapsed => new Notice(
                AlertCode.LeaseLapsed,
                $"instance/{warning.Subject}",
                $"{state.NameOf(warning.Subject)} {warning.Detail}, because {node} had no contact with a majority of the voters. Check the "
                    + "load and the network of the nodes. If such silences last only seconds, 'standby_after: 30s' outlasts them."
            ),
            NodeWarningKind.UnflushedWritesLost => new Notice(
                AlertCode.UnflushedWritesLost,
                $"instance/{warning.Subject}",
                $"{state.NameOf(warning.Subject)} has continued on {node} after a crash, because its standby could not take over. Writes of the last "
                    + "two seconds before the crash may be missing, unless the program had flushed them."
            ),
            NodeWarningKind.HistoryFailed => new Notice(
                AlertCode.HistoryFailed,
                $"instance/{warning.Subject}",
                $"The history of {state.NameOf(warning.Subject)} on {node} has a gap{CauseOf(state, warning)}"
            ),
            NodeWarningKind.UserTaskFailed => new Notice(
                AlertCode.UserTaskFailed,
                $"instance/{warning.Subject}",
                $"{state.NameOf(warning.Subject)} keeps failing to {warning.Detail}; 'journalctl -u pryvd' on {node} shows why."
            ),
            NodeWarningKind.DataLeftBehind => DataLeftBehindAlert(node, warning),
            NodeWarningKind.MountBlocksCleanup => new Notice(
                AlertCode.MountBlocksCleanup,
                $"node/{node}",
                $"{node} cannot delete an old copy of project data while a file system is mounted at "
                    + $"{warning.Subject}. Unmount it, and remove it from /etc/fstab."
            ),
            NodeWarningKind.MoreOmitted => new Notice(
                AlertCode.DataLeftBehind,
                $"node/{node}",
                $"{node} has {warning.Subject} more warnings. They are shown when the others have ended."
            )
            {
                Effect = $"Some problems of {node} are not reported.",
                Command = $"pryvd node show {node}",
            },
            _ => null,
        };

    private static string CauseOf(ClusterState state, NodeWarning warning) =>
        warning.Detail.Length > 0
            ? $": {Sentence.WithPeriod(warning.Detail)}"
            : $"; '{Suggestion.Explain.For(state, warning.Subject)}' shows why.";

    /// <summary>
    /// Builds the alert for an expiring HTTPS certificate. The text omits the node name, so that proxies sharing a certificate
    /// produce a single alert.
    /// </summary>
    private static Notice HttpsAlert(NodeWarning warning, long nowMs)
    {
        var hasExpired = warning.ExpiresMs <= nowMs;
        var state = hasExpired
            ? $"expired on {warning.Expires:yyyy-MM-dd}, so browsers reject the site"
            : $"expires on {warning.Expires:yyyy-MM-dd} and was not renewed; browsers will then reject the site";
        var text =
            $"The HTTPS certificate of {warning.Subject} {state}. If pryvd renews it, 'pryvd logs "
            + "certificates' shows why the renewal failed. To use your own certificate, run 'pryvd var set --secret "
            + "https.pem=@FILE'.";
        return new Notice(AlertCode.HttpsCertificateExpiring, $"host/{warning.Subject}", text) { IsOutage = hasExpired };
    }

    private static Notice DataLeftBehindAlert(string node, NodeWarning warning)
    {
        var expiry =
            warning.ExpiresMs > 0 ? $"the data is deleted on {warning.Expires:yyyy-MM-dd}" : "the data stays until you delete it";
        var text =
            $"{node} has data in homes/{warning.Subject} of a project that now runs elsewhere without this data. The "
            + $"folder may hold the only copy of the last writes; {expiry}. 'pryvd data list' shows all copies.";
        return new Notice(AlertCode.DataLeftBehind, $"node/{node}", text);
    }

    private static IEnumerable<Notice> Certificates(ClusterState state, long nowMs) =>
        state
            .Nodes.Active.Where(node =>
                !node.IsUnresponsive && node.Certificate.NotAfterMs - nowMs < CertificateWarningPeriod.TotalMilliseconds
            )
            .Select(node => new Notice(
                AlertCode.NodeCertificateExpiring,
                $"node/{node.Name}",
                $"The certificate of {node.Name} {DescribeExpiry(node.Certificate.NotAfterMs - nowMs)} and was not renewed; "
                    + "'journalctl -u pryvd' on that node shows why."
            ));

    private static string DescribeExpiry(long remainingMs) =>
        remainingMs <= 0 ? "has expired" : $"expires in {Age.Format(remainingMs)}";
}
