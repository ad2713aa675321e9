namespace Pryvd.Agent.Core;

/// <summary>The progress of a replica towards its role. A role is named by its <see cref="Model.Components.RoleInfo.Fingerprint"/>.</summary>
internal sealed record RoleState(string? Pending, string? Synced, long? FailedRun)
{
    public static readonly RoleState None = new(null, null, null);

    /// <summary>The role for which the running process is being notified, or the data is being copied from the primary.</summary>
    public string? Pending { get; private init; } = Pending;

    /// <summary>The role for which the data was copied from the primary. The next start uses up that copy.</summary>
    public string? Synced { get; private init; } = Synced;

    /// <summary>The process that failed to change its role, and must be restarted in the new one.</summary>
    public long? FailedRun { get; private init; } = FailedRun;

    public RoleState ChangeStarted(string role) => this with { Pending = role };

    /// <summary>A later change may have started meanwhile, and stays pending.</summary>
    public RoleState ChangeEnded(string role) => Pending == role ? this with { Pending = null } : this;

    public RoleState ChangeFailed(long run) => this with { FailedRun = run };

    public RoleState DataCopied(string role) => this with { Synced = role };

    public RoleState RunStarted() => this with { Synced = null };
}
