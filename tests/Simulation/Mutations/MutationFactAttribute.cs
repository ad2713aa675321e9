using System.Globalization;

namespace Simulation.Mutations;

/// <summary>
/// Marks a test that builds the product, which is skipped by default. SIM_MUTATIONS=1 runs all bugs; SIM_MUTATIONS=2/3 runs the
/// second of three shards.
/// </summary>
public sealed class MutationFactAttribute : FactAttribute
{
    private static readonly int[] _asked = [.. (Environment.GetEnvironmentVariable("SIM_MUTATIONS") ?? "").Split('/', StringSplitOptions.RemoveEmptyEntries).Select(number => int.Parse(number, CultureInfo.InvariantCulture))];

    public MutationFactAttribute() => Skip = _asked.Length > 0 ? null : "it builds a copy of the sources for each planted bug: set SIM_MUTATIONS=1";

    /// <summary>Returns the mutants that SIM_MUTATIONS selects.</summary>
    public static IEnumerable<Mutant> Of(IReadOnlyList<Mutant> all) => _asked is [var part, var parts] ? all.Where((_, number) => number % parts == part % parts) : all;
}
