using System.Globalization;

namespace Simulation.Mutations;

/// <summary>
/// Marks a test that builds the product, which is skipped by default. SIM_MUTATIONS=1 runs all bugs; SIM_MUTATIONS=2/3 runs the
/// second of three shards.
/// </summary>
public sealed class MutationFactAttribute : FactAttribute
{
    private static readonly int[] _requested =
    [
        .. (Environment.GetEnvironmentVariable("SIM_MUTATIONS") ?? "")
            .Split('/', StringSplitOptions.RemoveEmptyEntries)
            .Select(number => int.Parse(number, CultureInfo.InvariantCulture)),
    ];

    public MutationFactAttribute() =>
        Skip = _requested.Length > 0 ? null : "it builds a copy of the sources for each planted bug: set SIM_MUTATIONS=1";

    /// <summary>Returns the mutants that SIM_MUTATIONS selects.</summary>
    public static IEnumerable<Mutant> Selected(IReadOnlyList<Mutant> all) =>
        _requested is [var shard, var shards] ? all.Where((_, number) => number % shards == shard % shards) : all;
}
