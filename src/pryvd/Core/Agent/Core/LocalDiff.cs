using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The next action for one instance. Only one action is executed at a time.</summary>
public enum LocalAction
{
    None,
    CreateFolder,
    InstallVersion,
    Start,
    Stop,
    Verify,

    /// <summary>Tells the instance to delete the data of removed users.</summary>
    DeleteRemovedUsers,

    /// <summary>Runs the 'thaw' hook, because writes to the data may still be blocked.</summary>
    Thaw,

    /// <summary>Tells a stopped replica to copy its data from the primary.</summary>
    Follow,

    /// <summary>Notifies a running replica of its new role or new primary.</summary>
    ChangeRole,

    /// <summary>Gives the data of a stopped PostgreSQL the major version of its image.</summary>
    Convert,
    CleanUp,
}

/// <summary>The next action for an instance, and the status to report.</summary>
/// <param name="State">The instance state to report, or null to keep the previous status.</param>
/// <param name="WakeAtMs">When to evaluate again even without an event, on CLOCK_BOOTTIME.</param>
/// <param name="Run">Id of the process that <see cref="LocalAction.Stop"/> applies to.</param>
public sealed record LocalStep(LocalAction Action, InstanceState? State, string Detail, long? WakeAtMs = null, long Run = 0)
{
    public static readonly LocalStep Wait = new(LocalAction.None, null, "");

    public static LocalStep Status(InstanceState state, string detail, long? wakeAtMs = null) =>
        new(LocalAction.None, state, detail, wakeAtMs);

    public static LocalStep Status(InstanceState state, StatusReason reasonCode) => Status(state, "").With(reasonCode);

    /// <summary>
    /// Machine-readable reason code for <see cref="Detail"/>. Set when other nodes or the CLI need to act on the reason.
    /// </summary>
    public StatusReason ReasonCode { get; init; }

    public LocalStep With(LocalAction action) => this with { Action = action };

    public LocalStep With(StatusReason reasonCode) => this with { Detail = reasonCode.Sentence(), ReasonCode = reasonCode };
}

/// <summary>
/// Compares an instance's assignment with the processes that are actually running, and computes the next action. The computation
/// is a pure function.
/// </summary>
public static class LocalDiff
{
    private const string ChecksNotPassed = "its checks have not passed yet";

    public const string PreviousRunStopping = "stopping the previous run first";

    /// <summary>
    /// If an instance's health checks only test that its process is running, the instance counts as healthy after running for
    /// this long. A container that has opened its ports is healthy earlier.
    /// </summary>
    private const int SettleMs = 500;

    /// <summary>Returns the next step for an instance.</summary>
    /// <param name="version">Status of the version that the assignment requires.</param>
    /// <param name="stamp">Identifies this placement of the instance, by cluster epoch and generation.</param>
    /// <param name="nowMs">CLOCK_BOOTTIME.</param>
    public static LocalStep NextStep(InstanceRuntime runtime, VersionInstallState version, AssignmentStamp stamp, long nowMs) =>
        runtime switch
        {
            { Assignment: null } => StepWhenUnassigned(runtime),
            { Starting: not null } => LocalStep.Wait,
            { IsConverting: true } => LocalStep.Status(InstanceState.Starting, runtime.Conversion!.Detail),
            { Assignment: { Wanted: false, Rollback.DataVersion: > 0 } or { IsStoppedPart: true }, Alive.Count: 0 } =>
                CheckFolderWhileStopped(runtime, nowMs),
            { Assignment.Wanted: false } => StepWhenUnwanted(runtime),
            { Alive.Count: > 1 } => StopOldest(runtime with { Alive = runtime.Alive.RemoveAt(runtime.Alive.Count - 1) }),
            { Current: { } run } => StepWhenRunning(runtime, run, version, stamp, nowMs),
            _ => StepWhenStopped(runtime, runtime.Assignment, version, stamp, nowMs),
        };

    /// <summary>
    /// Returns the step for an instance that is no longer assigned to this node: stop its processes, then clean up.
    /// </summary>
    private static LocalStep StepWhenUnassigned(InstanceRuntime runtime)
    {
        if (runtime.IsIdle)
        {
            return LocalStep.Wait.With(LocalAction.CleanUp);
        }

        return runtime.Starting is null ? StopOldest(runtime) : LocalStep.Wait;
    }

