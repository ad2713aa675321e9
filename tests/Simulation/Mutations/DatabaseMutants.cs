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
            "followers are compared by positions from before they lost their primary",
            "pryvd/Core/Planning/PlanInput.cs",
            "View.Find(copy.Node)?.Positions.GetValueOrDefault",
            "View.Find(copy.Node)?.OldPositions?.GetValueOrDefault"
        ),
    ];
}
