using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Alerts;

/// <summary>Reports waiting updates of machines and images, and the runs of the maintenance window.</summary>
internal static class MaintenanceAlerts
{
    private const string Subject = "cluster/maintenance";

    /// <summary>An older run is no news, for example after a restore of the cluster.</summary>
    private const long MaxReportAgeMs = 24 * 3_600_000L;

    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs) =>
        SecurityUpdates(state, nowMs)
            .Concat(IncompletePatching(state))
            .Concat(NewerImages(state))
            .Concat(SkippedWindows(state, nowMs));

    /// <summary>Returns the report of the last run, unless it is already recorded.</summary>
    public static IEnumerable<Incident> FindUnrecordedReport(ClusterState state, long nowMs)
    {
        if (MaintenanceRuns.LastEnded(state) is not { } run || nowMs - run.ChangedMs > MaxReportAgeMs)
        {
            return [];
        }

        var notice = new Notice(AlertCode.MaintenanceReport, Subject, string.Join(' ', MaintenanceReport.SentencesOf(run)));
        var report = Incident.From(notice, run.StartedMs) with { Key = $"{notice.Key}#{run.Id}", EndedMs = nowMs };
        return state.Incidents.ContainsKey(report.Id) ? [] : [report];
    }

    private static IEnumerable<Notice> SecurityUpdates(ClusterState state, long nowMs)
    {
        var hasWindow = MaintenanceWindow.FindSetting(state.Vars) is not null;
        foreach (var node in state.Nodes.Active.Where(node => !node.IsUnresponsive))
        {
            if (
                node.Warnings.FirstOrDefault(item => item is { Kind: NodeWarningKind.SecurityUpdates, Subject.Length: > 0 })
                is not { } waiting
            )
            {
                continue;
            }

            var isOverdue = nowMs >= waiting.ExpiresMs;
            var updates = waiting.Subject == "1" ? "a security update waiting" : $"{waiting.Subject} security updates waiting";
            var remedy = hasWindow ? "" : " 'pryvd maintenance set' sets a weekly window in which the cluster installs them.";
            yield return new Notice(
                isOverdue ? AlertCode.SecurityUpdatesOverdue : AlertCode.SecurityUpdates,
                $"node/{node.Name}",
                $"{node.Name} has {(isOverdue ? $"{updates}, the oldest for over two weeks" : updates)}: {waiting.Detail}.{remedy}"
            );
        }
    }

    /// <summary>A node in its turn has instances to restart, or a reboot to come.</summary>
    private static IEnumerable<Notice> IncompletePatching(ClusterState state) =>
        from node in state.Nodes.Active
        where !node.IsUnresponsive && !RollJob.WillReboot(state, node)
        from warning in node.Warnings
        where warning is { Kind: NodeWarningKind.SecurityUpdates, Subject: "" }
        select new Notice(
            AlertCode.PatchingIncomplete,
            $"node/{node.Name}",
            Sentence.WithPeriod($"{node.Name} is not fully patched: {warning.Detail}")
        );

    private static IEnumerable<Notice> NewerImages(ClusterState state)
    {
        var tags = ImageTags.Read(state);
        if (tags.IsEmpty || SettingRule.CheckImages.Read(state.Vars) == 0)
        {
            return [];
        }

        return from deployed in ImageTags.Deployed(state)
            let image = deployed.Service.Image!
            let tag = tags.GetValueOrDefault(image.Name)
            where tag is not null && (tag.Outdated.Contains(image.Id) || tag.Failure is not null)
            select tag.Outdated.Contains(image.Id)
                ? NewerImage(state, deployed.Project, deployed.Service, tag)
                : UncheckedImage(deployed.Project, image, tag.Failure);
    }

    private static Notice UncheckedImage(Component project, ImageSpec image, RegistryFailure? failure)
    {
        var reason = failure switch
        {
            RegistryFailure.Denied => "its registry denies access",
            RegistryFailure.Missing => "its registry lacks the tag for the nodes' processors",
            RegistryFailure.Limited => "its registry has reached a rate limit",
            RegistryFailure.Invalid => "the answer of its registry is invalid",
            _ => "the leader does not reach its registry",
        };
        return new Notice(
            AlertCode.ImageUnchecked,
            $"component/{project.Name}",
            $"{image.Name} could not be checked, because {reason}."
        );
    }

    private static Notice NewerImage(ClusterState state, Component project, ProcessSpec service, TagState tag)
    {
        var next = "";
        if (tag.Digests.Any(id => RejectedImages.Contains(state.Running, project, id)))
        {
            next = " It was rolled back, and is not deployed automatically.";
        }
        else if (service.UpdatesAutomatically && MaintenanceWindow.FindSetting(state.Vars) is null)
        {
            next = " It is not deployed automatically until 'pryvd maintenance set' has set a window.";
        }

        var name = new ImageGroup(project.Name, IsDatabases: false).NameOf(service);
        return new Notice(
            AlertCode.NewerImage,
            $"component/{project.Name}",
            $"The registry has a newer {service.Image!.Name} than {name} runs.{next}"
        );
    }

    /// <summary>Counts the windows by the calendar, because a cluster without a leader records none.</summary>
    private static IEnumerable<Notice> SkippedWindows(ClusterState state, long nowMs)
    {
        if (MaintenanceWindow.Find(state.Vars) is not { } window)
        {
            yield break;
        }

        var sinceMs = Math.Max(MaintenanceWindow.FindSetting(state.Vars)!.TimeMs, MaintenanceJob.LastSuccessMs(state));
        if (window.NextOpening(sinceMs) is not { } firstMs)
        {
            yield return new Notice(
                AlertCode.MaintenanceSkipped,
                Subject,
                $"The maintenance window does not open, because this node does not know the time zone {window.Zone}. Install tzdata on all nodes."
            );
        }
        else if (window.NextOpening(firstMs) + window.LengthMs < nowMs)
        {
            var last = MaintenanceRuns.LastEnded(state) is { State: not JobState.Done } run
                ? MaintenanceReport.SentencesOf(run)[0]
                : "";
            yield return new Notice(
                AlertCode.MaintenanceSkipped,
                Subject,
                $"The last two maintenance windows were skipped or stopped. {last}".TrimEnd()
            );
        }
    }
}