    /// <summary>
    /// Returns the next action for an instance that should be stopped. Data that was just copied from another node is still moved
    /// into the instance's data folder, even if the instance never starts here.
    /// </summary>
    private static LocalStep StepWhenUnwanted(InstanceRuntime runtime) =>
        runtime.Alive.Count > 0
            ? StopOldest(runtime)
            : LocalStep
                .Status(InstanceState.Stopped, "")
                .With(
                    runtime is { Assignment: { HomeJob: > 0, Spec.KeepsData: true }, Folder.Stage: FolderStage.Unknown }
                        ? LocalAction.CreateFolder
                        : LocalAction.None
                );

    /// <summary>
    /// Returns the next action for a stopped service, or for an instance that is stopped until a job has copied its data. Both
    /// must notice if the data is lost: the copy would never finish, and the instance of the service would count as healthy.
    /// </summary>
    private static LocalStep CheckFolderWhileStopped(InstanceRuntime runtime, long nowMs)
    {
        var stopped = LocalStep.Status(InstanceState.Stopped, "");
        var unchanged = runtime.Status is { State: InstanceState.DataLost } ? LocalStep.Wait : stopped;
        return runtime.Folder switch
        {
            { Stage: FolderStage.Ready, RecheckAtMs: > 0 } => stopped,
            { Stage: FolderStage.Creating } => unchanged,
            { Stage: FolderStage.DataLost } lost when nowMs < lost.RecheckAtMs => LocalStep.Status(
                InstanceState.DataLost,
                lost.Reason,
                lost.RecheckAtMs
            ) with
            {
                ReasonCode = lost.ReasonCode,
            },
            { Stage: FolderStage.Failed } failed when nowMs < failed.RecheckAtMs => stopped with
            {
                WakeAtMs = failed.RecheckAtMs,
            },
            _ => unchanged.With(LocalAction.CreateFolder),
        };
    }

    private static LocalStep StopOldest(InstanceRuntime runtime) =>
        runtime.Alive.FirstOrDefault(r => !runtime.StopRequested.Contains(r.Run)) is { } run
            ? LocalStep.Wait with
            {
                Action = LocalAction.Stop,
                Run = run.Run,
            }
            : LocalStep.Wait;

    private static LocalStep StepWhenRunning(
        InstanceRuntime runtime,
        DriverInstance run,
        VersionInstallState version,
        AssignmentStamp stamp,
        long nowMs
    )
    {
        if (runtime.StopRequested.Contains(run.Run))
        {
            if (run.Error.Length > 0)
            {
                return LocalStep.Status(InstanceState.Failed, run.Error);
            }

            return runtime.StoppedUnhealthy?.Run == run.Run
                ? LocalStep.Status(InstanceState.Unhealthy, runtime.StoppedUnhealthy.Detail)
                : LocalStep.Status(InstanceState.Starting, PreviousRunStopping);
        }

        if (runtime.IsUpToDate(run) && RoleDiff.NextStep(runtime, run, stamp, nowMs) is { } change)
        {
            return change;
        }

        if (runtime.IsUpToDate(run))
        {
            var running = Running(runtime, run, nowMs);
            return running.State == InstanceState.Healthy && runtime.Assignment!.Verify == run.SpecVersion
                ? Verified(runtime, run)
                : WithConfigurationDetail(runtime, running);
        }

        if (
            runtime.BelongsToAssignment(run)
            && run.SpecVersion == runtime.Assignment!.RunVersion
            && WaitForConfiguration(runtime) is { } missing
        )
        {
            // The process should be restarted, but its configuration is missing or invalid. Leave the process running, because it
            // could not be started again.
            return missing.State is null ? missing : CannotRestart(Running(runtime, run, nowMs), runtime.Configuration!);
        }

        return
            !runtime.BelongsToAssignment(run)
            || (run.SpecVersion == runtime.Assignment!.RunVersion && !version.DelaysRestart)
            || (WaitForConfiguration(runtime) is null && version.Stage == VersionStage.Ready)
            ? LocalStep.Status(InstanceState.Starting, PreviousRunStopping) with
            {
                Action = LocalAction.Stop,
                Run = run.Run,
            }
            : Update(runtime, run, version, nowMs);
    }

