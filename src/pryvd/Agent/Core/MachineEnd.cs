using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The steps of an instance during a machine shutdown. The instance is first reported as unhealthy, so that routes exclude it,
/// and is stopped once the cluster has recorded that. Nothing is started.
/// </summary>
public static class MachineEnd
{
    public const string Reason = "its machine is shutting down";

    /// <summary>Everything is stopped after this time, even without an answer from the cluster.</summary>
    public const int PatienceMs = 3_000;

    /// <summary>Returns the next shutdown step for an instance.</summary>
    /// <param name="stopsAtMs">When to stop the instance regardless of the cluster's record, on CLOCK_BOOTTIME.</param>
    /// <param name="nowMs">CLOCK_BOOTTIME.</param>
    public static LocalStep StepOf(InstanceFacts facts, long stopsAtMs, long nowMs)
    {
        if (facts.IsIdle)
        {
            return LocalDiff.IsDone(facts) ? LocalStep.Say(InstanceState.Stopped, StatusNote.Done) : LocalStep.Say(InstanceState.Stopped, Reason);
        }

        var next = facts.Alive.FirstOrDefault(run => !facts.Asked.Contains(run.Run));
        var isTold = facts.Order is null || nowMs >= stopsAtMs || facts.Recorded is not { State: InstanceState.Healthy };
        var said = LocalStep.Say(InstanceState.Unhealthy, Reason, isTold ? null : stopsAtMs);
        return next is null || facts.Starting is not null || !isTold ? said : said with { Action = LocalAction.Stop, Run = next.Run };
    }
}
