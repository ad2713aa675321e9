namespace Simulation.Mutations;

/// <summary>Bugs in the rule by which guards extend leases (invariant 7).</summary>
public static class PromiseMutants
{
    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "a lease counts as expired although guards may extend it",
            "pryvd/Core/Planning/PlanInput.cs",
            "Running.PromiseGroups.ContainsKey(assignment.Node) && !hasStopped",
            "Running.PromiseGroups.Count < 0 && !hasStopped"
        ),
        new(
            "the leader does not wait until the last promises have expired",
            "pryvd/Core/Health/PromiseIssuer.cs",
            "Math.Max(_withdrawnMs, promisedMs)",
            "Math.Min(_withdrawnMs, promisedMs)"
        ),
        new("one promise extends a lease", "pryvd/Core/Health/PromiseCollector.cs", ".Skip(_list.Needed - 1)", ""),
    ];
}
