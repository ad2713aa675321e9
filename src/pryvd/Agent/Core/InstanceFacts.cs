using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The agent's runtime state of one instance. Each change replaces the whole record.</summary>
public sealed record InstanceFacts(InstanceId Instance)
{
    private const int EndsKept = 16;

    /// <summary>Null when the instance is not assigned to this node.</summary>
    public Assignment? Order { get; init; }

    /// <summary>The version that the assignment requires.</summary>
    public VersionKey? Version { get; init; }

    /// <summary>The most recently loaded configuration, possibly for a previous assignment. Null until the first load.</summary>
    public Configuration? LastConfiguration { get; init; }

    /// <summary>The configuration of the current assignment, or null while it is not loaded yet.</summary>
    public Configuration? Configuration => LastConfiguration is { } last && (last == Configuration.None || last.IsFor(Order!)) ? last : null;

    /// <summary>The <see cref="Core.Configuration.Marks"/> that the last run has received.</summary>
    public ImmutableSortedDictionary<string, string> Known { get; init; } = Core.Configuration.NoMarks;

    /// <summary>The run that is currently being notified of changed files.</summary>
    public long? Telling { get; init; }

    /// <summary>The reason why the current run could not be notified of changed files.</summary>
    public string TellProblem { get; init; } = "";

    /// <summary>The status that the cluster has recorded under this assignment.</summary>
    public InstanceStatus? Recorded { get; init; }

    /// <summary>Live runs, the oldest first. More than one is an error, which the next steps correct.</summary>
    public ImmutableList<DriverInstance> Alive { get; init; } = [];

    /// <summary>A run that an earlier daemon process started.</summary>
    public long? Found { get; init; }

    /// <summary>The run that is draining before its stop, and since when, on CLOCK_BOOTTIME.</summary>
    public (long Run, long SinceMs)? Leaving { get; init; }

    /// <summary>Runs for which a stop was requested.</summary>
    public ImmutableSortedSet<long> Asked { get; init; } = [];

    /// <summary>The latest runs known to have exited, so that a stale listing cannot mark them as alive again.</summary>
    public ImmutableList<long> Ended { get; init; } = [];

    /// <summary>
    /// Exited runs whose records the driver still keeps. They are released only at the next start, so that a restarted daemon
    /// still finds the last exit.
    /// </summary>
    public ImmutableList<long> Kept { get; init; } = [];

    public DriverInstance? LastEnd { get; init; }

    /// <summary>The last run whose exit was evaluated for the restart counter.</summary>
    public long? Counted { get; init; }

    /// <summary>The run number of a start in progress.</summary>
    public long? Starting { get; init; }

    public FolderFacts Folder { get; init; } = FolderFacts.Unknown;

    public CrashBook Crashes { get; init; } = CrashBook.Empty;

    public StartTrouble? Trouble { get; init; }

    public LeaseFacts? Lease { get; init; }

    /// <summary>
    /// A lease of an earlier incarnation of this node, under which the instance may still be running undetected.
    /// </summary>
    public FormerLease? Former { get; init; }

    /// <summary>The latest lease expiry that this daemon asked the driver to set. The call may still be in flight.</summary>
    public long LeaseAskedMs { get; init; }

    /// <summary>When the driver was last asked to shorten a lease.</summary>
    public long? ShortenedAtMs { get; init; }

    public HealthFacts? Health { get; init; }

    /// <summary>The reason why the checks of a starting run have not passed yet.</summary>
    public string CheckProblem { get; init; } = "";

    /// <summary>The failed check result of a run that was stopped because of it. That run's exit counts as a crash.</summary>
    public HealthFacts? Unwell { get; init; }

    /// <summary>The role that is being applied to a run, or for which data is being copied from the primary.</summary>
    public string? Taking { get; init; }

    /// <summary>The <see cref="RoleFacts.Mark"/> for which data was already copied for the next start.</summary>
    public string? Followed { get; init; }

    /// <summary>The run for which an operator requested a restart.</summary>
    public long? Again { get; init; }

    /// <summary>A run that failed to change its role and is therefore restarted in the new role.</summary>
    public long? Unfit { get; init; }

    public Position? Position { get; init; }

    /// <summary>The run whose checks are running.</summary>
    public long? Watched { get; init; }

    /// <summary>The run whose version is being verified.</summary>
    public long? Verifying { get; init; }

    /// <summary>The run whose version was verified, and the result.</summary>
    public HealthFacts? Verified { get; init; }

    /// <summary>Whether the home may contain data of users who were removed from the instance.</summary>
    public bool HasFormerUsers { get; init; }

    /// <summary>The run that is deleting the data of removed users.</summary>
    public long? Deleting { get; init; }

    /// <summary>The last failure to delete the data of removed users, or null.</summary>
    public StartTrouble? DeleteTrouble { get; init; }

    /// <summary>Whether its data may be frozen, so that the thaw hook must run before it serves.</summary>
    public bool NeedsThaw { get; init; }

    /// <summary>The run for which the thaw hook is running.</summary>
    public long? Thawing { get; init; }

