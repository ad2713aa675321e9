namespace Pryvd.Agent.Core;

/// <summary>The progress of a hook that must succeed before an instance serves requests. A failed hook is retried.</summary>
internal sealed record HookState(bool IsNeeded, long? Run, FailedAttempt? Failure)
{
    public static readonly HookState None = new(false, null, null);

    public bool IsNeeded { get; } = IsNeeded;

    /// <summary>The process for which the hook is running.</summary>
    public long? Run { get; } = Run;

    public FailedAttempt? Failure { get; } = Failure;

    /// <summary>Starts over, because the data was inspected again. The result of a running hook is still awaited.</summary>
    public HookState Reset(bool isNeeded) => new(isNeeded, Run, null);

    public HookState Started(long run) => new(IsNeeded, run, Failure);

    public HookState Ended(FailedAttempt? failure) => new(IsNeeded, null, failure);

    /// <summary>Returns the failure whose retry is not due yet, or null.</summary>
    public FailedAttempt? FindBackoff(long nowMs) => nowMs < Failure?.RetryAtMs ? Failure : null;
}
