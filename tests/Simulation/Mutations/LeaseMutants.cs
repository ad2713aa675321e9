namespace Simulation.Mutations;

/// <summary>Bugs in failure detection and leases (invariant 7), each planted in the real leader, agent or planner.</summary>
public static class LeaseMutants
{
    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "the leader's margin for drift is ignored",
            "pryvd/Core/Health/HealthTiming.cs",
            "ttl * ((1 + Drift) / (1 - Drift))",
            "ttl"
        ),
        new(
            "a lease is granted without a quorum",
            "pryvd/Core/Leader/LeaderLoop.Reports.cs",
            "if (!confirmed.Leads)",
            "if (reports.Count < 0)"
        ),
        new(
            "a lease is granted while a decision may take the instance away",
            "pryvd/Core/Leader/LeaderLoop.Reports.cs",
            " && !_undecided.Contains(claim.Instance)",
            ""
        ),
        new(
            "a lease is granted to whoever claims it",
            "pryvd/Core/Leader/LeaderLoop.Reports.cs",
            "assignment.Node == node && assignment.Generation == claim.Generation &&",
            ""
        ),
        new("the book of leases is not looked at", "pryvd/Core/Health/LeaseTable.cs", "&& freshAsOf >= EndOf(instance)", ""),
        new(
            "a new leader does not wait for leases of the former one",
            "pryvd/Core/Health/LeaseTable.cs",
            "freshAsOf >= LedSince + HealthTiming.WaitFor(timing.MaxLease + grace) || ReleasedByHolder.Contains(instance)",
            "freshAsOf >= LedSince"
        ),
        new(
            "a lowered dead timeout shortens the wait",
            "pryvd/Core/Health/HealthTiming.cs",
            "previous > dead ? previous : dead",
            "dead"
        ),
        new(
            "the guard is not told when the lease ends",
            "pryvd/Core/Agent/Core/AgentCore.Roles.cs",
            "return runtime.Leases.Granted!.EndBootMs;",
            "return null;"
        ),
        new(
            "a node is called dead when it is suspect",
            "pryvd/Core/Health/FailureDetector.cs",
            "NodeState.Unreachable when silence >= timing.Dead",
            "NodeState.Unreachable when silence >= timing.Suspect"
        ),
        new(
            "what the driver was asked for is not told",
            "pryvd/Core/Agent/Core/InstanceRuntime.cs",
            "Math.Max(Leases.EndMs, Alive.Max(run => run.LeaseEndBootMs) ?? 0)",
            "Leases.Inherited?.EndBootMs ?? 0"
        ),
        new(
            "a grace is over at once",
            "pryvd/Core/Leader/LeaderLoop.Nodes.cs",
            "_freshAsOf >= since + HealthTiming.WaitFor(Timing.MaxLease + grace)",
            "_freshAsOf >= since"
        ),
    ];
}
