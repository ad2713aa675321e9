using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The next action for one instance. Only one is taken at a time.</summary>
public enum LocalAction
{
    None,
    MakeFolder,
    MakeVersion,
    Start,
    Stop,
    Verify,

    /// <summary>Has a run delete the data of users who were removed from the instance.</summary>
    DeleteFormerUsers,

    /// <summary>Runs the thaw hook on data that may be frozen.</summary>
    Thaw,

    /// <summary>Has a stopped replica copy its data from the primary.</summary>
    Follow,

    /// <summary>Notifies a run of a new role or a new primary.</summary>
    ChangeRole,
    CleanUp,
}

/// <summary>The next action for an instance, and the status to report.</summary>
/// <param name="State">Null to keep the previous status.</param>
/// <param name="WakeAtMs">When to evaluate again even without an event, on CLOCK_BOOTTIME.</param>
/// <param name="Run">The run for <see cref="LocalAction.Stop"/>.</param>
public sealed record LocalStep(LocalAction Action, InstanceState? State, string Detail, long? WakeAtMs = null, long Run = 0)
{
    public static readonly LocalStep Wait = new(LocalAction.None, null, "");

    public static LocalStep Say(InstanceState state, string detail, long? wakeAtMs = null) => new(LocalAction.None, state, detail, wakeAtMs);

    public static LocalStep Say(InstanceState state, StatusNote note) => Say(state, "").With(note);

    /// <summary>The code for <see cref="Detail"/>, where other nodes or the CLI act on it.</summary>
    public StatusNote Note { get; init; }

    public LocalStep With(LocalAction action) => this with { Action = action };

    public LocalStep With(StatusNote note) => this with { Detail = note.Sentence(), Note = note };
}

/// <summary>
/// Compares an instance's assignment with its actual runs and derives the next step. This is a pure function: the same input
/// gives the same step.
/// </summary>
public static class LocalDiff
{
    public const string FormerEnds = "stopping the previous run first";

    /// <summary>An instance that has only process checks is healthy after running for this long.</summary>
    private const int SettleMs = 500;

    /// <summary>Returns the next step for an instance.</summary>
    /// <param name="version">Status of the version that the assignment requires.</param>
    /// <param name="mark">Epoch and generation of the assignment.</param>
    /// <param name="nowMs">CLOCK_BOOTTIME.</param>
    public static LocalStep Of(InstanceFacts facts, VersionFacts version, OrderMark mark, long nowMs) => facts switch
    {
        { Order: null } => Leave(facts),
        { Starting: not null } => LocalStep.Wait,
        { Order: { Wanted: false, Rollback.DataVersion: > 0 }, Alive.Count: 0 } => AwaitCopy(facts, nowMs),
        { Order.Wanted: false } => Halt(facts),
        { Alive.Count: > 1 } => StopOldest(facts with { Alive = facts.Alive.RemoveAt(facts.Alive.Count - 1) }),
        { Current: { } run } => Keep(facts, run, version, mark, nowMs),
        _ => Bring(facts, facts.Order, version, mark, nowMs),
    };

    /// <summary>The instance is no longer assigned to this node: stop its runs, then clean up.</summary>
    private static LocalStep Leave(InstanceFacts facts)
    {
        if (facts.IsIdle)
        {
            return LocalStep.Wait.With(LocalAction.CleanUp);
        }

        return facts.Starting is null ? StopOldest(facts) : LocalStep.Wait;
    }

    /// <summary>
    /// Data that a job delivered becomes the home even though the instance is stopped. If the instance is removed before it ever
    /// starts here, its data is then found at the home's path.
    /// </summary>
    private static LocalStep Halt(InstanceFacts facts) => facts.Alive.Count > 0 ? StopOldest(facts)
        : LocalStep.Say(InstanceState.Stopped, "").With(facts is { Order: { HomeJob: > 0, Spec.KeepsData: true }, Folder.Stage: FolderStage.Unknown } ? LocalAction.MakeFolder : LocalAction.None);

    /// <summary>
    /// The instance is stopped until its data has been copied. That never happens if the data is lost, so the folder is checked
    /// as before a start.
    /// </summary>
    private static LocalStep AwaitCopy(InstanceFacts facts, long nowMs)
    {
        var stopped = LocalStep.Say(InstanceState.Stopped, "");
        var unchanged = facts.Status is { State: InstanceState.DataLost } ? LocalStep.Wait : stopped;
        return facts.Folder switch
        {
            { Stage: FolderStage.Ready, LookAtMs: > 0 } => stopped,
            { Stage: FolderStage.Making } => unchanged,
            { Stage: FolderStage.DataLost } lost when nowMs < lost.LookAtMs => LocalStep.Say(InstanceState.DataLost, lost.Reason, lost.LookAtMs),
            { Stage: FolderStage.Failed } failed when nowMs < failed.LookAtMs => stopped with { WakeAtMs = failed.LookAtMs },
            _ => unchanged.With(LocalAction.MakeFolder),
        };
    }

