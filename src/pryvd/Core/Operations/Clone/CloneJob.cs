using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Copies data into the instances of a new clone, one at a time, and waits until they are healthy. Each instance is first placed
/// on a node, and starts once its data has arrived. If copying fails, the clone is deleted.
/// </summary>
public static class CloneJob
{
    private const string SnapshotStep = "snapshot";

    internal static readonly JobField<string> CloneName = JobField.Text("clone");

    /// <summary>The number of the clone's instances whose data has been copied so far.</summary>
    private static readonly JobField<long> Filled = JobField.Integer("filled");

    /// <summary>A notice for the operator about the copied data.</summary>
    private static readonly JobField<string> Notice = JobField.Text("notice");

    /// <summary>
    /// For a project with databases: the component of each source. All of them fill the clone's only instance.
    /// </summary>
    private static readonly JobField<IReadOnlyList<string>> Origins = JobField.List("origins");

    private static readonly TimeSpan PlacementTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan DeletionTimeout = TimeSpan.FromMinutes(1);

    /// <summary>How long a node may keep retrying a failed start before the job treats the start as failed.</summary>
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(10);

    /// <summary>The steps that create a clone and copy its data. A trial update on a clone starts with the same steps.</summary>
    internal static readonly IReadOnlyList<JobStep> CopySteps =
    [
        new("place", Place, Delete),
        new(SnapshotStep, Snapshot, WorkStep.Stop),
        new("fetch", Fetch, WorkStep.Stop),
        new("put", Put, WorkStep.Stop),
    ];

    public static readonly JobKind Kind = new("clone", [.. CopySteps, new("start", Start)]);

