namespace Simulation.Mutations;

/// <summary>Bugs that give an instance two primaries, each planted in the real leader, agent or planner.</summary>
public static class ReplicaMutants
{
    public static readonly Mutant LeaseDuringFailover = new(
        "a primary gets a lease while another copy takes its place",
        "pryvd/Core/Leader/LeaderLoop.cs",
        "decisions.Where(decision => decision.Action == DecisionAction.Promote).Select(decision => decision.Primary?.Instance).OfType<InstanceId>()",
        "Array.Empty<InstanceId>()"
    );

    public static readonly IReadOnlyList<Mutant> FoundByRandomFaults =
    [
        new(
            "the former primary keeps its role",
            "pryvd/Core/Commands/DecideCommand.Giving.cs",
            "if (primary is not null)",
            "if (component.Deleting)"
        ),
        new(
            "the guard is not told when the lease of a new primary ends",
            "pryvd/Core/Agent/Core/AgentCore.Roles.cs",
            "runtime.Assignment!, roleKey, end)",
            "runtime.Assignment!, roleKey, end + LeaseUpdates.UnlimitedMs)"
        ),
    ];
}
