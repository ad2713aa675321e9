using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Steps that freeze the writes of the job's instance with its hooks, and thaw them whether or not the job succeeds.
/// </summary>
internal static class Freezing
{
    private const string Frozen = "frozen";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Does nothing if the instance is not running, because nothing writes then.</summary>
    public static StepResult Freeze(Job job, StepInput input)
    {
        if (Held(job, input) is not { } held || !held.Spec.Hooks.ContainsKey(HookNames.Freeze) || (job.Work is null && !Runs(input, held)))
        {
            return StepResult.Done();
        }

        var result = Run(job.With(Frozen, "yes"), input, held.Node, HookNames.Freeze);
        return result.Turn == StepTurn.Halt ? StepResult.TakeBack(result.Message) : result;
    }

    /// <summary>Thaws the instance on its current node, as soon as it runs there.</summary>
    public static StepResult Thaw(Job job, StepInput input)
    {
        var done = StepResult.Done(job.Message) with { Job = job.With(Frozen, "") with { Work = null } };
        if (job[Frozen].Length == 0 || Held(job, input) is not { } held || !held.Spec.Hooks.ContainsKey(HookNames.Thaw))
        {
            return done;
        }

        if (job.Work is { Command: HookNames.Freeze })
        {
            return WorkStep.End(job, input) is { Turn: StepTurn.Wait } wait ? wait : StepResult.Wait(job.Message) with { Job = job with { Work = null } };
        }

        if (job.Work is null && !Runs(input, held))
        {
            return input.Waited > Patience || input.IsGone(held.Node) ? done : StepResult.Wait(job.Message);
        }

        return Run(job, input, held.Node, HookNames.Thaw) switch
        {
            { Turn: StepTurn.Halt } failed => done with { Message = $"{job.Message}; {held.Instance} may still refuse writes: {failed.Message}. 'pryvd component restart {held.Instance}' fixes that" },
            { Turn: StepTurn.Done } => done,
            var wait => wait with { Message = job.Message },
        };
    }

    private static StepResult Run(Job job, StepInput input, NodeId node, string hook) =>
        WorkStep.Do(job, input, new JobWork { Node = node, Action = JobWork.Hook, Command = hook }, $"the hook {hook}", TimeSpan.MaxValue);

    private static Assignment? Held(Job job, StepInput input) => input.State.Running.Assignments.Find(MoveJob.InstanceOf(job));

    private static bool Runs(StepInput input, Assignment held) =>
        held.Wanted && input.State.Running.StatusOf(held)?.State is InstanceState.Healthy or InstanceState.Unhealthy or InstanceState.Starting;
}