    /// <summary>Adds configuration errors and warnings to the status of a healthy process.</summary>
    private static LocalStep WithConfigurationDetail(InstanceRuntime runtime, LocalStep step) =>
        runtime switch
        {
            _ when step is not { State: InstanceState.Healthy, Detail: "" } => step,
            { ReloadError.Length: > 0 } => step with { Detail = runtime.ReloadError, ReasonCode = StatusReason.ReloadFailed },
            { Configuration.Error.Length: > 0 } => CannotRestart(step, runtime.Configuration),
            { LastConfiguration.SpecVersion: > 0 and var renderedVersion, Assignment: { Spec.Files.Count: > 0 } assignment }
                when renderedVersion != assignment.SpecVersion => step.With(StatusReason.FilesAwaited),
            { NeedsRestart: true } => step.With(StatusReason.RestartAwaited),
            { Configuration: { } configuration } => step with
            {
                Detail = configuration.Warning,
                ReasonCode = configuration.WarningCode,
            },
            _ => step,
        };

    private static LocalStep CannotRestart(LocalStep step, Configuration configuration) =>
        step with
        {
            Detail = $"{StatusReasons.CannotRestart}{configuration.Error}",
            ReasonCode = configuration.ErrorCode == StatusReason.None ? StatusReason.CannotRestart : configuration.ErrorCode,
        };

    /// <summary>Installs the new version while the old one keeps running.</summary>
    private static LocalStep Update(InstanceRuntime runtime, DriverInstance run, VersionInstallState version, long nowMs)
    {
        var target = runtime.Assignment!.RunVersion;
        var installing = WaitForConfiguration(runtime) ?? InstallStep(version, nowMs);
        var running = Running(runtime, run, nowMs);
        var hasFailedForGood =
            installing.State == InstanceState.Failed && version is { Stage: VersionStage.Failed, RetryAtMs: null };
        var reasonCode =
            hasFailedForGood && installing.ReasonCode == StatusReason.None ? StatusReason.GivenUp : installing.ReasonCode;
        var failure = hasFailedForGood ? StatusReasons.FailedPermanently : "cannot be prepared";
        var activity = target == run.SpecVersion ? "restarted" : "installed";
        var cause = installing.Detail.Length > 0 ? $": {installing.Detail}" : "";
        var detail =
            installing.State == InstanceState.Failed
                ? $"version {target} {failure}, version {run.SpecVersion} keeps running: {installing.Detail}"
                : $"version {target} is being {activity}{cause}";
        return running with
        {
            Action = running.Action == LocalAction.Stop ? LocalAction.Stop : installing.Action,
            Detail = detail,
            ReasonCode = reasonCode,
            WakeAtMs = Earlier(running.WakeAtMs, installing.WakeAtMs),
        };
    }

    /// <summary>
    /// Returns the next action and status for a running process. A healthy process serves no requests until the data of removed
    /// users is deleted, and copied data is anonymized.
    /// </summary>
    public static LocalStep Running(InstanceRuntime runtime, DriverInstance run, long nowMs)
    {
        var step = RunStatus(runtime, run, nowMs);
        if (step.State == InstanceState.Healthy && run.HasProcessExited && !RunOnce.AppliesTo(runtime.Assignment!.Spec))
        {
            return LocalStep.Status(InstanceState.Starting, "the process has exited; waiting for its exit code");
        }

        if (step.State != InstanceState.Healthy || !runtime.DeleteHook.IsNeeded)
        {
            return AfterThaw(runtime, run, step, nowMs);
        }

        var anonymizes = CopiedData.IsAnonymizedBy(runtime.Assignment!.Spec);
        if (runtime.DeleteHook.FindBackoff(nowMs) is { } failure)
        {
            return LocalStep.Status(
                InstanceState.Unhealthy,
                $"{(anonymizes ? "the data is not ready for use: " : StatusReasons.HasRemovedUsers)}{failure.Reason}",
                failure.RetryAtMs
            ) with
            {
                ReasonCode = StatusReason.RemovedUsersRemain,
            };
        }

        var cleaning = LocalStep
            .Status(InstanceState.Starting, StatusReason.DeletingRemovedUsers)
            .With(runtime.DeleteHook.Run == run.Run ? LocalAction.None : LocalAction.DeleteRemovedUsers);
        return anonymizes ? cleaning with { Detail = "removing personal data" } : cleaning;
    }

