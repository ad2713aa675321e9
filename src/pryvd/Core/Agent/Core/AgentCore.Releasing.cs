using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Agent.Core;

/// <summary>
/// Runs the <c>release</c> hook and the release steps. These are one-time commands, such as database migrations, that run before
/// a component version starts.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// A data folder status that is always "ready". It is used for helper processes, which share their instance's folder: the
    /// 'release' hook, and the temporary processes that serve requests during an update.
    /// </summary>
    private static readonly FolderStatus _sharedFolder = FolderStatus.Unknown with
    {
        Stage = FolderStage.Ready,
        RecheckAtMs = long.MaxValue,
    };

    /// <summary>Marks a release hook as failed when it exceeds its timeout.</summary>
    private void EnforceReleaseTimeout(InstanceRuntime runtime)
    {
        if (runtime.Assignment is not { IsRelease: true } assignment)
        {
            return;
        }

        _instances[runtime.Instance] = runtime = runtime with { Folder = _sharedFolder };
        var timeoutMs = assignment.Spec.Hooks[HookNames.Release].TimeoutMs;
        if (runtime.Current is { } run && _nowMs >= run.StartedBootMs + timeoutMs)
        {
            _instances[runtime.Instance] = runtime with
            {
                Health = new HealthResult(
                    run.Run,
                    false,
                    string.Create(CultureInfo.InvariantCulture, $"the hook did not finish within {timeoutMs / 1_000.0:0.#} s")
                ),
            };
        }
        else if (runtime.Current is { } running)
        {
            Wake(running.StartedBootMs + timeoutMs);
        }
    }

    /// <summary>
    /// Returns the status to report while a program waits for the 'release' hook, or null if it is not waiting. During an update
    /// all programs wait, and their old versions keep running. At other times only the program that defines the hook waits.
    /// </summary>
    private VersionInstallState? PendingRelease(InstanceRuntime runtime)
    {
        if (
            runtime.Assignment!.IsRelease
            || Siblings(runtime).FirstOrDefault(other => other.Assignment is { IsRelease: true }) is not { } release
            || LocalDiff.IsDone(release)
        )
        {
            return null;
        }

        var isUpdate = Siblings(runtime)
            .Append(runtime)
            .Any(part => part.Assignment is not { IsRelease: true } && IsOutdated(part));
        if ((!isUpdate || IsResuming(runtime)) && release.Assignment!.Owner != runtime.Instance)
        {
            return null;
        }

        if (release.Status is { State: InstanceState.GaveUp } failed)
        {
            return new VersionInstallState(
                VersionStage.Failed,
                $"hook {HookNames.Release} failed: {failed.Detail}; '{Suggestion.Logs.For(release.Instance)}' has its output",
                1,
                null
            );
        }

        // A node that is short of space refuses to start clones. The rehearsal must then end, because that frees the space.
        if (
            release is { StartFailure: { } refusal, Current: null }
            && (runtime.Assignment.Parent ?? runtime.Assignment).Spec.Cloned is not null
        )
        {
            return new VersionInstallState(
                VersionStage.Failed,
                $"hook {HookNames.Release} did not start: {refusal.Reason}",
                1,
                null
            );
        }

        // Report the Releasing stage only once the 'release' hook has started, because this stage pauses the update's timeout.
        // Until then the timeout must keep running: the hook may be waiting for a dependency that never becomes healthy.
        var hasStarted = !release.IsIdle || IsResuming(release);
        return VersionInstallState.Unknown with { Stage = hasStarted ? VersionStage.Releasing : VersionStage.Preparing };
    }

    /// <summary>
    /// Returns the state to report while the new version's one-off steps, such as migrations, are unfinished. Returns null once
    /// all have succeeded.
    /// </summary>
    private VersionInstallState? PendingSteps(InstanceRuntime runtime)
    {
        var pending = UnfinishedSteps(runtime).ToList();
        if (pending.Count == 0)
        {
            return null;
        }

        if (pending.Exists(step => step.Current is { } run && IsSupersededRelease(step, run)))
        {
            return VersionInstallState.Unknown with { Stage = VersionStage.Releasing };
        }

        var failed = pending.Find(step =>
            step.Status is { State: InstanceState.GaveUp or InstanceState.CrashLoop } status
            && status.SpecVersion == step.Assignment!.RunVersion
            && status.Restart == step.Assignment.Restart
        );
        return failed is null
            ? Overlapping($"{(pending.Find(step => !step.IsIdle) ?? pending[0]).Instance.Part} runs first")
            : FailedBecauseOf(failed, $"{failed.Instance.Part} failed: {failed.Status!.Detail}");
    }

    private IEnumerable<InstanceRuntime> UnfinishedSteps(InstanceRuntime runtime) =>
        Parts(runtime).Where(part => IsStep(part) && !LocalDiff.IsDone(part));

    private static bool IsStep(InstanceRuntime part) => part.Assignment is { } assignment && ReleaseSteps.IsStep(assignment);

    /// <summary>Whether a process runs the 'release' hook or a migration of a version that is no longer current.</summary>
    private static bool IsSupersededRelease(InstanceRuntime runtime, DriverInstance run) =>
        runtime.Assignment is { Wanted: true } assignment
        && run.SpecVersion != assignment.RunVersion
        && runtime.BelongsToAssignment(run)
        && (assignment.IsRelease || IsStep(runtime));

    /// <summary>
    /// Lets a 'release' hook or release step finish even if a newer version was deployed, because it may be migrating data.
    /// Returns null if the process must stop, for example after its timeout or an operator's restart.
    /// </summary>
    private LocalStep? LetReleaseFinish(InstanceRuntime runtime)
    {
        if (
            _stopsAtMs is not null
            || runtime is not { Alive: [var run], Assignment: { } assignment }
            || !IsSupersededRelease(runtime, run)
            || run.Restart < assignment.Restart
        )
        {
            return null;
        }

        var timeoutMs = assignment.IsRelease
            ? assignment.Spec.Hooks[HookNames.Release].TimeoutMs
            : assignment.Parent!.Spec.EffectiveUpdatePolicy.DeadlineMs;
        var endMs = run.StartedBootMs + timeoutMs;
        var detail = $"version {run.SpecVersion} is not interrupted while {StatusReasons.Releasing}";
        return _nowMs < endMs
            ? LocalStep.Status(InstanceState.Starting, detail, endMs) with
            {
                ReasonCode = StatusReason.Releasing,
            }
            : null;
    }

    /// <summary>
    /// Delays the 'release' hook until the programs that it depends on, such as a database, are healthy. These programs may still
    /// be running the previous version.
    /// </summary>
    private LocalStep? WaitForReleaseDependencies(InstanceRuntime runtime)
    {
        var owner = RuntimeOf(runtime.Assignment!.Owner);
        var awaited = runtime
            .Assignment.Spec.After.Where(item =>
                item.Value != PartStage.Done
                && RuntimeOf(runtime.Instance with { Part = item.Key })
                    is not { Current.IsStarting: false, Status.State: InstanceState.Healthy }
            )
            .Select(item => item.Key)
            .ToList();
        if (owner is { Current: null, Folder.Stage: not FolderStage.Ready })
        {
            return LocalStep.Status(InstanceState.Starting, "waits until the project's data folder exists");
        }

        return awaited.Count > 0
            ? LocalStep.Status(InstanceState.Starting, $"waits until {string.Join(" and ", awaited)} is healthy")
            : null;
    }
}
