using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Handles the <c>release</c> hook, which runs once per version before that version starts.</summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// A folder status that is always ready. Used for the 'release' hook, which shares the folder that its instance creates.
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
                    string.Create(CultureInfo.InvariantCulture, $"it did not finish within {timeoutMs / 1_000.0:0.#} s")
                ),
            };
        }
        else if (runtime.Current is { } running)
        {
            Wake(running.StartedBootMs + timeoutMs);
        }
    }

    /// <summary>
    /// Returns the version state while the 'release' hook is pending, and otherwise null. During an update, all parts of the
    /// previous version keep running until the hook finishes. Outside an update, only the part that defines the hook waits.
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
            .Any(part => part.Assignment is not { IsRelease: true } && part.Current is { } run && !part.IsUpToDate(run));
        if (!isUpdate && release.Assignment!.Owner != runtime.Instance)
        {
            return null;
        }

        if (release.Status is { State: InstanceState.GaveUp } failed)
        {
            return new VersionInstallState(
                VersionStage.Failed,
                $"hook {HookNames.Release} failed: {failed.Detail}; 'pryvd logs {release.Instance}' has its output",
                1,
                null
            );
        }

        // The update timeout is paused only once the hook has started. Before that, the hook may be blocked by a part that cannot
        // become healthy without the update.
        return VersionInstallState.Unknown with
        {
            Stage = release is { Current: null, Starting: null, LastEnd: null } ? VersionStage.Preparing : VersionStage.Releasing,
        };
    }

    /// <summary>
    /// Delays the 'release' hook until the parts that it depends on, such as a database, are healthy. Parts of the previous
    /// version satisfy the dependency.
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
            return LocalStep.Status(InstanceState.Starting, "waits until the folder of its instance exists");
        }

        return awaited.Count > 0
            ? LocalStep.Status(InstanceState.Starting, $"waits until {string.Join(" and ", awaited)} is healthy")
            : null;
    }
}