    /// <summary>
    /// If the instance's data may be frozen, keeps the instance from being reported as healthy until its 'thaw' hook has run.
    /// </summary>
    private static LocalStep AfterThaw(InstanceRuntime runtime, DriverInstance run, LocalStep step, long nowMs)
    {
        if (step.State != InstanceState.Healthy || !runtime.ThawHook.IsNeeded)
        {
            return step;
        }

        if (runtime.ThawHook.FindBackoff(nowMs) is { } failure)
        {
            return LocalStep.Status(
                InstanceState.Unhealthy,
                $"the project may still refuse writes: {failure.Reason}",
                failure.RetryAtMs
            );
        }

        var action = runtime.ThawHook.Run == run.Run ? LocalAction.None : LocalAction.Thaw;
        return LocalStep.Status(InstanceState.Starting, "running the 'thaw' hook").With(action);
    }

    private static LocalStep RunStatus(InstanceRuntime runtime, DriverInstance run, long nowMs)
    {
        if (run.Error.Length > 0 || run.IsStarting)
        {
            return run.Error.Length > 0
                ? LocalStep.Status(InstanceState.Failed, run.Error)
                : LocalStep.Status(InstanceState.Starting, LastFailure(runtime));
        }

        var policy = runtime.Assignment!.Spec.Restart;
        var stableAt = run.StartedBootMs + CrashHistory.StableAfterMs(policy);
        var health = runtime.Health is { } last && last.Run == run.Run ? last : null;
        var mustPassChecks = runtime.Crashes.NeverHealthy > 0 && runtime.Assignment.Spec.IsProbed && health is null;
        if (runtime.Crashes.IsLoop && health is not { Healthy: false } && (nowMs < stableAt || mustPassChecks))
        {
            return LocalStep.Status(InstanceState.CrashLoop, DescribeLastExit(runtime), nowMs < stableAt ? stableAt : null);
        }

        if (health is not null)
        {
            return Checked(policy, health);
        }

        if (KeepsRecordedStatus(runtime, run))
        {
            return LocalStep.Status(runtime.Recorded!.State, runtime.Recorded.Detail) with
            {
                ReasonCode = runtime.Recorded.Reason,
            };
        }

        if (runtime.Assignment.Spec.IsProbed)
        {
            return LocalStep.Status(InstanceState.Starting, ChecksAwaited(runtime));
        }

        var settledAt = run.StartedBootMs + SettleMs;
        return nowMs >= settledAt || runtime.HasOpenedPorts(run)
            ? LocalStep.Status(InstanceState.Healthy, "")
            : LocalStep.Status(InstanceState.Starting, LastFailure(runtime), settledAt);
    }

    /// <summary>
    /// Returns the instance's status based on the check that verifies a newly deployed version. If the check fails, the instance
    /// is reported as unhealthy and receives no traffic. It is not restarted, because the check would fail again.
    /// </summary>
    private static LocalStep Verified(InstanceRuntime runtime, DriverInstance run) =>
        runtime switch
        {
            { Verified: { } result } when result.Run == run.Run => result.Healthy
                ? LocalStep.Status(InstanceState.Healthy, StatusReason.Verified)
                : LocalStep.Status(InstanceState.Unhealthy, $"the project's version was not verified: {result.Detail}"),
            { Recorded: { Reason: StatusReason.Verified } recorded } when recorded.SpecVersion == run.SpecVersion =>
                LocalStep.Status(InstanceState.Healthy, StatusReason.Verified),
            _ => LocalStep
                .Status(InstanceState.Healthy, "running the 'verify' check of the new version")
                .With(runtime.Verifying == run.Run || runtime.Configuration is null ? LocalAction.None : LocalAction.Verify),
        };