    private static LocalStep StopOldest(InstanceFacts facts) => facts.Alive.FirstOrDefault(r => !facts.Asked.Contains(r.Run)) is { } run
        ? LocalStep.Wait with { Action = LocalAction.Stop, Run = run.Run }
        : LocalStep.Wait;

    private static LocalStep Keep(InstanceFacts facts, DriverInstance run, VersionFacts version, OrderMark mark, long nowMs)
    {
        if (facts.Asked.Contains(run.Run))
        {
            if (run.Trouble.Length > 0)
            {
                return LocalStep.Say(InstanceState.Failed, run.Trouble);
            }

            return facts.Unwell?.Run == run.Run
                ? LocalStep.Say(InstanceState.Unhealthy, facts.Unwell.Detail)
                : LocalStep.Say(InstanceState.Starting, FormerEnds);
        }

        if (facts.Obeys(run) && RoleDiff.Of(facts, run, mark, nowMs) is { } change)
        {
            return change;
        }

        if (facts.Obeys(run))
        {
            var running = Running(facts, run, nowMs);
            return running.State == InstanceState.Healthy && facts.Order!.Verify == run.SpecVersion ? Verified(facts, run) : Noted(facts, running);
        }

        if (facts.IsOfOrder(run) && run.SpecVersion == facts.Order!.RunVersion && Configuration(facts) is { } missing)
        {
            // A restart is due, but the run is kept because it could not start again.
            return missing.State is null ? missing : CannotRestart(Running(facts, run, nowMs), facts.Configuration!);
        }

        return !facts.IsOfOrder(run) || run.SpecVersion == facts.Order!.RunVersion || (Configuration(facts) is null && version.Stage == VersionStage.Ready)
            ? LocalStep.Say(InstanceState.Starting, FormerEnds) with { Action = LocalAction.Stop, Run = run.Run }
            : Update(facts, run, version, nowMs);
    }

    /// <summary>Adds configuration errors and warnings to the status of a healthy run.</summary>
    private static LocalStep Noted(InstanceFacts facts, LocalStep step) => facts switch
    {
        _ when step is not { State: InstanceState.Healthy, Detail: "" } => step,
        { TellProblem.Length: > 0 } => step with { Detail = facts.TellProblem },
        { Configuration.Problem.Length: > 0 } => CannotRestart(step, facts.Configuration),
        { LastConfiguration.SpecVersion: > 0 and var made, Order: { Spec.Files.Count: > 0 } order } when made != order.SpecVersion => step.With(StatusNote.FilesAwaited),
        { IsOutdated: true } => step.With(StatusNote.RestartAwaited),
        { Configuration: { } configuration } => step with { Detail = configuration.Note, Note = configuration.WarningCode },
        _ => step,
    };

    private static LocalStep CannotRestart(LocalStep step, Configuration configuration) => step with
    {
        Detail = $"{StatusNotes.NotAgain}{configuration.Problem}",
        Note = configuration.ErrorCode == StatusNote.None ? StatusNote.CannotRestart : configuration.ErrorCode,
    };

    /// <summary>Installs the new version while the old one keeps running.</summary>
    private static LocalStep Update(InstanceFacts facts, DriverInstance run, VersionFacts version, long nowMs)
    {
        var asked = facts.Order!.RunVersion;
        var making = Configuration(facts) ?? Make(version, nowMs);
        var running = Running(facts, run, nowMs);
        var hasFailedForGood = making.State == InstanceState.Failed && version is { Stage: VersionStage.Failed, RetryAtMs: null };
        var note = hasFailedForGood && making.Note == StatusNote.None ? StatusNote.GivenUp : making.Note;
        var detail = making.State == InstanceState.Failed
            ? $"version {asked} {(hasFailedForGood ? StatusNotes.GivenUp : "cannot be made ready")}, version {run.SpecVersion} goes on: {making.Detail}"
            : $"version {asked} is being installed{(making.Detail.Length > 0 ? $": {making.Detail}" : "")}";
        return running with { Action = running.Action == LocalAction.Stop ? LocalAction.Stop : making.Action, Detail = detail, Note = note, WakeAtMs = Earlier(running.WakeAtMs, making.WakeAtMs) };
    }

