namespace Pryvd.Model.Components;

/// <summary>
/// Machine-readable reason codes in an instance's status. Code acts only on these codes; the status text is for operators.
/// </summary>
public enum StatusReason
{
    None,

    /// <summary>A run-once instance has exited with code 0. Its state is <see cref="InstanceState.Stopped"/>.</summary>
    Done,

    /// <summary>
    /// The health checks changed while the instance was running. The instance counts as healthy until the new checks return a
    /// result, but an update waits for that result.
    /// </summary>
    ChecksAwaited,

    /// <summary>
    /// The instance needs a restart, because variables or files that it reads only at startup have changed. The leader restarts
    /// such instances one at a time.
    /// </summary>
    RestartAwaited,

    /// <summary>The instance keeps running while the configuration files for its new version are rendered.</summary>
    FilesAwaited,

    /// <summary>
    /// The instance keeps running with the previous content of a file, because the new content could not be rendered.
    /// </summary>
    FormerFile,

    /// <summary>A template used a forbidden operation. Rendering will keep failing even if variables change.</summary>
    TemplateRefused,

    /// <summary>The instance has passed the verification check for its version.</summary>
    Verified,

    /// <summary>The instance keeps running while the <c>release</c> hook of its new version runs.</summary>
    Releasing,

    /// <summary>
    /// The instance keeps running its old version, because the new version is unavailable on its node or its <c>release</c> hook
    /// failed.
    /// </summary>
    GivenUp,

    /// <summary>
    /// Another process on the machine listens on a port that the cluster assigned. The instance will get another port.
    /// </summary>
    PortTaken,

    /// <summary>The instance is healthy, but its configuration is incomplete, so it could not start again after a stop.</summary>
    CannotRestart,

    /// <summary>
    /// The instance was restored from an older copy, and is deleting the data of users who were removed since. It does not serve
    /// requests yet.
    /// </summary>
    DeletingRemovedUsers,

    /// <summary>The instance does not serve requests, because it failed to delete the data of removed users.</summary>
    RemovedUsersRemain,

    /// <summary>The instance keeps its previous configuration, because the reload after a change of its files failed.</summary>
    ReloadFailed,

    /// <summary>The instance cannot start until its data has been copied from the compose project that it replaces.</summary>
    AwaitingTakeOver,

    /// <summary>A new version has not been healthy yet, and still computes or writes. It may be converting its data.</summary>
    Working,

    /// <summary>The services at risk of a failed update have stopped, and have touched no data.</summary>
    DataUntouched,

    /// <summary>A service at risk of a failed update has touched data, or that cannot be ruled out.</summary>
    DataTouched,

    /// <summary>A failed update has touched data, but the project has stopped without having spoken since its restore point.</summary>
    DataReturnable,

    /// <summary>The process of a new primary may still be the follower that it was.</summary>
    Promoting,

    /// <summary>The machine has restarted without a shutdown, and the standby has writes that this data lacks.</summary>
    HomeCrashed,
}
