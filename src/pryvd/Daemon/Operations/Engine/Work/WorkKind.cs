using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>
/// A type of task that jobs can assign to a node. Each operation defines its own task types (<see cref="NodeOperations"/>).
/// </summary>
/// <param name="Action">The kind of task that this handler performs; see <see cref="JobWork.Action"/>.</param>
/// <param name="Do">Performs the task and returns the result for the job. Called again if the daemon restarts before the task
/// finishes. Any exception is reported to the job as a failure.</param>
internal sealed record WorkKind(string Action, Func<WorkRequest, CancellationToken, Task<string>> Do)
{
    /// <summary>Cleanup to run after the task's result has been written to disk.</summary>
    public Func<CancellationToken, Task> After { get; init; } = _ => Task.CompletedTask;
}

/// <summary>A task that a job has assigned to this node.</summary>
/// <param name="Job">The job as stored in this node's cluster state.</param>
/// <param name="IsResumed">Whether the task was started before the daemon last restarted.</param>
/// <param name="IsAfterBoot">Whether the machine has rebooted since the task was started.</param>
/// <param name="Shutdown">Cancelled when the daemon stops. A task that must finish even if its job is cancelled uses only this
/// token.</param>
internal sealed record WorkRequest(Job Job, JobWork Work, bool IsResumed, bool IsAfterBoot, CancellationToken Shutdown)
{
    /// <summary>A machine-readable result that the task can set. It is reported as <see cref="WorkResult.Code"/>.</summary>
    public string ResultCode { get; set; } = "";

    /// <inheritdoc cref="WorkResult.Copy"/>
    public string ResultCopy { get; set; } = "";

    /// <summary>What the task tells its job. A task that sets this returns no message.</summary>
    public Pryv.Internal.V1.WorkOutput? Output { get; set; }
}