    public StartTrouble? ThawFailure { get; init; }

    /// <summary>The latest status that the agent computed.</summary>
    public LocalStatus? Status { get; init; }

    public DriverInstance? Current => Alive.Count == 0 ? null : Alive[^1];

    public bool IsIdle => Alive.Count == 0 && Starting is null;

    /// <summary>
    /// Whether the instance must run at each boot and has not run since this boot. The driver only has an exit time for runs that
    /// exited during this boot.
    /// </summary>
    public bool AwaitsBoot => Order is { Spec.EachBoot: true } && LastEnd is not { End: { EndedBootMs: > 0, Cause: not RunEndCause.NotStarted } };

    /// <summary>
    /// The latest time until which a run may continue, on CLOCK_BOOTTIME. Covers the driver's last listing, later requests and
    /// earlier grants.
    /// </summary>
    public long HeldUntilMs => Math.Max(Math.Max(LeaseAskedMs, Former?.EndBootMs ?? 0), Alive.Select(r => r.LeaseEndBootMs ?? 0).DefaultIfEmpty(0).Max());

    public bool HasEnded(long run) => Ended.Contains(run);

    public InstanceFacts WithAlive(DriverInstance run) => HasEnded(run.Run)
        ? this
        : this with { Alive = [.. Alive.RemoveAll(r => r.Run == run.Run).Append(run).OrderBy(r => r.Run)] };

    public InstanceFacts WithEnd(DriverInstance run) => this with
    {
        Alive = Alive.RemoveAll(r => r.Run == run.Run),
        Asked = Asked.Remove(run.Run),
        Ended = [.. Ended.Append(run.Run).TakeLast(EndsKept)],
        Kept = [.. Kept.Append(run.Run).Distinct()],
        LastEnd = LastEnd is { } last && last.Run > run.Run ? last : run,
    };

    /// <summary>Whether a run belongs to the current assignment, in any version.</summary>
    public bool IsOfOrder(DriverInstance run) => Order is { } order && order.Covers(run.Generation);

    /// <summary>Whether a run exactly matches the assignment.</summary>
    public bool Obeys(DriverInstance run) => Order is { } order && IsOfOrder(run) && run.SpecVersion == order.RunVersion && (run.Restart >= order.Restart || IsLeftAlone(order));

    /// <summary>
    /// Whether configuration that is read only at start has changed. A run without a recorded hash counts as up to date.
    /// </summary>
    public bool IsOutdated =>
        Configuration is { } configuration && Known.TryGetValue(Core.Configuration.Start, out var known) && configuration.Marks.GetValueOrDefault(Core.Configuration.Start) is { } mark && mark != known;

    /// <summary>
    /// Whether the last restart skipped the current run. A later change of the run's inputs waits for the next restart.
    /// </summary>
    private bool IsLeftAlone(Assignment order) => order.RestartsChanged && Known.GetValueOrDefault(Core.Configuration.OfRestart) == RestartMark(order);

    public static string RestartMark(Assignment order) => order.Restart.ToString(CultureInfo.InvariantCulture);
}

/// <summary>The status of an instance's home or scratch folder.</summary>
/// <param name="LookAtMs">When to check the folder again. A ready folder is checked only before the next start after this
/// time.</param>
public sealed record FolderFacts(FolderStage Stage, string Reason, int Failures, long LookAtMs)
{
    public static readonly FolderFacts Unknown = new(FolderStage.Unknown, "", 0, 0);
}

public enum FolderStage
{
    Unknown,
    Making,
    Ready,
    Failed,
    DataLost,
}

/// <summary>A failed attempt, such as a start, and when to retry it.</summary>
public sealed record StartTrouble(string Reason, int Failures, long RetryAtMs)
{
    public StatusNote Note { get; init; }
}

/// <summary>A lease that the leader granted to this node.</summary>
public sealed record LeaseFacts(OrderMark Mark, long EndBootMs, long TtlMs)
{
    /// <summary>Whether enough of the lease remains for a start: the next report must be able to renew it.</summary>
    public bool IsFreshFor(OrderMark mark, long nowBootMs) => Mark == mark && EndBootMs - nowBootMs >= Math.Max(1, TtlMs / 3);
}

/// <summary>The last result of a run's checks.</summary>
public sealed record HealthFacts(long Run, bool Healthy, string Detail)
{
    /// <summary>Whether the run was healthy at any time.</summary>
    public bool WasHealthy { get; init; } = Healthy;

    public StatusNote Note { get; init; }
}

/// <summary>The agent's status of an instance.</summary>
public sealed record LocalStatus(long Generation, long SpecVersion, long Restart, InstanceState State, string Detail, bool HomeMade)
{
    public const int MaxDetail = 500;

    public StatusNote Note { get; init; }

    /// <summary>Whether the change must be reported immediately. A change of the detail alone can wait.</summary>
    public bool IsTurnFrom(LocalStatus? former) => former is null || this with { Detail = former.Detail, Note = former.Note } != former;
}
