using System.Collections.Immutable;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>Starts a project's newest backups as an isolated clone, waits for its health checks, and deletes the clone.</summary>
public static class RestoreTestJob
{
    /// <summary>Milliseconds from the start of the job until the clone was healthy.</summary>
    public static readonly JobField<long?> RestoreMs = JobField.OptionalInteger("restore_ms");

    /// <summary>Why the backup could not be tested. Empty if it was.</summary>
    public static readonly JobField<string> Skipped = JobField.Text("skipped");

    private const string NameSuffix = "-restore-test";
    private const string DeleteStep = "delete";
    private const string ReportStep = "report";

    private static readonly JobField<string> Failure = JobField.Text("why");

    /// <summary>What was checked in place of a backup that is larger than <see cref="MaxDownloadBytes"/>.</summary>
    private static readonly JobField<string> Sample = JobField.Text("sample");

    /// <summary>The settings of the original that the clone lacks, because they give access to the node.</summary>
    private static readonly JobField<IReadOnlyList<string>> Withheld = JobField.List("withheld");

    /// <summary>Why a clone that lacks such settings was not healthy. That says nothing about the backup.</summary>
    private static readonly JobField<string> Unhealthy = JobField.Text("unhealthy");

    /// <summary>A program without checks is healthy as soon as it runs, and may not have opened its data by then.</summary>
    private static readonly TimeSpan ObservationTime = TimeSpan.FromSeconds(10);

    public static readonly JobKind Kind = new(
        "test-restore",
        [
            .. CloneJob.CopySteps.Select(step => step with { Do = (job, input) => Copy(step, job, input) }),
            new("start", Start),
            new("observe", Observe),
            new(DeleteStep, CloneJob.Delete),
            new(ReportStep, Report, IsFinal: true),
        ]
    );

    /// <summary>Returns the change that starts the test. If no clone is possible, the job only reports that.</summary>
    /// <param name="isRoot">Whether the daemons run as root, which isolation requires.</param>
    public static JobChange Create(ClusterState state, ComponentSpec original, bool isRoot)
    {
        var name = Clones.NameOf(original.Name.Replace('.', '-'), NameSuffix);
        var clone = NodeAccess.Remove(Clones.SpecOf(original, name, isIsolated: true));
        var change = CloneJob.Create(
            original,
            clone,
            [.. DataSet.Create(original).Instances.Select(_ => new BackupSource(BackupTaskSpec.Newest))]
        );
        var job = change.Job with { Kind = Kind.Name };
        if (NodeAccess.NamesIn(original).ToList() is [_, ..] withheld)
        {
            job = job.With(Withheld, withheld);
        }

        ImmutableArray<string> saved = [TestedRestores.AttemptKeyOf(original.Name)];
        var obstacle = FindObstacle(original, clone, isRoot) ?? Clones.FindNameConflict(state.Running, name);
        return obstacle is { } reason
            ? new JobChange(
                job.With(Skipped, reason) with
                {
                    Step = ReportStep,
                    Subjects = [$"restore-test/{original.Name}"],
                },
                []
            )
            {
                Saved = saved,
            }
            : change with
            {
                Job = job,
                Saved = saved,
            };
    }

    /// <summary>Returns the job's limit for each of its backups, or 0 for another kind of job.</summary>
    internal static long MaxDownloadBytes(ClusterState state, Job job)
    {
        // An older leader would take a sample for a failure.
        return job.Kind == Kind.Name && state.Cluster is { ClusterVersion: >= FeatureVersions.SampledRestoreTests }
            ? (SettingRule.RestoreTestMaxMb.Read(state.Vars) << 20) / Math.Max(1, CloneJob.OriginsOf(job).Count())
            : 0;
    }

    private static string? FindObstacle(ComponentSpec original, ComponentSpec clone, bool isRoot)
    {
        if (clone.Count == 0 || original.Schedule is not null)
        {
            return "the project runs on each node or on a schedule";
        }

        if ((isRoot ? Clones.FindIsolationObstacle(clone) : "pryvd does not run as root") is { } obstacle)
        {
            return $"a clone cannot be isolated, because {obstacle}";
        }

        return SpecRules.Validate(clone) is [var error, ..] ? $"the project cannot be cloned: {error.Message}" : null;
    }

