using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The steps of an instance when its machine shuts down. It is reported as unhealthy first, so that routes leave it out, and stopped once the cluster
/// has recorded that. Nothing is started.
/// </summary>
public static class MachineEnd
{
    public const string Reason = "its machine goes down";

    /// <summary>Everything is stopped after this time, even without an answer from the cluster.</summary>
    public const int PatienceMs = 3_000;

    /// <param name="facts">Of the instance.</param>
    /// <param name="stopsAtMs">When to stop it whatever the cluster has recorded, on CLOCK_BOOTTIME.</param>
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
