using System.Collections.Concurrent;
using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Operations.Work;

/// <summary>
/// Freezes a component's writes during a backup (<see cref="SaveHooks"/>) and resumes them even if the backup fails. Each freeze
/// is first recorded on disk, in case the backup process is killed.
/// </summary>
internal sealed class WriteFreezer(AgentPaths paths, HookRunner hooks, IDriver driver)
{
    private const int MaxAttempts = 3;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxFreezeTime = TimeSpan.FromHours(1);

    /// <summary>Delay before the 'thaw' hook is retried after several consecutive failures.</summary>
    private static readonly TimeSpan FailureBackoff = TimeSpan.FromMinutes(1);

    private readonly PendingThaws _pendingThaws = new(paths);
    private readonly ConcurrentDictionary<InstanceId, long> _failedAt = new();

    /// <summary>Prepares the hooks for the process that backs up an instance.</summary>
    /// <param name="pauseLimit">Maximum time for which writes may be paused while a copy is finished.</param>
    /// <exception cref="WorkException">A hook could not be prepared.</exception>
    public async Task<SaveHooks> PrepareAsync(Assignment assignment, TimeSpan pauseLimit, CancellationToken cancel)
    {
        if (!await CanRunHookAsync(assignment, HookNames.Freeze, cancel))
        {
            return new SaveHooks($"{assignment.Instance}", paths.Data, null) { PauseLimit = pauseLimit };
        }

        try
        {
            var freeze = ReadyHook.From(
                HookNames.Freeze,
                await hooks.PrepareAsync(assignment, HookNames.Freeze, HookRunner.NoVariables, cancel)
            );
            var thaw = assignment.Spec.Hooks.ContainsKey(HookNames.Thaw)
                ? ReadyHook.From(
                    HookNames.Thaw,
                    await hooks.PrepareAsync(assignment, HookNames.Thaw, HookRunner.NoVariables, cancel)
                )
                : null;
            _pendingThaws.Write(assignment.Instance);
            return new SaveHooks($"{assignment.Instance}", paths.Data, freeze)
            {
                After = thaw,
                Note = _pendingThaws.FileOf(assignment.Instance),
                MaxFreezeTime = MaxFreezeTime,
                PauseLimit = pauseLimit,
            };
        }
        catch (IOException failure)
        {
            throw new WorkException($"cannot freeze the writes of {assignment.DisplayName}: {failure.Message}");
        }
    }

    /// <summary>
    /// Resumes an instance's frozen writes. This is needed after a restore, or if a backup process left the writes frozen. If the
    /// instance is stopped, the writes are resumed when it runs again.
    /// </summary>
    /// <returns>A warning for the operator, or null.</returns>
    public async Task<string?> ThawIfFrozenAsync(Assignment assignment, CancellationToken cancel)
    {
        var hasHook = assignment.Spec.Hooks.ContainsKey(HookNames.Thaw);
        if (!_pendingThaws.Has(assignment.Instance) || (hasHook && !await CanRunHookAsync(assignment, HookNames.Thaw, cancel)))
        {
            return null;
        }

        if (!hasHook)
        {
            _pendingThaws.Delete(assignment.Instance);
        }
        else if (await ThawAsync(assignment, cancel) is { } error)
        {
            _failedAt[assignment.Instance] = Stopwatch.GetTimestamp();
            return $"{assignment.DisplayName} may still refuse writes: {error}. The hook is retried every minute";
        }

        return null;
    }

    /// <summary>Resumes writes in all instances that are still frozen although no job is working on them.</summary>
    /// <param name="busy">Instances that a job is working on. The job thaws them itself.</param>
    /// <returns>Warnings for the operator.</returns>
    public async Task<IReadOnlyList<string>> ThawAbandonedAsync(
        ClusterState state,
        NodeId self,
        IReadOnlySet<InstanceId> busy,
        CancellationToken cancel
    )
    {
        var errors = new List<string>();
        foreach (
            var instance in _pendingThaws
                .All()
                .Where(instance => (!busy.Contains(instance) || HasArrived(state, instance)) && IsDue(instance))
        )
        {
            if (state.Running.Assignments.Find(instance) is not { } assignment || assignment.Node != self)
            {
                // As long as the data folder exists, remember that its writes are frozen. The instance may be recreated and would
                // then find its data still frozen.
                if (!Directory.Exists(paths.Home(instance)))
                {
                    _pendingThaws.Delete(instance);
                }
            }
            else if (await ThawIfFrozenAsync(assignment, cancel) is { } error)
            {
                errors.Add(error);
            }
        }

        return errors;
    }

    private async Task<string?> ThawAsync(Assignment assignment, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            var error = await hooks.ThawPendingAsync(assignment, cancel);
            if (error is null || attempt == MaxAttempts)
            {
                return error;
            }

            await Task.Delay(RetryDelay, TimeProvider.System, cancel);
        }
    }

    /// <summary>
    /// Returns true if a move or failover job is waiting for the instance to become healthy on this node. Frozen writes must then
    /// be resumed without waiting for the job to end, because they may make the health checks fail.
    /// </summary>
    private static bool HasArrived(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.Find(instance) is { } assignment
        && state.Jobs.GetValueOrDefault(assignment.HomeJob) is { IsOpen: true }
        && state.Running.StatusOf(assignment) is not null;

    private bool IsDue(InstanceId instance) =>
        !_failedAt.TryGetValue(instance, out var failed) || Stopwatch.GetElapsedTime(failed) > FailureBackoff;

    /// <summary>Returns true if the instance defines the hook and the process that the hook belongs to is running.</summary>
    private async Task<bool> CanRunHookAsync(Assignment assignment, string hook, CancellationToken cancel) =>
        assignment.Spec.Hooks.ContainsKey(hook)
        && (await driver.ListAsync(cancel)).Any(run =>
            run.Instance == PartAssignments.ForHook(assignment, hook).Instance && run.End is null
        );
}