    /// <summary>Runs a step of a clone, and tells a lack of room from a backup that does not work.</summary>
    private static StepResult Copy(JobStep step, Job job, StepInput input) => CloneJob.WithClone(job, input, _ =>
        {
            var result = step.Do(job, input);
            if (result.Outcome != StepOutcome.RollBack)
            {
                return result;
            }

            return (job.Work is { } work ? input.ResultOf(work) : null) switch
            {
                { Code: WorkResult.Sampled } sampled => Conclude(job.With(Sample, sampled.Detail)),
                { State: WorkState.Failed, Code: not WorkResult.NoSpace } => Conclude(job.With(Failure, result.Message)),
                _ => Conclude(job.With(Skipped, result.Message)),
            };
        });

    private static StepResult Start(Job job, StepInput input) => CloneJob.WithClone(job, input, clone =>
        {
            if (CloneJob.FindUnready(input, clone) is null)
            {
                return StepResult.Done() with { Job = job.With(RestoreMs, Math.Max(0, input.NowMs - job.StartedMs)) };
            }

            return CloneJob.FindStartFailure(input, clone) is { } failure
                ? ConcludeUnhealthy(job, failure)
                : StepResult.Wait($"waiting until {clone.Name} is healthy");
        });

    private static StepResult Observe(Job job, StepInput input) => CloneJob.WithClone(job, input, clone =>
        {
            if (CloneJob.FindUnready(input, clone) is { } unready)
            {
                var detail = input.State.Running.StatusOf(unready)?.Detail;
                return input.HasReported(unready)
                    ? ConcludeUnhealthy(job, $"{unready.DisplayName} did not stay healthy: {detail}")
                    : StepResult.Done() with
                    {
                        Job = job,
                        NextStep = "start",
                    };
            }

            return input.Waited < ObservationTime ? StepResult.Wait($"watching {clone.Name}") : Conclude(job);
        });

    private static StepResult ConcludeUnhealthy(Job job, string reason) =>
        Conclude(job.With(job.Get(Withheld).Count > 0 ? Unhealthy : Failure, reason.Split("; 'pryvd logs ")[0]));

    private static StepResult Conclude(Job job) =>
        StepResult.Done() with
        {
            Job = job with { Work = null },
            NextStep = DeleteStep,
        };

    private static StepResult Report(Job job, StepInput input)
    {
        var original = job.Get(Job.CloneOf);
        if (job.Get(Skipped) is { Length: > 0 } reason)
        {
            return StepResult.Done($"the restore test of {original} was skipped: {reason}");
        }

        if (job.Get(Failure) is { Length: > 0 } failure)
        {
            var message = $"the restore test of {original} failed: {failure.Split("; 'pryvd logs ")[0]}";
            return new StepResult(StepOutcome.Fail, message) { Saved = [TestedRestores.FailureKeyOf(original)] };
        }

        var took = JobMessages.Time(TimeSpan.FromSeconds(Math.Ceiling(job.Get(RestoreMs).GetValueOrDefault() / 1_000.0)));
        var result = job.Get(Unhealthy) is { Length: > 0 } cause
            ? $"was restored, but only its data was checked. A clone gets no '{string.Join("', '", job.Get(Withheld))}', and {cause}"
            : $"was restored and healthy after {took}";
        if (job.Get(Sample) is { Length: > 0 } sample)
        {
            var limit = Quantities.FormatApproximateSize(SettingRule.RestoreTestMaxMb.Read(input.State.Vars) << 20);
            result =
                $"was not started, because a test downloads at most {limit} ({SettingRule.RestoreTestMaxMb.Key}), and {sample}";
        }

        return StepResult.Done($"the newest backup of {original} {result}") with
        {
            Saved = [.. CloneJob.OriginsOf(job).Select(TestedRestores.KeyOf)],
        };
    }
}