    /// <summary>Returns the state change that creates both the cloned component and the job that copies its data.</summary>
    /// <param name="original">The stored spec of the component whose data is copied.</param>
    /// <param name="sources">The source for each instance in the <see cref="DataSet"/> of the original.</param>
    public static JobChange Create(ComponentSpec original, ComponentSpec clone, IReadOnlyList<DataSource> sources)
    {
        var job = new Job
        {
            Kind = Kind.Name,
            Subjects = [.. clone.Instances().Select(JobRules.SubjectOf)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = CopySteps[0].Name,
        };
        var filled = job.With(Job.CloneOf, clone.Cloned!.Of).With(CloneName, clone.Name).With(DataSource.All, sources);
        if (original.HasDatabases)
        {
            filled = filled.With(Origins, [.. DataSet.Create(original).Instances.Select(instance => instance.Component)]);
        }

        return new JobChange(filled, []) { CloneChange = new CloneChange(clone.Name, clone) { IsNew = true } };
    }

    /// <summary>
    /// Returns the instance whose data the job must fetch. For a clone or a <see cref="NamespaceCopy"/>, this is the matching
    /// instance of the original component. For any other job, it is the given instance.
    /// </summary>
    public static InstanceId OriginOf(Job job, InstanceId instance)
    {
        if (job.Get(Origins).ElementAtOrDefault((int)job.Get(Filled)) is { } component)
        {
            return new InstanceId(component, 0);
        }

        return job.Get(Job.CloneOf) is { Length: > 0 } original ? new InstanceId(original, instance.Ordinal) : instance;
    }

    /// <summary>Returns all instances whose data the job copies.</summary>
    internal static IEnumerable<InstanceId> OriginsOf(Job job) =>
        job.Get(Origins) is [_, ..] components
            ? components.Select(component => new InstanceId(component, 0))
            : job.Subjects.Select(subject => OriginOf(job, JobRules.InstanceOf(subject)!.Value));

    /// <summary>
    /// Runs a job step on the cloned component. If an operator has deleted the clone, rolls the job back instead.
    /// </summary>
    internal static StepResult WithClone(Job job, StepInput input, Func<Component, StepResult> step) =>
        FindClone(job, input) is { Deleting: false } clone
            ? step(clone)
            : StepResult.RollBack($"{job.Get(CloneName)} was deleted");

    /// <summary>Returns the first instance of the clone that is not yet healthy with the current version, or null.</summary>
    internal static Assignment? FindUnready(StepInput input, Component clone) =>
        input.State.Running.Assignments.ForComponent(clone.Name).FirstOrDefault(assignment => !IsReady(input, clone, assignment));

    /// <summary>Returns the reason why the clone cannot become healthy, or null if it may still become healthy.</summary>
    internal static string? FindStartFailure(StepInput input, Component clone)
    {
        var isLate = input.Waited.TotalMilliseconds > clone.Spec.EffectiveUpdatePolicy.DeadlineMs;
        foreach (var assignment in input.State.Running.Assignments.ForComponent(clone.Name))
        {
            if (JobPreemption.IsNodeDown(input.State, assignment.Node))
            {
                return $"the node of {assignment.DisplayName} is down";
            }

            var status = input.State.Running.StatusOf(assignment);
            var state = status?.State ?? InstanceState.Pending;
            var hasFailed =
                state is InstanceState.CrashLoop or InstanceState.GaveUp or InstanceState.DataLost
                || (state == InstanceState.Failed && input.Waited > RetryTime);
            if (hasFailed || (isLate && !IsReady(input, clone, assignment)))
            {
                return $"{assignment.DisplayName} is {state.Word()}{(status is { Detail.Length: > 0 } ? $": {status.Detail}" : "")}";
            }
        }

        return null;
    }

    /// <summary>
    /// Deletes the clone and its data. The step waits only for a limited time; nodes that are slow or down finish the deletion
    /// later on their own.
    /// </summary>
    internal static StepResult Delete(Job job, StepInput input)
    {
        if (FindClone(job, input) is not { } clone)
        {
            return StepResult.Done();
        }

        var waiting = StepResult.Wait($"deleting {clone.Name}");
        if (clone is not { Deleting: true, DataRetention: DataRetention.Purged })
        {
            return waiting with { Job = job, CloneChange = new CloneChange(clone.Name, Spec: null) };
        }

        return input.Waited > DeletionTimeout ? StepResult.Done() : waiting;
    }

    private static Component? FindClone(Job job, StepInput input) =>
        input.State.Running.Components.GetValueOrDefault(job.Get(CloneName)) is { Spec.Cloned: not null } clone ? clone : null;

    private static bool IsReady(StepInput input, Component clone, Assignment assignment)
    {
        var running = input.State.Running;
        return assignment.SpecVersion == clone.Version
            && input.HasReported(assignment)
            && (running.IsHealthyAndCurrent(assignment) || RunOnce.IsDone(assignment, running.StatusOf(assignment)));
    }

    private static StepResult Place(Job job, StepInput input) => WithClone(job, input, clone =>
        {
            var unplaced = clone
                .Spec.Instances()
                .Where(instance => input.State.Running.Assignments.Find(instance) is null)
                .ToList();
            if (unplaced.Count == 0)
            {
                return StepResult.Done();
            }

            return input.Waited > PlacementTimeout
                ? StepResult.RollBack(
                    $"no node can run {unplaced[0]}. The clone needs the same resources, constraints and 'stays_in' as "
                        + $"{job.Get(Job.CloneOf)}. Without isolation it also needs the same fixed ports"
                )
                : StepResult.Wait($"choosing nodes for {clone.Name}");
        });

    private static StepResult Snapshot(Job job, StepInput input)
    {
        var (sources, index) = (job.Get(DataSource.All), (int)job.Get(Filled));
        if (index >= sources.Count)
        {
            return StepResult.Done() with { NextStep = "start" };
        }

        if (sources[index] is not LiveSource)
        {
            return StepResult.Done() with { Job = job.With(DataSource.Current, sources[index]) };
        }

        var origin = OriginOf(job, new InstanceId(job.Get(CloneName), index));
        return TakeSnapshot(job, input, origin, (next, source) =>
            StepResult.Done() with
            {
                Job = next.With(DataSource.Current, source),
            }
        );
    }

    /// <summary>Has the node of an instance take a snapshot of its current data, which lasts as long as the job.</summary>
    internal static StepResult TakeSnapshot(Job job, StepInput input, InstanceId origin, Func<Job, CopySource, StepResult> onDone)
    {
        if (BackupJob.SourceAssignment(input.State, origin) is not { } original)
        {
            return StepResult.RollBack($"{input.State.NameOf(origin)} no longer exists");
        }

        var work = new JobWork
        {
            Node = original.Node,
            Action = JobWork.Snapshot,
            Arguments = new() { Instances = [original.Instance] },
        };
        return Await(job, input, work, $"taking a snapshot of {input.State.NameOf(origin)}", (next, _) =>
            onDone(next, new CopySource(job.Work!.Node, input.OutputOf(job.Work).Snapshot))
        );
    }

    private static StepResult Fetch(Job job, StepInput input) => WithCurrentInstance(job, input, assignment =>
        {
            var work = RestoreTasks.WorkOf(assignment.Node, RestoreTasks.Fetch(assignment.Instance, job.Get(DataSource.Current)));
            return Await(job, input, work, $"copying the data to {assignment.DisplayName}", (next, _) =>
                StepResult.Done() with
                {
                    Job = next,
                }
            );
        });

    private static StepResult Put(Job job, StepInput input) => WithCurrentInstance(job, input, assignment =>
        {
            if (job.Work is { } assigned && assigned.Node != assignment.Node)
            {
                return StepResult.RollBack($"{assignment.DisplayName} was placed on another node meanwhile");
            }

            var (origins, filled) = (job.Get(Origins).Count, job.Get(Filled));
            var work = RestoreJob.WorkOf(assignment, origins > 0 && filled > 0 ? RestoreAction.Merge : RestoreAction.Put);
            return Await(job, input, work, $"activating the copied data of {assignment.DisplayName}", (next, notice) =>
                StepResult.Done() with
                {
                    Job = next.With(Filled, job.Get(Filled) + 1).With(Notice, notice.Length > 0 ? notice : job.Get(Notice)),
                    Instances =
                        filled + 1 < origins
                            ? []
                            : input.Replaced(assignment, $"job {job.Id} copied the data of {job.Get(Job.CloneOf)}"),
                    NextStep = SnapshotStep,
                }
            );
        });

    /// <summary>
    /// Waits for the clone to become healthy. A clone that fails to become healthy is not deleted, because its data and logs are
    /// still useful.
    /// </summary>
    private static StepResult Start(Job job, StepInput input) => WithClone(job, input, clone =>
        {
            if (FindUnready(input, clone) is null)
            {
                var notice = job.Get(Notice).Length > 0 ? $". {job.Get(Notice)}" : "";
                return StepResult.Done($"{clone.Name} runs as a clone of {job.Get(Job.CloneOf)}{notice}");
            }

            return FindStartFailure(input, clone) is { } failure
                ? new StepResult(
                    StepOutcome.Fail,
                    $"{clone.Name} exists, but {failure}; '{Suggestion.Logs.For(clone.Name)}' shows its output"
                )
                : StepResult.Wait($"waiting until {clone.Name} is healthy");
        });

    private static StepResult WithCurrentInstance(Job job, StepInput input, Func<Assignment, StepResult> step) =>
        WithClone(job, input, clone =>
        {
            var instance = new InstanceId(clone.Name, job.Get(Origins).Count > 0 ? 0 : (int)job.Get(Filled));
            return input.State.Running.Assignments.Find(instance) is { } assignment
                ? step(assignment)
                : StepResult.RollBack($"{input.State.NameOf(instance)} no longer exists");
        });

    /// <summary>Assigns a task to a node and waits for the result. If the task fails, the job is rolled back.</summary>
    /// <param name="onDone">
    /// Called when the task has succeeded. Receives the job (with the finished task cleared) and the result that the node
    /// reported.
    /// </param>
    private static StepResult Await(Job job, StepInput input, JobWork task, string activity, Func<Job, string, StepResult> onDone)
    {
        if (job.Work is not { } work)
        {
            return StepResult.Wait(activity) with { Job = job with { Work = task } };
        }

        return input.ResultOf(work) switch
        {
            { State: WorkState.Done } result => onDone(job with { Work = null }, result.Detail),
            { State: WorkState.Failed or WorkState.Lost } failed => StepResult.RollBack($"{activity} failed: {failed.Detail}"),
            _ when JobPreemption.IsNodeDown(input.State, work.Node) => StepResult.RollBack(
                $"{activity} failed: its node is down"
            ),
            _ => StepResult.Wait(job.Message),
        };
    }
}
