using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Git;
using Pryvd.Model.Namespaces;

namespace Pryvd.Alerts;

/// <summary>Says why a project does not run the newest commit of its branch, and reports the result of each deploy.</summary>
internal static class FollowAlerts
{
    private const long MaxReportAgeMs = 2 * 3_600_000;

    public static IEnumerable<Notice> Collect(ClusterState state) => FollowRecord.In(state).Select(FindAlert).OfType<Notice>();

    public static IEnumerable<Incident> FindUnrecordedReports(ClusterState state, long nowMs) =>
        from record in FollowRecord.In(state)
        where record.State is FollowState.Deployed or FollowState.Failed && Math.Abs(nowMs - record.EndedMs) < MaxReportAgeMs
        let notice = new Notice(AlertCode.GitDeployReport, $"component/{record.Project}", ResultOf(record))
        let report = Incident.From(notice, record.EndedMs) with
        {
            Key = $"{notice.Key}#{record.EndedMs}",
            EndedMs = nowMs,
        }
        where !state.Incidents.ContainsKey(report.Id)
        select report;

    private static Notice? FindAlert(FollowRecord record)
    {
        var project = NamespaceName.Describe(record.Project);
        return record switch
        {
            { State: FollowState.Paused } => Create(
                AlertCode.GitPaused,
                record,
                $"{project} has stopped following the branch {record.Branch}, because {Sentence.WithPeriod(record.Reason)}"
            ),
            { FetchError.Length: > 0 } => Create(
                AlertCode.GitUnreachable,
                record,
                $"The branch {record.Branch} of {record.Repository} cannot be read for {project}: {Sentence.WithPeriod(record.FetchError)}"
            ),
            { State: FollowState.Failed } => Create(AlertCode.GitDeployFailed, record, ResultOf(record)),
            _ => null,
        };
    }

    private static string ResultOf(FollowRecord record)
    {
        var commit = $"commit {FollowRecord.Shorten(record.Commit)} of {record.Branch}";
        var project = NamespaceName.Describe(record.Project);
        return record.State == FollowState.Deployed
            ? $"{project} runs {commit}."
            : $"The deploy of {commit} to {project} failed, and is not tried again. {Sentence.WithPeriod(record.Reason)} "
                + $"'pryvd logs {FollowRecord.FollowerOf(record.Project)}' has its output.";
    }

    private static Notice Create(AlertCode code, FollowRecord record, string text) =>
        new(code, $"git/{record.Project}", text) { Components = [record.Project] };
}
