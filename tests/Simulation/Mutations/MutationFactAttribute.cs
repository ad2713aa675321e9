using System.Globalization;

namespace Simulation.Mutations;

/// <summary>
/// Marks a test that builds the product, which runs only with SIM_MUTATIONS=1. SIM_MUTANT=N limits each test to its Nth bug.
/// </summary>
public sealed class MutationFactAttribute : FactAttribute
{
    public MutationFactAttribute()
    {
        if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable("SIM_MUTATIONS")))
        {
            Skip = "it builds a copy of the sources for each planted bug: set SIM_MUTATIONS=1";
        }
    }

    /// <summary>Returns the mutants that SIM_MUTANT selects. The number wraps around, so that a seed can be used.</summary>
    public static IEnumerable<Mutant> Selected(IReadOnlyList<Mutant> all) =>
        int.TryParse(Environment.GetEnvironmentVariable("SIM_MUTANT"), CultureInfo.InvariantCulture, out var number)
            ? [all[number % all.Count]]
            : all;
}
