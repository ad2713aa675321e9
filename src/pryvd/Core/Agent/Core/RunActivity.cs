namespace Pryvd.Agent.Core;

/// <summary>What a new version has been doing while it was not healthy yet. Times are on CLOCK_BOOTTIME.</summary>
/// <param name="BusyAtMs">When the process last computed, wrote or had a connection open.</param>
internal sealed record RunActivity(long Run, long MeasuredAtMs, long BusyAtMs)
{
    public const int IntervalMs = 5_000;

    private const int IdleTimeoutMs = 60_000;

    /// <summary>Answering failed checks and retrying a connection take less.</summary>
    private const double BusyCpuShare = 0.1;

    public bool IsMeasuring { get; init; }

    private long CpuMs { get; init; }

    /// <summary>When the process last computed or wrote with access to data, or null.</summary>
    private long? WorkedAtMs { get; init; }

    public bool IsBusy(long nowMs) => nowMs < BusyAtMs + IdleTimeoutMs;

    public bool IsWorking(long nowMs) => nowMs < WorkedAtMs + IdleTimeoutMs;

    public RunActivity With(AgentEvent.ActivityMeasured measured, bool writesData, long nowMs)
    {
        var isActive = measured.HasWritten || measured.CpuMs - CpuMs >= BusyCpuShare * (nowMs - MeasuredAtMs);
        return new RunActivity(Run, nowMs, isActive || measured.IsConnected ? nowMs : BusyAtMs)
        {
            CpuMs = measured.CpuMs,
            WorkedAtMs = measured.HasWritten || (isActive && (writesData || measured.IsConnected)) ? nowMs : WorkedAtMs,
        };
    }
}
