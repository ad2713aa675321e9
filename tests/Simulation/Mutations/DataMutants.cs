namespace Simulation.Mutations;

/// <summary>Bugs that break the data rules.</summary>
public static class DataMutants
{
    /// <summary>The rule that each bug of <see cref="All"/> breaks.</summary>
    public static readonly IReadOnlyList<int> Rules = [1, 2, 3, 4, 5, 6];

    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "an instance starts from an old disk",
            "pryvd/Core/Model/Copies/CopyPolicy.Lineage.cs",
            "generation >= assignment.HomeFrom",
            "true"
        ),
        new(
            "decommission does not warn about the last standby",
            "pryvd/Core/Model/Copies/CopyPolicy.LastCopies.cs",
            "IsHomeUnavailable(state, assignment) && !hasOtherStandby",
            "false"
        ),
        new(
            "replacing the data does not start a new lineage",
            "pryvd/Core/Commands/DecideCommand.Giving.cs",
            "Lineage = transaction.Index.Value",
            "Lineage = old.History.Lineage"
        ),
        new(
            "the copy before an update is made while the old version still runs",
            "pryvd/Core/Operations/Standby/StandbySchedule.cs",
            "status.SpecVersion == assignment.RunVersion",
            "status.SpecVersion == assignment.RunVersion || !assignment.Wanted"
        ),
        new(
            "a rollback does not wait for the data",
            "pryvd/Core/Commands/DataRollbackTransactions.cs",
            "ReturnTo = target.Version",
            "ReturnTo = 0"
        ),
        new(
            "no job gives way to a failover",
            "pryvd/Core/Operations/Engine/JobPreemption.cs",
            "isPendingFailover ? null : job",
            "null"
        ),
    ];
}