    /// <summary>A healthy run does not serve until the data of removed users is deleted.</summary>
    private static LocalStep Running(InstanceFacts facts, DriverInstance run, long nowMs) => Present(facts, run, nowMs) is var step && (step.State != InstanceState.Healthy || !facts.HasFormerUsers) ? AfterThaw(facts, run, step, nowMs)
        : facts.DeleteTrouble is { } trouble && nowMs < trouble.RetryAtMs ? LocalStep.Say(InstanceState.Unhealthy, $"{StatusNotes.HasFormerUsers}{trouble.Reason}", trouble.RetryAtMs) with { Note = StatusNote.RemovedUsersRemain }
        : LocalStep.Say(InstanceState.Starting, StatusNote.DeletingRemovedUsers).With(facts.Deleting == run.Run ? LocalAction.None : LocalAction.DeleteFormerUsers);

    /// <summary>A run whose checks pass is not reported as healthy while its data may be frozen.</summary>
    private static LocalStep AfterThaw(InstanceFacts facts, DriverInstance run, LocalStep step, long nowMs)
    {
        if (step.State != InstanceState.Healthy || !facts.NeedsThaw)
        {
            return step;
        }

        if (facts.ThawFailure is { } failure && nowMs < failure.RetryAtMs)
        {
            return LocalStep.Say(InstanceState.Unhealthy, $"its data may be frozen: {failure.Reason}", failure.RetryAtMs);
        }

        var action = facts.Thawing == run.Run ? LocalAction.None : LocalAction.Thaw;
        return LocalStep.Say(InstanceState.Starting, "running the thaw hook").With(action);
    }

    private static LocalStep Present(InstanceFacts facts, DriverInstance run, long nowMs)
    {
        if (run.Trouble.Length > 0 || run.IsStarting)
        {
            return run.Trouble.Length > 0 ? LocalStep.Say(InstanceState.Failed, run.Trouble) : LocalStep.Say(InstanceState.Starting, LastFailure(facts));
        }

        var policy = facts.Order!.Spec.Restart;
        var calmAt = run.StartedBootMs + CrashBook.CalmMs(policy);
        var health = facts.Health is { } last && last.Run == run.Run ? last : null;
        if (facts.Crashes.IsLoop && health is not { Healthy: false } && (nowMs < calmAt || (facts.Crashes.NeverWell > 0 && health is null)))
        {
            return LocalStep.Say(InstanceState.CrashLoop, EndText(facts), nowMs < calmAt ? calmAt : null);
        }

        if (health is not null)
        {
            return Checked(policy, health);
        }

        if (WasSaid(facts, run))
        {
            return LocalStep.Say(facts.Recorded!.State, facts.Recorded.Detail) with { Note = facts.Recorded.Note };
        }

        if (facts.Order.Spec.IsProbed)
        {
            return LocalStep.Say(InstanceState.Starting, ChecksAwaited(facts));
        }

        var settledAt = run.StartedBootMs + SettleMs;
        return nowMs >= settledAt ? LocalStep.Say(InstanceState.Healthy, "") : LocalStep.Say(InstanceState.Starting, LastFailure(facts), settledAt);
    }

    /// <summary>
    /// A version that fails verification is reported as unhealthy, so that it gets no traffic. It is not restarted, because the
    /// result would be the same.
    /// </summary>
    private static LocalStep Verified(InstanceFacts facts, DriverInstance run) => facts switch
    {
        { Verified: { } result } when result.Run == run.Run => result.Healthy
            ? LocalStep.Say(InstanceState.Healthy, StatusNote.Verified)
            : LocalStep.Say(InstanceState.Unhealthy, $"its version was not verified: {result.Detail}"),
        { Recorded: { Note: StatusNote.Verified } recorded } when recorded.SpecVersion == run.SpecVersion => LocalStep.Say(InstanceState.Healthy, StatusNote.Verified),
        _ => LocalStep.Say(InstanceState.Healthy, "its version is being verified").With(facts.Verifying == run.Run || facts.Configuration is null ? LocalAction.None : LocalAction.Verify),
    };

    /// <summary>Reaching the failure threshold of the checks is treated like a crash.</summary>
    private static LocalStep Checked(RestartPolicy policy, HealthFacts health) => health.Healthy
        ? LocalStep.Say(InstanceState.Healthy, health.Detail) with { Note = health.Note }
        : LocalStep.Say(InstanceState.Unhealthy, health.Detail) with { Action = policy.Unhealthy ? LocalAction.Stop : LocalAction.None, Run = health.Run };

