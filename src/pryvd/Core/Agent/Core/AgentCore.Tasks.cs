using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Keeps a finished task from running again when its instance continues on another node.</summary>
public sealed partial class AgentCore
{
    private void RecordFinishedTask(InstanceRuntime runtime)
    {
        if (
            runtime is { Assignment: { Wanted: true } assignment, Status.ReasonCode: StatusReason.Done }
            && FinishedTasks.IsRecordedInData(assignment)
            && LocalDiff.IsDone(runtime)
            && runtime.RecordedTask != InstanceRuntime.TaskKey(assignment)
        )
        {
            _instances[runtime.Instance] = runtime with { RecordedTask = InstanceRuntime.TaskKey(assignment) };
            _effects.Add(new AgentEffect.RecordTask(assignment));
        }
    }

    private void OnTaskSkipped(Assignment task)
    {
        Change(task.Instance, runtime => runtime with { Starting = null });
        MarkTaskSkipped(task);
    }

    /// <summary>A restart for changed variables leaves a task alone that reads none of them, also if it ran elsewhere.</summary>
    private void SkipUnneededRerun(InstanceRuntime runtime)
    {
        if (
            runtime
                is {
                    Assignment: { Wanted: true, RestartsChanged: true } assignment,
                    Configuration: not null,
                    NeedsRestart: false,
                    WasTaskSkipped: false
                }
            && runtime.NotifiedHashes.TryGetValue(Configuration.SkippedTaskKey, out var skipped)
            && skipped.StartsWith($"{assignment.Generation}/{assignment.RunVersion}/", StringComparison.Ordinal)
        )
        {
            MarkTaskSkipped(assignment);
        }
    }

    private void MarkTaskSkipped(Assignment task) =>
        SetNotifiedHashes(
            task.Instance,
            RuntimeOf(task.Instance).NotifiedHashes.SetItem(Configuration.SkippedTaskKey, InstanceRuntime.TaskKey(task))
        );
}
