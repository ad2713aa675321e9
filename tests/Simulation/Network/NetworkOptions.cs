using Pryv.Consensus.Core;

namespace Simulation;

/// <summary>The faults of a simulated network.</summary>
/// <param name="Loss">Fraction of messages that never arrive.</param>
/// <param name="Duplication">Fraction of messages that arrive twice.</param>
/// <param name="Straggling">Fraction of messages that take up to <paramref name="StragglerDelay"/>, so that later ones overtake
/// them.</param>
/// <param name="Delay">Maximum delay of a normal message.</param>
public sealed record NetworkOptions(double Loss, double Duplication, double Straggling, long Delay, long StragglerDelay)
{
    /// <summary>
    /// The speed of each connection, or 0 for no limit. With a limit, a connection delivers its messages in order, and each takes
    /// <see cref="Delay"/> after it was transmitted.
    /// </summary>
    public int BytesPerTick { get; init; }

    /// <summary>No messages are lost or very late, but they may still be reordered.</summary>
    public static readonly NetworkOptions Healthy = new(0, 0, 0, SimOptions.Tick / 4, 0);

    public static NetworkOptions Draw(SeededRandom random) =>
        new(
            random.Next(3) == 0 ? 0 : random.NextDouble() * 0.2,
            random.Next(3) == 0 ? 0 : random.NextDouble() * 0.2,
            random.Next(3) == 0 ? 0 : random.NextDouble() * 0.1,
            SimOptions.Tick / 10 * (1 + random.Next(20)),
            SimOptions.Tick * (5 + random.Next(60))
        );
}
