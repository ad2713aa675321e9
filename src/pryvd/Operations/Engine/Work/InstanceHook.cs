using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Runs a hook of the instance on which a job works.</summary>
internal sealed class InstanceHook(AgentParts parts)
{
    public WorkKind Kind => new(JobWork.Hook, RunAsync);

    private async Task<string> RunAsync(WorkAsk ask, CancellationToken cancel)
    {
        var instance = MoveJob.InstanceOf(ask.Job);
        var held = parts.Session.Store.Read().State.Running.Assignments.Find(instance) ?? throw new WorkException($"{instance} is no longer on this node");
        if (ask.Work.Command == HookNames.Freeze)
        {
            // The job may be ended while this node is down. The node then thaws the instance by itself.
            new HeldNotes(parts.Self.Paths).Write(held.Instance);
        }

        var outcome = await parts.Hooks.RunAsync(held, ask.Work.Command, HookRunner.NoMore, readsOutput: false, cancel);
        if (outcome.Problem is { } problem)
        {
            throw new WorkException(problem);
        }

        if (ask.Work.Command == HookNames.Thaw)
        {
            new HeldNotes(parts.Self.Paths).Delete(held.Instance);
        }

        return "";
    }
}