    /// <summary>An adopted run keeps its recorded status until its checks have a result.</summary>
    private static bool WasSaid(InstanceFacts facts, DriverInstance run) =>
        facts.Found == run.Run && facts.Order!.Spec.IsProbed && facts.Recorded is { State: InstanceState.Healthy or InstanceState.Unhealthy } recorded
        && recorded.SpecVersion == run.SpecVersion && (recorded.Restart == run.Restart || (recorded.Restart == facts.Order.Restart && facts.Obeys(run)));

    /// <summary>
    /// Nothing is running. Waits in this order: missing prerequisites, backoff, lease, a new check of the folder. Then starts the
    /// instance.
    /// </summary>
    private static LocalStep Bring(InstanceFacts facts, Assignment order, VersionFacts version, OrderMark mark, long nowMs)
    {
        if (IsDone(facts))
        {
            return LocalStep.Say(InstanceState.Stopped, StatusNote.Done);
        }

        if (HasGivenUp(facts, order))
        {
            return LocalStep.Say(InstanceState.GaveUp, facts.Crashes.Failures > 0 ? EndText(facts) : facts.Recorded!.Detail);
        }

        var step = Ahead(facts, version, nowMs)
            ?? Folder(facts.Folder, nowMs)
            ?? Configuration(facts)
            ?? Version(version, nowMs)
            ?? Pause(facts, nowMs)
            ?? Lease(facts, order, mark, nowMs)
            ?? RoleDiff.BeforeStart(facts)
            ?? (nowMs >= facts.Folder.LookAtMs ? LocalStep.Wait.With(LocalAction.MakeFolder) : null)
            ?? (facts.Crashes.IsLoop ? LocalStep.Say(InstanceState.CrashLoop, EndText(facts)) : LocalStep.Say(InstanceState.Starting, "")).With(LocalAction.Start);
        return step is { State: not null, Detail: "" } ? step with { Detail = LastFailure(facts), Note = facts.Trouble?.Note ?? StatusNote.None } : step;
    }

    /// <summary>
    /// Whether a run-once instance has completed. Falls back to the cluster's record if the driver no longer knows the run.
    /// </summary>
    public static bool IsDone(InstanceFacts facts) => facts.Order is { } order && RunOnce.IsOf(order.Spec) && facts is { IsIdle: true, AwaitsBoot: false }
        && (facts.LastEnd is { End.Cause: RunEndCause.Exited } last && facts.Obeys(last) ? last.End!.ExitCode == 0 : RunOnce.IsDone(order, facts.Recorded));

    /// <summary>
    /// Whether a run-once instance has used up its retries. The cluster's record covers failures that this daemon has not seen.
    /// </summary>
    private static bool HasGivenUp(InstanceFacts facts, Assignment order) => order.Spec.Restart.Retries is { } retries && RunOnce.IsOf(order.Spec) && facts is { IsIdle: true, AwaitsBoot: false }
        && (facts.Crashes.Failures > retries || RunOnce.HasGivenUp(order, facts.Recorded));

    /// <summary>Installs the version while the folder is waiting for free space or for incoming data.</summary>
    private static LocalStep? Ahead(InstanceFacts facts, VersionFacts version, long nowMs) =>
        facts.Folder is { Stage: FolderStage.Failed, LookAtMs: var lookAtMs } && nowMs < lookAtMs && version.Stage is not (VersionStage.Ready or VersionStage.Failed) && Configuration(facts) is null
            && Make(version, nowMs) is var making ? making with { WakeAtMs = Earlier(making.WakeAtMs, lookAtMs) } : null;

    private static LocalStep? Folder(FolderFacts folder, long nowMs) => folder.Stage switch
    {
        FolderStage.Ready => null,
        FolderStage.Making => LocalStep.Wait,
        FolderStage.DataLost when nowMs < folder.LookAtMs => LocalStep.Say(InstanceState.DataLost, folder.Reason, folder.LookAtMs),
        FolderStage.Failed when nowMs < folder.LookAtMs => LocalStep.Say(InstanceState.Failed, folder.Reason, folder.LookAtMs),
        _ => LocalStep.Wait.With(LocalAction.MakeFolder),
    };

    /// <summary>No wake-up time is needed, because a new configuration arrives as an event.</summary>
    private static LocalStep? Configuration(InstanceFacts facts) => facts.Configuration switch
    {
        null => LocalStep.Wait,
        { Problem.Length: > 0 } configuration => LocalStep.Say(InstanceState.Failed, configuration.Problem) with { Note = configuration.ErrorCode },
        _ => null,
    };

