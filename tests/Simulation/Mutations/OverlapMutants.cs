namespace Simulation.Mutations;

/// <summary>Bugs with which planned work takes a service down, or spreads a version that is on trial.</summary>
public static class OverlapMutants
{
    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "a failed instance does not hold back the next move",
            "pryvd/Core/Planning/Absence.cs",
            "? Lasting(AbsenceKind.Failed)",
            "? null"
        ),
        new(
            "an instance that is stopped for its update does not count",
            "pryvd/Core/Planning/Absence.cs",
            "if (RunOnce.IsDone(assignment, status) ||",
            "if (!assignment.Wanted || RunOnce.IsDone(assignment, status) ||"
        ),
        new(
            "a replacement gets the newest version",
            "pryvd/Core/Planning/VersionChoice.cs",
            "return hasNewerData ? null : approved;",
            "return hasNewerData ? null : component;"
        ),
    ];
}
