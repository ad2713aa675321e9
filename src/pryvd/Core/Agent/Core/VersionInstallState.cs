using Pryvd.Model;

namespace Pryvd.Agent.Core;

/// <summary>The installation progress of a version on this node.</summary>
public enum VersionStage
{
    /// <summary>The version has not been examined since the daemon started.</summary>
    Unknown,

    /// <summary>The local files are being checked. Existing files are not fetched again.</summary>
    Checking,
    Fetching,
    Preparing,

    /// <summary>The version is installed, and its <c>release</c> hook is running.</summary>
    Releasing,

    /// <summary>
    /// The version is installed, but is still waiting for its release steps (such as migrations) or for the temporary processes
    /// that serve requests during the update.
    /// </summary>
    Overlapping,
    Ready,
    Failed,
}

/// <summary>The installation state of a version, including when to retry after a failure.</summary>
/// <param name="Failures">Number of consecutive failures.</param>
/// <param name="RetryAtMs">
/// When to retry the installation, on CLOCK_BOOTTIME. Null if only a new assignment triggers a retry.
/// </param>
public sealed record VersionInstallState(VersionStage Stage, string Reason, int Failures, long? RetryAtMs)
{
    public static readonly VersionInstallState Unknown = new(VersionStage.Unknown, "", 0, null);

    private const int FirstDelayMs = 1_000;
    private const int LastDelayMs = 60_000;

    /// <summary>
    /// Maximum number of attempts for a component's setup commands, which have side effects. Downloads are retried forever with
    /// backoff, because their failures are usually temporary.
    /// </summary>
    private const int MaxPrepareFailures = 5;

    /// <summary>How many of the <see cref="Failures"/> were in a prepare step.</summary>
    public int PrepareFailures { get; init; }

    /// <summary>Whether the version's image declares a volume for data.</summary>
    public bool HasVolumes { get; init; }

    /// <summary>
    /// Whether a restart must wait for this installation even if the version has not changed. The current process keeps running
    /// in the meantime.
    /// </summary>
    public bool DelaysRestart { get; init; }

    public bool IsInProgress => Stage is VersionStage.Checking or VersionStage.Fetching or VersionStage.Preparing;

    public VersionInstallState Started() => this with { Stage = VersionStage.Checking };

    public VersionInstallState Failed(string reason, bool isPermanent, long nowMs)
    {
        var failures = Failures + 1;
        var prepareFailures = PrepareFailures + (Stage == VersionStage.Preparing ? 1 : 0);
        var isAbandoned = prepareFailures >= MaxPrepareFailures;
        return new VersionInstallState(
            VersionStage.Failed,
            isAbandoned
                ? $"{reason} The preparation failed {MaxPrepareFailures} times and will not be retried automatically. "
                    + "Apply a corrected file, or restart the project."
                : reason,
            failures,
            isPermanent || isAbandoned ? null : nowMs + Backoff.Delay(failures, FirstDelayMs, LastDelayMs)
        )
        {
            PrepareFailures = prepareFailures,
        };
    }
}