    private static LocalStep? Version(VersionFacts version, long nowMs) => version.Stage == VersionStage.Ready ? null : Make(version, nowMs);

    private static LocalStep Make(VersionFacts version, long nowMs) => version.Stage switch
    {
        VersionStage.Making => LocalStep.Wait,
        VersionStage.Fetching => LocalStep.Say(InstanceState.Fetching, ""),
        VersionStage.Preparing => LocalStep.Say(InstanceState.Preparing, ""),
        VersionStage.Releasing => LocalStep.Say(InstanceState.Preparing, StatusNote.Releasing),
        VersionStage.Failed when version.RetryAtMs is not { } retryAt || nowMs < retryAt => LocalStep.Say(InstanceState.Failed, version.Reason, version.RetryAtMs),
        _ => LocalStep.Wait.With(LocalAction.MakeVersion),
    };

    private static LocalStep? Pause(InstanceFacts facts, long nowMs)
    {
        if (nowMs < facts.Crashes.NextAtMs)
        {
            return LocalStep.Say(facts.Crashes.IsLoop ? InstanceState.CrashLoop : InstanceState.Backoff, EndText(facts), facts.Crashes.NextAtMs);
        }

        return facts.Trouble is { } trouble && nowMs < trouble.RetryAtMs ? LocalStep.Say(InstanceState.Failed, trouble.Reason, trouble.RetryAtMs) with { Note = trouble.Note } : null;
    }

    /// <summary>Returns a waiting step if a leased instance cannot start or become the primary yet, and otherwise null.</summary>
    public static LocalStep? Lease(InstanceFacts facts, Assignment order, OrderMark mark, long nowMs)
    {
        if (order.IsLeased && facts.Former is { } former && nowMs < former.EndBootMs)
        {
            return LocalStep.Say(InstanceState.Pending, "waits for the expiry of the lease that this node held before it lost its data", former.EndBootMs);
        }

        if (!order.IsLeased || facts.Lease?.IsFreshFor(mark, nowMs) == true)
        {
            return null;
        }

        return facts.LastEnd is { End.Cause: RunEndCause.Fenced } last && facts.IsOfOrder(last)
            ? LocalStep.Say(InstanceState.Fenced, "its lease expired and it was killed; it starts again when the leader grants a new one")
            : LocalStep.Say(InstanceState.Pending, "waits for the leader to grant its lease");
    }

    /// <summary>
    /// Describes the previous failure, so that the status of a restarting instance shows why it restarts. Empty if there was
    /// none.
    /// </summary>
    private static string LastFailure(InstanceFacts facts) => facts switch
    {
        { Trouble: { } trouble } => $"the last start failed: {trouble.Reason}",
        { Crashes.Within: [.., var crashedAt], LastEnd.End.EndedBootMs: var endedAt } when crashedAt == endedAt => $"the last run failed: {EndText(facts)}",
        _ => "",
    };

    /// <summary>The check error is not repeated if the last run failed with the same error.</summary>
    private static string ChecksAwaited(InstanceFacts facts)
    {
        var (failure, problem) = (LastFailure(facts), facts.CheckProblem);
        return problem.Length > 0 && failure.EndsWith(problem, StringComparison.Ordinal)
            ? failure
            : $"{(failure.Length > 0 ? $"{failure}; " : "")}its checks have not passed yet{(problem.Length > 0 ? $": {problem}" : "")}";
    }

    /// <summary>Describes how the last run exited. The text is the same for each crash of the same kind, so that a crash loop is reported once.</summary>
    public static string EndText(InstanceFacts facts)
    {
        if (facts is { Unwell: { } unwell, LastEnd: { End.Cause: RunEndCause.Stopped } last } && unwell.Run == last.Run)
        {
            return $"its checks failed, so it was stopped: {unwell.Detail}";
        }

        if (facts.LastEnd?.End is not { } end)
        {
            return "it crashed repeatedly before this daemon started";
        }

        return end switch
        {
            { Cause: RunEndCause.OutOfMemory } => "it ran out of memory and was killed",
            { Cause: RunEndCause.Fenced } => "its lease expired, so it was killed",
            { Cause: RunEndCause.Lost } => "it exited together with its supervisor; its exit code is unknown",
            { Signal: > 0 } => string.Create(CultureInfo.InvariantCulture, $"it was killed by signal {end.Signal}"),
            { ExitCode: { } code } => string.Create(CultureInfo.InvariantCulture, $"it exited with code {code}"),
            _ => "it exited; its exit code is unknown",
        };
    }

    private static long? Earlier(long? one, long? other) => one is { } a && other is { } b ? Math.Min(a, b) : one ?? other;
}
