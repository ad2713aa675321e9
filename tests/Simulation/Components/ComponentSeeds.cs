namespace Simulation.Components;

internal static class ComponentSeeds
{
    /// <summary>Returns the number of seeds for a slow simulation: SIM_COMPONENT_SEEDS, or a third of the default in CI.</summary>
    public static ulong Count(ulong byDefault)
    {
        if (ulong.TryParse(Environment.GetEnvironmentVariable("SIM_COMPONENT_SEEDS"), out var count))
        {
            return count;
        }

        return Environment.GetEnvironmentVariable("CI") is null ? byDefault : byDefault / 3;
    }
}
