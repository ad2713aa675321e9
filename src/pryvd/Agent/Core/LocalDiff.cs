using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>What is to be done next for one instance; at most one thing at a time.</summary>
public enum LocalAction
{
    None,
    MakeFolder,
    MakeVersion,
    Start,
    Stop,
    Verify,

    /// <summary>Lets a run delete the data of people who have left the instance.</summary>
    DeleteFormerUsers,

    /// <summary>Runs the thaw hook on data that may be frozen.</summary>
    Thaw,

    /// <summary>Lets a copy that does not run take its data from its primary.</summary>
    Follow,

    /// <summary>Tells a run that it has another role, or another primary.</summary>
    ChangeRole,
    CleanUp,
}

/// <param name="Run">For <see cref="LocalAction.Stop"/>.</param>
/// <param name="State">Null where what was said last still holds.</param>
/// <param name="WakeAtMs">When to look again though nothing happened; on CLOCK_BOOTTIME.</param>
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
/// Order against what really runs, for one instance. Nothing here takes time or has effects; the same
/// facts give the same step.
/// </summary>
public static class LocalDiff
{
    public const string FormerEnds = "the former run is ending first";

    /// <summary>An instance whose checks are all about the process is well when it has lasted for so long.</summary>
    private const int SettleMs = 500;

    /// <param name="facts">Of the instance.</param>
    /// <param name="version">Of the version that the order asks for.</param>
    /// <param name="mark">How old the order is.</param>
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

    /// <summary>It is not ours any more: it ends, and what it leaves is seen to.</summary>
    private static LocalStep Leave(InstanceFacts facts) => facts.IsIdle
        ? LocalStep.Wait.With(LocalAction.CleanUp)
        : facts.Starting is null ? StopOldest(facts) : LocalStep.Wait;

