using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Everything that the agent knows of one instance. Each change replaces the whole record.</summary>
public sealed record InstanceFacts(InstanceId Instance)
{
    private const int EndsKept = 16;

    /// <summary>Null when the instance is not assigned to this node.</summary>
    public Assignment? Order { get; init; }

    /// <summary>The version that the order needs.</summary>
    public VersionKey? Version { get; init; }

    /// <summary>What was read last, perhaps for a former order; null before.</summary>
    public Configuration? LastConfiguration { get; init; }

    /// <summary>What the present order is configured with; null while that is not known.</summary>
    public Configuration? Configuration => LastConfiguration is { } last && (last == Configuration.None || last.IsFor(Order!)) ? last : null;

    /// <summary>The <see cref="Core.Configuration.Marks"/> of which the last run has heard.</summary>
    public ImmutableSortedDictionary<string, string> Known { get; init; } = Core.Configuration.NoMarks;

    /// <summary>The run that is being told of changed files.</summary>
    public long? Telling { get; init; }

    /// <summary>Why the present run could not be told.</summary>
    public string TellProblem { get; init; } = "";

    /// <summary>The status that the cluster has recorded under this order.</summary>
    public InstanceStatus? Recorded { get; init; }

    /// <summary>Live runs, the oldest first. More than one is an error, which the next steps correct.</summary>
    public ImmutableList<DriverInstance> Alive { get; init; } = [];

    /// <summary>The run that an earlier daemon had started.</summary>
    public long? Found { get; init; }

    /// <summary>The run that is about to be told to stop, and since when; on CLOCK_BOOTTIME.</summary>
    public (long Run, long SinceMs)? Leaving { get; init; }

    /// <summary>Runs that were told to stop.</summary>
    public ImmutableSortedSet<long> Asked { get; init; } = [];

    /// <summary>The newest runs whose end was seen. An older listing must not bring them back.</summary>
    public ImmutableList<long> Ended { get; init; } = [];

    /// <summary>Ends that the driver still keeps. They are forgotten with the next start, so that a restarted daemon still finds the last one.</summary>
    public ImmutableList<long> Kept { get; init; } = [];

    public DriverInstance? LastEnd { get; init; }

    /// <summary>The last run whose end was counted, or needed not to be.</summary>
    public long? Counted { get; init; }

    /// <summary>The run number of a start that is under way.</summary>
    public long? Starting { get; init; }

    public FolderFacts Folder { get; init; } = FolderFacts.Unknown;

    public CrashBook Crashes { get; init; } = CrashBook.Empty;

    public StartTrouble? Trouble { get; init; }

    public LeaseFacts? Lease { get; init; }

    /// <summary>A lease of an earlier life of this node, under which the instance may still run unseen.</summary>
    public FormerLease? Former { get; init; }

    /// <summary>The latest end of a lease that this daemon asked the driver to set. The call may still be under way.</summary>
    public long LeaseAskedMs { get; init; }

    /// <summary>When the driver was last asked to shorten a lease.</summary>
    public long? ShortenedAtMs { get; init; }

    public HealthFacts? Health { get; init; }

    /// <summary>Why the checks of a run that starts have not passed yet.</summary>
    public string CheckProblem { get; init; } = "";

    /// <summary>The run that was told to stop because its checks failed, and their result. Its end counts as a crash.</summary>
    public HealthFacts? Unwell { get; init; }

    /// <summary>The role that a run is being told, or for which data is being taken from the primary.</summary>
    public string? Taking { get; init; }

    /// <summary>The <see cref="RoleFacts.Mark"/> for which the next start has its data.</summary>
    public string? Followed { get; init; }

    /// <summary>The run that somebody wants to start again.</summary>
    public long? Again { get; init; }

    /// <summary>The run that could not take its new role, and is started anew with it.</summary>
    public long? Unfit { get; init; }

    public Position? Position { get; init; }

    /// <summary>The run whose checks are running.</summary>
    public long? Watched { get; init; }

    /// <summary>The run whose version is being verified.</summary>
    public long? Verifying { get; init; }

    /// <summary>The run whose version was verified, and the result.</summary>
    public HealthFacts? Verified { get; init; }

    /// <summary>Whether its home may have data of people who have left the instance.</summary>
    public bool HasFormerUsers { get; init; }

    /// <summary>The run that deletes that data.</summary>
    public long? Deleting { get; init; }

    /// <summary>Why it could not; null while nothing went wrong.</summary>
    public StartTrouble? DeleteTrouble { get; init; }

    /// <summary>Whether its data may be frozen, so that the thaw hook must run before it serves.</summary>
    public bool NeedsThaw { get; init; }

    /// <summary>The run for which the thaw hook is running.</summary>
    public long? Thawing { get; init; }

    public StartTrouble? ThawFailure { get; init; }

    /// <summary>The last status that the agent gave.</summary>
    public LocalStatus? Status { get; init; }

    public DriverInstance? Current => Alive.Count == 0 ? null : Alive[^1];

    public bool IsIdle => Alive.Count == 0 && Starting is null;

    /// <summary>Whether it has not run since the machine started, and has to each time. The driver knows the last run, and when that ended unless it was before.</summary>
    public bool AwaitsBoot => Order is { Spec.EachBoot: true } && LastEnd is not { End: { EndedBootMs: > 0, Cause: not RunEndCause.NotStarted } };

    /// <summary>Until when a run may go on, by the driver's last listing, by requests since then, and by earlier grants; on CLOCK_BOOTTIME.</summary>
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

    /// <summary>Whether a run belongs to the present order, in any version.</summary>
    public bool IsOfOrder(DriverInstance run) => Order is { } order && order.Covers(run.Generation);

    /// <summary>Whether a run is exactly what the order asks for.</summary>
    public bool Obeys(DriverInstance run) => Order is { } order && IsOfOrder(run) && run.SpecVersion == order.RunVersion && (run.Restart >= order.Restart || IsLeftAlone(order));

    /// <summary>Whether something has changed that only a start reads. What was started before that was remembered counts as up to date.</summary>
    public bool IsOutdated =>
        Configuration is { } configuration && Known.TryGetValue(Core.Configuration.Start, out var known) && configuration.Marks.GetValueOrDefault(Core.Configuration.Start) is { } mark && mark != known;

    /// <summary>Whether the last restart was not meant for the present run. A later change of what it reads waits for another one.</summary>
    private bool IsLeftAlone(Assignment order) => order.RestartsChanged && Known.GetValueOrDefault(Core.Configuration.OfRestart) == RestartMark(order);

    public static string RestartMark(Assignment order) => order.Restart.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Home or scratch folder of an instance.</summary>
/// <param name="LookAtMs">When to look at it again: a ready one before the next start after this, any other by itself.</param>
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

/// <summary>The driver could not start it.</summary>
public sealed record StartTrouble(string Reason, int Failures, long RetryAtMs)
{
    public StatusNote Note { get; init; }
}

/// <summary>A lease that the leader granted to this node.</summary>
public sealed record LeaseFacts(OrderMark Mark, long EndBootMs, long TtlMs)
{
    /// <summary>Whether enough of the lease is left to start: the next report must be able to renew it.</summary>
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

    /// <summary>Whether the cluster should hear of it at once. A changed detail of the same state can wait.</summary>
    public bool IsTurnFrom(LocalStatus? former) => former is null || this with { Detail = former.Detail, Note = former.Note } != former;
}