    /// <summary>
    /// Returns the next action and status for a health check result. An instance whose checks reach the failure threshold is
    /// treated as if it had crashed.
    /// </summary>
    private static LocalStep Checked(RestartPolicy policy, HealthResult health) =>
        health.Healthy
            ? LocalStep.Status(InstanceState.Healthy, health.Detail) with
            {
                ReasonCode = health.ReasonCode,
            }
            : LocalStep.Status(InstanceState.Unhealthy, health.Detail) with
            {
                Action = policy.Unhealthy ? LocalAction.Stop : LocalAction.None,
                Run = health.Run,
            };

    /// <summary>
    /// Whether to keep reporting the status that the cluster last recorded. True for a process that survived a daemon restart and
    /// has no new health check result yet.
    /// </summary>
    private static bool KeepsRecordedStatus(InstanceRuntime runtime, DriverInstance run) =>
        runtime.AdoptedRun == run.Run
        && runtime.Assignment!.Spec.IsProbed
        && runtime.Recorded is { State: InstanceState.Healthy or InstanceState.Unhealthy } recorded
        && recorded.SpecVersion == run.SpecVersion
        && (recorded.Restart == run.Restart || (recorded.Restart == runtime.Assignment.Restart && runtime.IsUpToDate(run)));

    /// <summary>
    /// Returns the next action for an instance that is not running. Before a start, the instance waits for the following, in
    /// order: missing prerequisites, the restart backoff, its lease, and a fresh check of its data folder.
    /// </summary>
    private static LocalStep StepWhenStopped(
        InstanceRuntime runtime,
        Assignment assignment,
        VersionInstallState version,
        AssignmentStamp stamp,
        long nowMs
    )
    {
        if (IsDone(runtime))
        {
            return LocalStep.Status(InstanceState.Stopped, StatusReason.Done);
        }

        if (HasExhaustedRetries(runtime, assignment))
        {
            return LocalStep.Status(
                InstanceState.GaveUp,
                runtime.Crashes.Failures > 0 ? DescribeLastExit(runtime) : runtime.Recorded!.Detail
            );
        }

        var step = InstallWhileWaiting(runtime, version, nowMs)
            ?? WaitForFolder(runtime.Folder, nowMs)
            ?? WaitForConfiguration(runtime)
            ?? WaitForVersion(version, nowMs)
            ?? WaitForBackoff(runtime, nowMs)
            ?? WaitForLease(runtime, assignment, stamp, nowMs)
            ?? RoleDiff.BeforeStart(runtime)
            ?? (nowMs >= runtime.Folder.RecheckAtMs ? LocalStep.Wait.With(LocalAction.CreateFolder) : null)
            ?? (
                runtime.Crashes.IsLoop
                    ? LocalStep.Status(InstanceState.CrashLoop, DescribeLastExit(runtime))
                    : LocalStep.Status(InstanceState.Starting, "")
            ).With(LocalAction.Start);
        return step is { State: not null, Detail: "" }
            ? step with
            {
                Detail = LastFailure(runtime),
                ReasonCode = runtime.StartFailure?.ReasonCode ?? StatusReason.None,
            }
            : step;
    }

    /// <summary>
    /// Whether a run-once instance has completed. Falls back to the cluster's record if the driver no longer tracks the process.
    /// </summary>
    public static bool IsDone(InstanceRuntime runtime) =>
        runtime.Assignment is { } assignment
        && RunOnce.AppliesTo(assignment.Spec)
        && runtime is { IsIdle: true, AwaitsBoot: false, AwaitsRerun: false }
        && (
            runtime.LastEnd is { End.Cause: RunEndCause.Exited } last && runtime.IsUpToDate(last)
                ? last.End!.ExitCode == 0
                : RunOnce.IsDone(assignment, runtime.Recorded)
                    || runtime.SkippedRelease == (assignment.RunVersion, assignment.Restart)
                    || FinishedTasks.HasFinishedElsewhere(runtime)
                    || IsRolledBackStep(runtime, assignment)
        );