    /// <summary>Data that a job has brought for it becomes the home at once. If the instance is removed before it ever starts here, it is looked for where its home is.</summary>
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
            return run.Trouble.Length > 0 ? LocalStep.Say(InstanceState.Failed, run.Trouble)
                : facts.Unwell?.Run == run.Run ? LocalStep.Say(InstanceState.Unhealthy, facts.Unwell.Detail)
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
            // It is to be restarted, and would not come back.
            return missing.State is null ? missing : CannotRestart(Running(facts, run, nowMs), facts.Configuration!);
        }

        return !facts.IsOfOrder(run) || run.SpecVersion == facts.Order!.RunVersion || (Configuration(facts) is null && version.Stage == VersionStage.Ready)
            ? LocalStep.Say(InstanceState.Starting, FormerEnds) with { Action = LocalAction.Stop, Run = run.Run }
            : Update(facts, run, version, nowMs);
    }

    /// <summary>What is wrong with the configuration of a run that is well.</summary>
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

    /// <summary>The new version is made ready while the old one goes on.</summary>
    private static LocalStep Update(InstanceFacts facts, DriverInstance run, VersionFacts version, long nowMs)
    {
        var asked = facts.Order!.RunVersion;
        var making = Configuration(facts) ?? Make(version, nowMs);
        var running = Running(facts, run, nowMs);
        var hasFailedForGood = making.State == InstanceState.Failed && version is { Stage: VersionStage.Failed, RetryAtMs: null };
        var note = hasFailedForGood && making.Note == StatusNote.None ? StatusNote.GivenUp : making.Note;
        var detail = making.State == InstanceState.Failed
            ? $"version {asked} {(hasFailedForGood ? StatusNotes.GivenUp : "cannot be made ready")}, version {run.SpecVersion} goes on: {making.Detail}"
            : $"version {asked} is being made ready{(making.Detail.Length > 0 ? $": {making.Detail}" : "")}";
        return running with { Action = running.Action == LocalAction.Stop ? LocalAction.Stop : making.Action, Detail = detail, Note = note, WakeAtMs = Earlier(running.WakeAtMs, making.WakeAtMs) };
    }

    /// <summary>A run that is well, but has data of people who have left, does not serve yet.</summary>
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

        var settledAt = run.StartedBootMs + SettleMs;
        return facts.Order.Spec.IsProbed
            ? LocalStep.Say(InstanceState.Starting, ChecksAwaited(facts))
            : nowMs >= settledAt ? LocalStep.Say(InstanceState.Healthy, "") : LocalStep.Say(InstanceState.Starting, LastFailure(facts), settledAt);
    }

    /// <summary>A version that did not pass is called unhealthy, so that nothing is routed to it, but is not restarted: it would be the same again.</summary>
    private static LocalStep Verified(InstanceFacts facts, DriverInstance run) => facts switch
    {
        { Verified: { } result } when result.Run == run.Run => result.Healthy
            ? LocalStep.Say(InstanceState.Healthy, StatusNote.Verified)
            : LocalStep.Say(InstanceState.Unhealthy, $"its version was not verified: {result.Detail}"),
        { Recorded: { Note: StatusNote.Verified } recorded } when recorded.SpecVersion == run.SpecVersion => LocalStep.Say(InstanceState.Healthy, StatusNote.Verified),
        _ => LocalStep.Say(InstanceState.Healthy, "its version is being verified").With(facts.Verifying == run.Run || facts.Configuration is null ? LocalAction.None : LocalAction.Verify),
    };

    /// <summary>So many failures in a row as its checks allow are as good as a crash.</summary>
    private static LocalStep Checked(RestartPolicy policy, HealthFacts health) => health.Healthy
        ? LocalStep.Say(InstanceState.Healthy, health.Detail) with { Note = health.Note }
        : LocalStep.Say(InstanceState.Unhealthy, health.Detail) with { Action = policy.Unhealthy ? LocalAction.Stop : LocalAction.None, Run = health.Run };

    /// <summary>A run that was found again is as it was, until its checks have spoken.</summary>
    private static bool WasSaid(InstanceFacts facts, DriverInstance run) =>
        facts.Found == run.Run && facts.Order!.Spec.IsProbed && facts.Recorded is { State: InstanceState.Healthy or InstanceState.Unhealthy } recorded
        && recorded.SpecVersion == run.SpecVersion && (recorded.Restart == run.Restart || (recorded.Restart == facts.Order.Restart && facts.Obeys(run)));

    /// <summary>Nothing of it runs: what is missing comes first, then the pauses, then the lease, then another look at the folder, then the start.</summary>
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

    /// <summary>It was to run once, and has. What the driver does not know any more is in the cluster's record.</summary>
    public static bool IsDone(InstanceFacts facts) => facts.Order is { } order && RunOnce.IsOf(order.Spec) && facts is { IsIdle: true, AwaitsBoot: false }
        && (facts.LastEnd is { End.Cause: RunEndCause.Exited } last && facts.Obeys(last) ? last.End!.ExitCode == 0 : RunOnce.IsDone(order, facts.Recorded));

    /// <summary>It was to run once, and has failed as often as it may. What this daemon has not seen is in the cluster's record.</summary>
    private static bool HasGivenUp(InstanceFacts facts, Assignment order) => order.Spec.Restart.Retries is { } retries && RunOnce.IsOf(order.Spec) && facts is { IsIdle: true, AwaitsBoot: false }
        && (facts.Crashes.Failures > retries || RunOnce.HasGivenUp(order, facts.Recorded));

    /// <summary>While a folder waits, for room or for the data that somebody brings there, the version is made ready.</summary>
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

    /// <summary>Another configuration is an event, so there is no time at which to look again.</summary>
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

    /// <summary>What a leased instance waits for before it can start, or become the primary; null for nothing.</summary>
    public static LocalStep? Lease(InstanceFacts facts, Assignment order, OrderMark mark, long nowMs)
    {
        if (order.IsLeased && facts.Former is { } former && nowMs < former.EndBootMs)
        {
            return LocalStep.Say(InstanceState.Pending, "waits until the lease that this node held before it lost its data has ended for certain", former.EndBootMs);
        }

        if (!order.IsLeased || facts.Lease?.IsFreshFor(mark, nowMs) == true)
        {
            return null;
        }

        return facts.LastEnd is { End.Cause: RunEndCause.Fenced } last && facts.IsOfOrder(last)
            ? LocalStep.Say(InstanceState.Fenced, "its lease ended and it was killed; it starts again when the leader grants a new one")
            : LocalStep.Say(InstanceState.Pending, "waits for the leader to grant its lease");
    }

    /// <summary>Why it is started again; empty when it did not fail before. Whoever looks while it starts reads what its last try came to.</summary>
    private static string LastFailure(InstanceFacts facts) => facts switch
    {
        { Trouble: { } trouble } => $"the last start failed: {trouble.Reason}",
        { Crashes.Within: [.., var crashedAt], LastEnd.End.EndedBootMs: var endedAt } when crashedAt == endedAt => $"the last run failed: {EndText(facts)}",
        _ => "",
    };

    /// <summary>Checks that fail for the same reason as in the last run are said once.</summary>
    private static string ChecksAwaited(InstanceFacts facts)
    {
        var (failure, problem) = (LastFailure(facts), facts.CheckProblem);
        return problem.Length > 0 && failure.EndsWith(problem, StringComparison.Ordinal)
            ? failure
            : $"{(failure.Length > 0 ? $"{failure}; " : "")}its checks have not passed yet{(problem.Length > 0 ? $": {problem}" : "")}";
    }

    /// <summary>The same words at each crash of the same kind, so that a loop is said once.</summary>
    public static string EndText(InstanceFacts facts) => facts is { Unwell: { } unwell, LastEnd: { End.Cause: RunEndCause.Stopped } last } && unwell.Run == last.Run
        ? $"its checks failed, so it was stopped: {unwell.Detail}"
        : facts.LastEnd?.End is not { } end
        ? "it crashed again and again before this daemon started"
        : end switch
        {
            { Cause: RunEndCause.OutOfMemory } => "it was killed for want of memory",
            { Cause: RunEndCause.Fenced } => "its lease ended, so it was killed",
            { Cause: RunEndCause.Lost } => "it ended with what ran it; its exit code is not known",
            { Signal: > 0 } => string.Create(CultureInfo.InvariantCulture, $"it was ended by signal {end.Signal}"),
            { ExitCode: { } code } => string.Create(CultureInfo.InvariantCulture, $"it ended by itself with exit code {code}"),
            _ => "it ended by itself; its exit code is not known",
        };

    private static long? Earlier(long? one, long? other) => one is { } a && other is { } b ? Math.Min(a, b) : one ?? other;
}
