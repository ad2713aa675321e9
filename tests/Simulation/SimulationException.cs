namespace Simulation;

/// <summary>An invariant of the simulation was violated.</summary>
public sealed class SimulationException(string message, Exception? cause = null) : Exception(message, cause)
{
    public static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new SimulationException(message);
        }
    }
}
