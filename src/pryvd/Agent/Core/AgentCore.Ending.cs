namespace Pryvd.Agent.Core;

/// <summary>Handles the shutdown of the machine.</summary>
public sealed partial class AgentCore
{
    /// <summary>Time that the leader, which may be this node, needs to reassign the instances that can run elsewhere.</summary>
    private const int GiveAwayMs = 1_000;

    /// <summary>When to start stopping instances. Null unless the machine is shutting down.</summary>
    private long? _stopsAtMs;

    /// <summary>The time since which no instance has been running on this node.</summary>
    private long? _idleSinceMs;

    /// <summary>
    /// True once all instances have stopped, the leader has been notified, and the instances that can run elsewhere have been
    /// reassigned.
    /// </summary>
    public bool HasEnded { get; private set; }

    /// <summary>Maximum time that the shutdown of all instances may take.</summary>
    public int LongestEndMs => MachineEnd.PatienceMs + GiveAwayMs + _instances.Values
        .Where(facts => !facts.IsIdle).Select(facts => StopOf(facts).GraceMs).DefaultIfEmpty(0).Max();

    /// <summary>Passes a changed stop policy to the driver. The instance does not need a restart for it.</summary>
    private void KeepStop(InstanceFacts facts)
    {
        foreach (var run in facts.Alive.Where(run => facts.IsOfOrder(run) && run.Stop is { } held && held != facts.Order!.Spec.Stop))
        {
            _effects.Add(new AgentEffect.SetStop(facts.Instance, run.Run, facts.Order!.Spec.Stop));
            Change(facts.Instance, f => f.WithAlive(run with { Stop = facts.Order.Spec.Stop }));
        }
    }

    private void OnMachineEnds()
    {
        _stopsAtMs ??= _nowMs + MachineEnd.PatienceMs;
        _reporting = _reporting with { IsUrgent = true, IsMachineEnding = true, IsUnderWay = false };
    }

    private void NoteEnd()
    {
        if (_stopsAtMs is null || !_isListed || _instances.Values.Any(facts => !facts.IsIdle))
        {
            return;
        }

        _idleSinceMs ??= _nowMs;
        var isGivenAway = _instances.Values.All(facts => facts.Order is not { Spec.MayRunElsewhere: true });
        HasEnded = _reporting is { IsUrgent: false, IsUnderWay: false } && (isGivenAway || _nowMs >= _idleSinceMs + GiveAwayMs);
        Wake(_nowMs < _idleSinceMs + GiveAwayMs ? _idleSinceMs.Value + GiveAwayMs : long.MaxValue);
    }
}
