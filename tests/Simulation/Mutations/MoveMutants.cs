namespace Simulation.Mutations;

/// <summary>Bugs that lose all or part of an instance's data, or leave it with two homes (invariant 11).</summary>
public static class MoveMutants
{
    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "the last copy is made while the instance still runs",
            "pryvd/Core/Operations/Move/MoveJob.cs",
            "job is { Step: \"switch\", State: JobState.Running }",
            "false"
        ),
        new(
            "nobody knows which copy is the newer one",
            "pryvd/Core/Commands/DecideCommand.Giving.cs",
            "            HomeJob = job,\n",
            ""
        ),
        new(
            "the last copy of a user's data is made while the user writes",
            "pryvd/Core/Operations/Users/UserMoveJob.cs",
            "IsFinalPass: job is { Step: \"switch\", State: JobState.Running }",
            "IsFinalPass: false"
        ),
        new(
            "the source keeps the home that it gave away",
            "pryvd/Core/Model/Copies/CopyPolicy.Retention.cs",
            "node != self && last > homeJob",
            "node != self && last < homeJob"
        ),
        new(
            "an older copy is taken for the home",
            "pryvd/Core/Model/Copies/CopyPolicy.Lineage.cs",
            "job >= assignment.HomeJob",
            "job >= 0"
        ),
    ];
}
