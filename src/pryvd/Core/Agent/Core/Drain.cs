using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The progress of a process that is taken out of service before it stops. Times are on CLOCK_BOOTTIME.</summary>
public sealed record Drain(long Run, long SinceMs)
{
    /// <summary>The log index from which the cluster state sends no new requests to the process, once it is known.</summary>
    public LogIndex? UnroutedIndex { get; init; }

    /// <summary>When all nodes had confirmed <see cref="UnroutedIndex"/>, or when the wait for them timed out.</summary>
    public long? ConfirmedAtMs { get; init; }

    /// <summary>The connections that the process has yet to finish. Null until they have been read.</summary>
    internal ImmutableHashSet<string>? OpenConnections { get; private init; }

    /// <summary>Records the process's connections. Only those count that were open when new requests ceased to arrive.</summary>
    internal Drain WithConnections(IEnumerable<string> connections, int minDurationMs, long nowMs)
    {
        if (nowMs >= SettledAtMs(minDurationMs))
        {
            return this with { OpenConnections = OpenConnections?.Intersect(connections) ?? [.. connections] };
        }

        return this with
        {
            OpenConnections = null,
        };
    }

    /// <summary>Returns the time from which no new requests arrive, or null while a node has not confirmed.</summary>
    public long? SettledAtMs(int minDurationMs) =>
        ConfirmedAtMs is { } confirmedAtMs
            ? Math.Max(SinceMs + minDurationMs, confirmedAtMs + Math.Min(minDurationMs, RouteUpdates.SettleMs))
            : null;
}