    /// <summary>
    /// Whether a release step, such as a migration, can be skipped after a rollback. It already succeeded when the restored
    /// version was first deployed. A step that uses a shared folder runs again, because the newer version may have changed that
    /// folder.
    /// </summary>
    private static bool IsRolledBackStep(InstanceRuntime runtime, Assignment assignment) =>
        runtime.LastEnd is { } last
        && last.SpecVersion > assignment.RunVersion
        && last.Restart >= assignment.Restart
        && runtime.BelongsToAssignment(last)
        && assignment.Spec.Folders.Count == 0
        && ReleaseSteps.IsStep(assignment);

    /// <summary>
    /// Whether a run-once instance has used up its retries. The status recorded in the cluster is checked too, because it
    /// includes failures that this daemon has not seen.
    /// </summary>
    private static bool HasExhaustedRetries(InstanceRuntime runtime, Assignment assignment) =>
        assignment.Spec.Restart.Retries is { } retries
        && RunOnce.AppliesTo(assignment.Spec)
        && runtime is { IsIdle: true, AwaitsBoot: false, AwaitsRerun: false, HasSucceededBefore: false }
        && (runtime.Crashes.Failures > retries || RunOnce.HasFailedPermanently(assignment, runtime.Recorded));

    /// <summary>Installs the component version while the instance waits for disk space or for its data to arrive.</summary>
    private static LocalStep? InstallWhileWaiting(InstanceRuntime runtime, VersionInstallState version, long nowMs) =>
        runtime.Folder is { Stage: FolderStage.Failed, RecheckAtMs: var recheckAtMs }
        && nowMs < recheckAtMs
        && version.Stage is not (VersionStage.Ready or VersionStage.Failed)
        && WaitForConfiguration(runtime) is null
        && InstallStep(version, nowMs) is var installing
            ? installing with
            {
                WakeAtMs = Earlier(installing.WakeAtMs, recheckAtMs),
            }
            : null;

    private static LocalStep? WaitForFolder(FolderStatus folder, long nowMs) =>
        folder.Stage switch
        {
            FolderStage.Ready => null,
            FolderStage.Creating => LocalStep.Wait,
            FolderStage.DataLost when nowMs < folder.RecheckAtMs => LocalStep.Status(
                InstanceState.DataLost,
                folder.Reason,
                folder.RecheckAtMs
            ) with
            {
                ReasonCode = folder.ReasonCode,
            },
            FolderStage.Failed when nowMs < folder.RecheckAtMs => LocalStep.Status(
                InstanceState.Failed,
                folder.Reason,
                folder.RecheckAtMs
            ) with
            {
                ReasonCode = folder.ReasonCode,
            },
            _ => LocalStep.Wait.With(LocalAction.CreateFolder),
        };

    /// <summary>
    /// Returns a step that makes the instance wait if its configuration is invalid or not loaded yet. No retry timer is needed,
    /// because an event announces each new configuration.
    /// </summary>
    private static LocalStep? WaitForConfiguration(InstanceRuntime runtime) =>
        runtime.Configuration switch
        {
            null => LocalStep.Wait,
            { Error.Length: > 0 } configuration => LocalStep.Status(InstanceState.Failed, configuration.Error) with
            {
                ReasonCode = configuration.ErrorCode,
            },
            _ => null,
        };

    private static LocalStep? WaitForVersion(VersionInstallState version, long nowMs) =>
        version.Stage == VersionStage.Ready ? null : InstallStep(version, nowMs);

    private static LocalStep InstallStep(VersionInstallState version, long nowMs) =>
        version.Stage switch
        {
            VersionStage.Checking => LocalStep.Wait,
            VersionStage.Fetching => LocalStep.Status(InstanceState.Fetching, ""),
            VersionStage.Preparing => LocalStep.Status(InstanceState.Preparing, ""),
            VersionStage.Releasing => LocalStep.Status(InstanceState.Preparing, StatusReason.Releasing),
            VersionStage.Overlapping => LocalStep.Status(InstanceState.Preparing, version.Reason),
            VersionStage.Failed when version.RetryAtMs is not { } retryAt || nowMs < retryAt => LocalStep.Status(
                InstanceState.Failed,
                version.Reason,
                version.RetryAtMs
            ),
            _ => LocalStep.Wait.With(LocalAction.InstallVersion),
        };

