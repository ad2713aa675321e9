using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Watches all updated projects after the last update of a window, because a program may fail minutes after its start. It has served
/// by then, so the failure is reported, and its data is not rolled back.
/// </summary>
internal static class UpdateWatch
{
    public const long DurationMs = 10 * 60_000;

    private static readonly JobField<long?> UntilMs = JobField.OptionalInteger("watch_until_ms");

    public static bool HasBegun(Job job) => job.Get(UntilMs) is not null;

    /// <summary>Returns null once nothing is left to watch.</summary>
    public static StepResult? Continue(Job job, StepInput input)
    {
        var services = job.Get(MaintenanceReport.Updated);
        if (services.Count == 0 || input.NowMs >= job.Get(UntilMs))
        {
            return null;
        }

        if (MaintenanceJob.IsClosed(input))
        {
            return MaintenanceJob.EndEarly(job, "the newer images had run for ten minutes");
        }

        var waiting = StepResult.Wait($"watching the newer images of {JobMessages.Names(services)}");
        foreach (var project in services.Select(ProjectOf).Distinct())
        {
            if (FindFailure(input.State, project) is { } status)
            {
                var reported = MaintenanceReport.Add(
                    job,
                    $"{project} has failed after its update, and keeps the newer image. '{Suggestion.Rollback.For(project)} --data' undoes the update "
                        + $"with all later writes. {input.State.NameOf(status.Instance)} is {status.State.Word()}{(status.Detail.Length > 0 ? $": {status.Detail}" : "")}"
                );
                return waiting with
                {
                    Job = reported.With(MaintenanceReport.Updated, [.. services.Where(service => ProjectOf(service) != project)]),
                };
            }
        }

        return HasBegun(job) ? waiting : waiting with { Job = job.With(UntilMs, input.NowMs + DurationMs) };
    }

    private static string ProjectOf(string service) => ImageGroup.Parse(service).Project;

    private static InstanceStatus? FindFailure(ClusterState state, string project) =>
        (Target.Resolve(state.Running, project)?.Assignments ?? [])
            .Where(assignment => assignment is { Wanted: true, Spec.Schedule: null })
            .Select(state.Running.StatusOf)
            .FirstOrDefault(status =>
                status?.State
                    is InstanceState.Unhealthy
                        or InstanceState.Backoff
                        or InstanceState.CrashLoop
                        or InstanceState.GaveUp
            );
}
