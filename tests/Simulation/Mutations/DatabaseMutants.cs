namespace Simulation.Mutations;

/// <summary>Bugs that promote a follower without all acknowledged commits, each planted in the real planner.</summary>
public static class DatabaseMutants
{
    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "the follower that is furthest behind is chosen",
            "pryvd/Core/Planning/Succession.cs",
            ".OrderByDescending(item => PositionOf(input, item)).ThenBy",
            ".OrderBy(item => PositionOf(input, item)).ThenBy"
        ),
        new(
            "all replicas count as equally far",
            "pryvd/Core/Planning/PlanInput.cs",
            "? reported : null;",
            "? reported with { Value = reported.Value * 0 } : null;"
        ),
    ];
}
