namespace Pryvd.Agent.Core;

/// <summary>
/// The progress of a stand-in, the second process of an update. It is proven, and may receive requests, once it has been healthy
/// and listening for long enough without interruption.
/// </summary>
internal sealed record StandInState((long Run, long SinceMs)? HealthySince, long? ProvenRun, FailedAttempt? Failure)
{
    public static readonly StandInState None = new(null, null, null);

    public (long Run, long SinceMs)? HealthySince { get; private init; } = HealthySince;

    public long? ProvenRun { get; private init; } = ProvenRun;

    /// <summary>A stand-in that has failed is not started again until its assignment or its variables change.</summary>
    public FailedAttempt? Failure { get; private init; } = Failure;

    public StandInState Healthy(long run, long nowMs, long requiredMs)
    {
        var sinceMs = HealthySince is { } since && since.Run == run ? since.SinceMs : nowMs;
        return this with { HealthySince = (run, sinceMs), ProvenRun = nowMs >= sinceMs + requiredMs ? run : ProvenRun };
    }

    public StandInState NotHealthy() => this with { HealthySince = null };

    /// <summary>A process that already received requests when the daemon started needs no further proof.</summary>
    public StandInState Adopted(long run) => this with { ProvenRun = run };

    public StandInState Failed(FailedAttempt failure) => this with { Failure = failure };

    public StandInState Retry() => this with { Failure = null };
}
