namespace Simulation.Mutations;

/// <summary>One bug for each of the data rules 1 to 6, in that order.</summary>
public static class DataMutants
{
    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "an instance starts from an old disk",
            "pryvd/Model/Copies/CopyPolicy.Lineage.cs",
            "generation >= order.HomeFrom",
            "true"
        ),
        new(
            "decommission does not warn about the last standby",
            "pryvd/Model/Copies/CopyPolicy.LastCopies.cs",
            "IsHomeUnavailable(state, held) && !hasOtherStandby",
            "false"
        ),
        new(
            "a failover takes a standby from before a restore",
            "pryvd/Model/Copies/CopyPolicy.Lineage.cs",
            "copy.Lineage != held.History.Lineage",
            "copy.Lineage < 0"
        ),
        new(
            "the copy before an update is made while the old version still runs",
            "pryvd/Operations/Standby/StandbySchedule.cs",
            "status.SpecVersion == assignment.RunVersion",
            "status.SpecVersion == assignment.RunVersion || !assignment.Wanted"
        ),
        new(
            "a rollback does not wait for the data",
            "pryvd/Commands/DataRollbackDrafts.cs",
            "ReturnTo = target.Version",
            "ReturnTo = 0"
        ),
        new(
            "no job gives way to a failover",
            "pryvd/Operations/Engine/JobPreemption.cs",
            "isPendingFailover ? null : job",
            "null"
        ),
    ];
}
