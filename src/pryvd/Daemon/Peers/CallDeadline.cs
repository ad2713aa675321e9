namespace Pryvd.Peers;

/// <summary>
/// The deadline for the reply to a forwarded call. Deadlines are checked periodically, so calls need no individual timers.
/// </summary>
/// <param name="LeaderChanged">
/// Completes when the leader changes. The call then waits at most <see cref="Grace"/> longer, because a former leader that is
/// frozen or partitioned never replies.
/// </param>
/// <param name="Until">The deadline, in terms of <see cref="Environment.TickCount64"/>.</param>
/// <param name="Cancel">Cancelled when the caller stops waiting.</param>
public readonly record struct CallDeadline(Task LeaderChanged, long Until, CancellationToken Cancel)
{
    public static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(300);

    public static CallDeadline For(TimeSpan timeout, Task leaderChanged, CancellationToken cancel) =>
        new(leaderChanged, Environment.TickCount64 + (long)Math.Clamp(timeout.TotalMilliseconds, 0, int.MaxValue), cancel);
}
