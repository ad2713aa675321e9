namespace Pryvd.Model.Components;

/// <summary>How a new version replaces the previous one.</summary>
/// <param name="Parallel">Maximum number of instances that are updated at the same time.</param>
/// <param name="Canary">Number of instances that are updated first. The others wait until the new version is verified, or
/// promoted by an operator.</param>
/// <param name="HealthyForMs">How long an instance must stay healthy to count as updated.</param>
/// <param name="DeadlineMs">Time within which an updated instance must become healthy, or it counts as failed.</param>
/// <param name="Rollback">Whether a failed update is rolled back automatically.</param>
/// <param name="Verify">The check that verifies the new version on a canary instance, or null.</param>
public sealed record UpdatePolicy(int Parallel, int Canary, int HealthyForMs, int DeadlineMs, bool Rollback, CheckSpec? Verify)
{
    /// <summary>Used when the component file has no update policy.</summary>
    public static readonly UpdatePolicy Default = new(1, 0, 5_000, 300_000, Rollback: true, Verify: null);

    /// <summary>Whether a rollback also restores the pre-update data of instances that had the new version.</summary>
    public bool RollsBackData { get; init; }

    /// <summary>Whether a compose file has said <c>rollback: true</c>, so that its old code may return to any data.</summary>
    public bool AllowsOldCode { get; init; }

    /// <summary>How long a replaced process may finish its open requests. Some requests, such as WebSockets, never end.</summary>
    public int DrainMs { get; init; } = StandIns.MaxFinishMs;

    /// <summary>Whether a higher share of server errors fails an update. Null if the file does not say.</summary>
    public bool? WatchesRequests { get; init; }

    public RollbackScope RollbackScope
    {
        get
        {
            if (RollsBackData)
            {
                return RollbackScope.Data;
            }

            if (!Rollback)
            {
                return RollbackScope.Nothing;
            }

            return AllowsOldCode ? RollbackScope.Version : RollbackScope.Default;
        }
    }

    /// <summary>The effective number of canary instances. It is at least one if the update has a verification check.</summary>
    public int Canaries => Verify is null ? Canary : Math.Max(1, Canary);
}

/// <summary>The scope of the automatic rollback after a new version fails.</summary>
public enum RollbackScope
{
    Nothing,

    /// <summary>The version is rolled back. In a compose project, <see cref="Upgrades"/> may forbid that.</summary>
    Default,
    Version,

    /// <summary>Both the component version and its data are rolled back to their state before the update.</summary>
    Data,
}
