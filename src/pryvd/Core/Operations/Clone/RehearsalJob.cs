using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Tests an update on a temporary clone of a component. The clone starts with the current version, because a <c>release</c> hook
/// expects that to be running. The clone is then updated as the original would be, and finally deleted.
/// </summary>
public static class RehearsalJob
{
    /// <summary>Milliseconds from applying the new version until the update passed or failed.</summary>
    public static readonly JobField<long?> UpdateMs = JobField.OptionalInteger("update_ms");

    private const string NameSuffix = "-rehearsal";
    private const string OutputStep = "output";

    /// <summary>The job field that holds the clone's spec for the version being tested, until that spec is applied.</summary>
    private static readonly JobField<string> NextSpec = JobField.Text("next_spec");

    private static readonly JobField<long> AppliedAtMs = JobField.Integer("applied_ms");
    private static readonly JobField<bool> KeepsClone = JobField.Flag("keep");
    private static readonly JobField<string> Failure = JobField.Text("why");

    /// <summary>The clone instance whose log lines are copied into the job's output.</summary>
    private static readonly JobField<InstanceId?> Shown = JobField.Instance("shown");

    private static readonly TimeSpan OutputTimeout = TimeSpan.FromSeconds(15);

    public static readonly JobKind Kind = new(
        "rehearse",
        [.. CloneJob.CopySteps, new("start", Start), new("update", Update), new(OutputStep, CollectOutput), new("delete", Finish)]
    );

    public static string CloneNameOf(string component) => Clones.NameOf(component, NameSuffix);

    /// <summary>Extends a new job that clones a component, so that the job also tests an update on the clone.</summary>
    /// <param name="next">The clone's spec, updated to the version that is being tested.</param>
    public static JobChange Create(JobChange clone, ComponentSpec next, bool keepsClone) =>
        clone with
        {
            Job = (clone.Job with { Kind = Kind.Name }).With(NextSpec, SpecJson.Write(next)).With(KeepsClone, keepsClone),
        };

    public static bool HasFailed(Job job) => job.Get(Failure).Length > 0;

    private static StepResult Start(Job job, StepInput input) => CloneJob.WithClone(job, input, clone =>
        {
            if (CloneJob.FindUnready(input, clone) is null)
            {
                return StepResult.Done();
            }

            return CloneJob.FindStartFailure(input, clone) is { } failure
                ? Conclude(
                    job,
                    input,
                    clone,
                    $"the new version was not tried, because the current one fails on the clone: {failure}"
                )
                : StepResult.Wait($"starting the current version on {clone.Name}");
        });

    private static StepResult Update(Job job, StepInput input) => CloneJob.WithClone(job, input, clone =>
        {
            var waiting = StepResult.Wait($"updating {clone.Name} to the new version");
            if (job.Get(NextSpec) is { Length: > 0 } next)
            {
                return waiting with
                {
                    Job = job.With(NextSpec, "").With(AppliedAtMs, input.NowMs),
                    CloneChange = new CloneChange(clone.Name, SpecJson.Read(next)),
                };
            }

            var elapsedMs = Math.Max(0, input.NowMs - job.Get(AppliedAtMs));
            var timed = job.With(UpdateMs, elapsedMs);
            if (FindUpdateFailure(input, clone) is { } failure)
            {
                return Conclude(timed, input, clone, $"the new version failed after {Seconds(elapsedMs)}: {failure}");
            }

            var isFinished = clone.Update.Stage == UpdateStage.None && CloneJob.FindUnready(input, clone) is null;
            return isFinished ? Conclude(timed, input, clone, failure: "") : waiting;
        });

    private static string? FindUpdateFailure(StepInput input, Component clone)
    {
        if (clone.Update.Failed > 0)
        {
            return clone.Update.Reason;
        }

        if (UpdateProgress.From(input.State, clone) is { Phase: UpdatePhase.Halted } halted)
        {
            return halted.Detail;
        }

        // The planner normally enforces an update deadline for each instance, but it does not monitor every update. So apply an
        // overall timeout as well.
        var policy = clone.Spec.EffectiveUpdatePolicy;
        var releaseMs = clone.Spec.Hooks.GetValueOrDefault(HookNames.Release)?.TimeoutMs ?? 0;
        var instanceMs = policy.DeadlineMs + policy.HealthyForMs + UpdateDeadline.MaxRetirementMs(clone.Spec);
        var limitMs = releaseMs + ((clone.Spec.Count + 1L) * instanceMs);
        return input.Waited.TotalMilliseconds > limitMs ? "the update did not finish in time" : null;
    }

    /// <summary>
    /// Records the result of the trial update and chooses one instance whose logs to show: the one that failed, or else the one
    /// that ran the 'release' hook.
    /// </summary>
    private static StepResult Conclude(Job job, StepInput input, Component clone, string failure)
    {
        var shown = CloneJob.FindUnready(input, clone)?.Instance ?? new InstanceId(clone.Name, 0);
        var concluded = job.With(NextSpec, "").With(Failure, failure).With(Shown, shown);
        return StepResult.Done() with { Job = concluded, NextStep = OutputStep };
    }

    /// <summary>
    /// Asks the node to copy the clone's last log lines into the job's output before the clone is deleted. The finished task
    /// stays in the job, so that a watching client keeps reading output from that node.
    /// </summary>
    private static StepResult CollectOutput(Job job, StepInput input)
    {
        var waiting = StepResult.Wait("collecting the clone's last output");
        if (job.Work is { } work)
        {
            var hasEnded = input.ResultOf(work) is { State: not WorkState.Running } || input.Waited > OutputTimeout;
            return hasEnded ? StepResult.Done() : waiting;
        }

        if (input.State.Running.Assignments.Find(job.Get(Shown)!.Value) is not { } assignment)
        {
            return StepResult.Done();
        }

        var task = new JobWork
        {
            Node = assignment.Node,
            Action = JobWork.CopyOutput,
            Arguments = new() { Instances = [assignment.Instance] },
        };
        return waiting with { Job = job with { Work = task } };
    }

    private static StepResult Finish(Job job, StepInput input)
    {
        if (!job.Get(KeepsClone) && CloneJob.Delete(job, input) is { Outcome: StepOutcome.Wait } deleting)
        {
            return deleting;
        }

        var kept = job.Get(KeepsClone) ? $", and the clone {job.Get(CloneJob.CloneName)} is kept" : "";
        var effect = $"{job.Get(Job.CloneOf)} was not updated{kept}";
        return HasFailed(job)
            ? new StepResult(StepOutcome.Fail, $"{effect}; {DescribeFailure(job)}")
            : StepResult.Done($"the new version passed; its update took {Seconds(job.Get(UpdateMs) ?? 0)}. {effect}");
    }

    /// <summary>A node's report may end with a reference to the clone's logs, which are deleted with the clone.</summary>
    private static string DescribeFailure(Job job) =>
        job.Get(KeepsClone)
            ? job.Get(Failure)
            : $"{job.Get(Failure).Split("; 'pryvd logs ")[0].TrimEnd('.')}. To inspect the clone and its logs, rehearse with --keep-clone";

    private static string Seconds(long ms) => JobMessages.Time(TimeSpan.FromSeconds(Math.Round(ms / 1_000.0, 1)));
}
