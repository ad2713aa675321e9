namespace Pryvd.Peers;

/// <summary>
/// How long to wait for the reply to a forwarded call. It is checked periodically, so that a fast call needs no timer of its own.
/// </summary>
/// <param name="LeaderChanged">Completes when another node leads. A frozen or partitioned leader never replies, so the call then
/// waits only for <see cref="Grace"/>, in case the reply is in transit.</param>
/// <param name="Until">The deadline, in terms of <see cref="Environment.TickCount64"/>.</param>
/// <param name="Cancel">Cancelled when the caller stops waiting.</param>
public readonly record struct CallDeadline(Task LeaderChanged, long Until, CancellationToken Cancel)
{
    public static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(300);

    public static CallDeadline For(TimeSpan timeout, Task leaderChanged, CancellationToken cancel) =>
        new(leaderChanged, Environment.TickCount64 + (long)Math.Clamp(timeout.TotalMilliseconds, 0, int.MaxValue), cancel);
}