    private static LocalStep? WaitForBackoff(InstanceRuntime runtime, long nowMs)
    {
        if (nowMs < runtime.Crashes.NextAtMs)
        {
            return LocalStep.Status(
                runtime.Crashes.IsLoop ? InstanceState.CrashLoop : InstanceState.Backoff,
                DescribeLastExit(runtime),
                runtime.Crashes.NextAtMs
            );
        }

        return runtime.StartFailure is { } failure && nowMs < failure.RetryAtMs
            ? LocalStep.Status(InstanceState.Failed, failure.Reason, failure.RetryAtMs) with
            {
                ReasonCode = failure.ReasonCode,
            }
            : null;
    }

    /// <summary>
    /// Returns a step that makes the instance wait if its lease does not yet allow it to start or become the primary. Otherwise
    /// returns null.
    /// </summary>
    public static LocalStep? WaitForLease(InstanceRuntime runtime, Assignment assignment, AssignmentStamp stamp, long nowMs)
    {
        if (assignment.IsLeased && runtime.Leases.Inherited is { } previous && nowMs < previous.EndBootMs)
        {
            return LocalStep.Status(
                InstanceState.Pending,
                "waits for an old lease to expire: this node held the lease before it lost its local state",
                previous.EndBootMs
            );
        }

        if (!assignment.IsLeased || runtime.Leases.Granted?.IsFreshFor(stamp, nowMs) == true)
        {
            return null;
        }

        return runtime.LastEnd is { End.Cause: RunEndCause.Fenced } last && runtime.BelongsToAssignment(last)
            ? LocalStep.Status(
                InstanceState.Fenced,
                "the project's lease expired and it was stopped; it starts again when the leader grants a new lease"
            )
            : LocalStep.Status(InstanceState.Pending, "waits for the leader to grant its lease");
    }

    /// <summary>
    /// Describes the previous failure, so that the status of a restarting instance shows why it restarts. Empty if there was
    /// none.
    /// </summary>
    private static string LastFailure(InstanceRuntime runtime) =>
        runtime switch
        {
            { StartFailure: { } failure } => $"the last start failed: {failure.Reason}",
            { Crashes.RecentCrashes: [.., var crashedAt], LastEnd.End.EndedBootMs: var endedAt } when crashedAt == endedAt =>
                $"the last run failed: {DescribeLastExit(runtime)}",
            _ => "",
        };

    /// <summary>
    /// Describes an instance whose health checks have not passed yet. The check error is omitted if it repeats the previous
    /// failure.
    /// </summary>
    private static string ChecksAwaited(InstanceRuntime runtime)
    {
        var (failure, error) = (LastFailure(runtime), runtime.CheckError);
        return error.Length > 0 && failure.EndsWith(error, StringComparison.Ordinal)
            ? failure
            : $"{(failure.Length > 0 ? $"{failure}; " : "")}{ChecksNotPassed}{(error.Length > 0 ? $": {error}" : "")}";
    }

    /// <summary>
    /// Describes how the last process exited. Crashes of the same kind produce the same text, so that a crash loop is reported
    /// only once.
    /// </summary>
    public static string DescribeLastExit(InstanceRuntime runtime)
    {
        if (
            runtime is { StoppedUnhealthy: { } unhealthy, LastEnd: { End.Cause: RunEndCause.Stopped } last }
            && unhealthy.Run == last.Run
        )
        {
            return $"the project's checks failed, so it was stopped: {unhealthy.Detail}";
        }

        if (runtime.LastEnd?.End is not { } end)
        {
            return "the project crashed repeatedly before this daemon started";
        }

        return end switch
        {
            { Cause: RunEndCause.OutOfMemory } => "the process ran out of memory and was killed",
            { Cause: RunEndCause.Fenced } => "the process's lease expired, so it was stopped",
            { Cause: RunEndCause.Lost } => "the process and its supervisor both exited; the exit code is unknown",
            { Signal: > 0 } => string.Create(CultureInfo.InvariantCulture, $"the process was killed by signal {end.Signal}"),
            { ExitCode: { } code } => string.Create(CultureInfo.InvariantCulture, $"the process exited with code {code}"),
            _ => "the process exited; its exit code is unknown",
        };
    }

    private static long? Earlier(long? one, long? other) => one is { } a && other is { } b ? Math.Min(a, b) : one ?? other;
}
