using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Runs a hook of the job's target instance.</summary>
internal sealed class InstanceHook(AgentContext context)
{
    public WorkKind Kind => new(JobWork.Hook, RunAsync);

    private async Task<string> RunAsync(WorkRequest request, CancellationToken cancel)
    {
        var instance = MoveJob.InstanceOf(request.Job);
        var assignment = context.Session.Store.Read().State.Running.Assignments.Find(instance)
            ?? throw new WorkException($"{instance} is no longer on this node");
        if (request.Work.Arguments.Hook == HookNames.Freeze)
        {
            // Record on disk that the instance's writes are frozen, so that this node can resume them even if the job ends while
            // the node is down.
            new PendingThaws(context.Self.Paths).Write(assignment.Instance);
        }

        var outcome = await context.Hooks.RunAsync(
            assignment,
            request.Work.Arguments.Hook,
            HookRunner.NoVariables,
            readsOutput: false,
            cancel
        );
        if (outcome.Error is { } error)
        {
            throw new WorkException(error);
        }

        if (request.Work.Arguments.Hook == HookNames.Thaw)
        {
            new PendingThaws(context.Self.Paths).Delete(assignment.Instance);
        }

        return "";
    }
}
