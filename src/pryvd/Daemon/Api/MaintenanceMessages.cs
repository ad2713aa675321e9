using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Api;

/// <summary>Describes the maintenance window and its runs for the status.</summary>
internal static class MaintenanceMessages
{
    public static MaintenanceStatus Create(ClusterState state, long nowMs, bool withRebootOutages)
    {
        var (window, ended) = (MaintenanceWindow.Find(state.Vars), MaintenanceRuns.LastEnded(state));
        var running = MaintenanceRuns.Last(state) is { IsOpen: true } open ? open : null;
        return new MaintenanceStatus
        {
            Window = window?.Format() ?? "",
            NextMs = window?.NextOpening(nowMs) ?? 0,
            RunningJob = running?.Id ?? 0,
            Progress = running?.Message ?? "",
            Last = ended is null
                ? null
                : new MaintenanceRun
                {
                    Job = ended.Id,
                    Result = ended.Get(MaintenanceRuns.IsSkipped) ? "skipped" : ended.State.Word(),
                    StartedMs = ended.StartedMs,
                    EndedMs = ended.ChangedMs,
                    Report = { MaintenanceReport.SentencesOf(ended) },
                },
            RebootOutages = { withRebootOutages ? RebootOutages.Find(state) : [] },
        };
    }
}
