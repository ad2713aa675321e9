using System.Collections.Concurrent;
using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Freezes the writes of components during a backup (<see cref="SaveHooks"/>) and thaws them whether or not the backup succeeds.
/// Each freeze is first recorded on disk, so it is found even if the process that froze the writes was killed.
/// </summary>
internal sealed class HeldWrites(AgentPaths paths, HookRunner hooks, IDriver driver)
{
    private const int Tries = 3;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Longest = TimeSpan.FromHours(1);

    /// <summary>Delay before the thaw hook is retried after it has failed several times in a row.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromMinutes(1);

    private readonly HeldNotes _notes = new(paths);
    private readonly ConcurrentDictionary<InstanceId, long> _failedAt = new();

    /// <summary>Prepares the hooks for the process that backs up an instance.</summary>
    /// <param name="moment">Maximum time for which writes may be paused while a copy is finished.</param>
    /// <returns>Null if the instance is not running, so nothing writes.</returns>
    /// <exception cref="WorkException">A hook could not be prepared.</exception>
    public async Task<SaveHooks?> PrepareAsync(Assignment order, TimeSpan moment, CancellationToken cancel)
    {
        if (!await RunsAsync(order, HookNames.Freeze, cancel))
        {
            return (await driver.ListAsync(cancel)).Any(run => run.Instance.Whole == order.Instance && run.End is null)
                ? new SaveHooks($"{order.Instance}", paths.Data, null) { Moment = moment } : null;
        }

        try
        {
            var freeze = ReadyHook.Of(HookNames.Freeze, await hooks.PrepareAsync(order, HookNames.Freeze, HookRunner.NoMore, cancel));
            var thaw = order.Spec.Hooks.ContainsKey(HookNames.Thaw) ? ReadyHook.Of(HookNames.Thaw, await hooks.PrepareAsync(order, HookNames.Thaw, HookRunner.NoMore, cancel)) : null;
            _notes.Write(order.Instance);
            return new SaveHooks($"{order.Instance}", paths.Data, freeze) { After = thaw, Note = _notes.FileOf(order.Instance), Longest = Longest, Moment = moment };
        }
        catch (IOException failure)
        {
            throw new WorkException($"cannot freeze the writes of {order.Instance}: {failure.Message}");
        }
    }

    /// <summary>
    /// Thaws an instance after a restore, or if the process that froze it did not. A stopped instance is thawed once it runs
    /// again.
    /// </summary>
    /// <returns>A warning for the operator, or null.</returns>
    public async Task<string?> LetGoAsync(Assignment order, CancellationToken cancel)
    {
        var hasHook = order.Spec.Hooks.ContainsKey(HookNames.Thaw);
        if (!_notes.Has(order.Instance) || (hasHook && !await RunsAsync(order, HookNames.Thaw, cancel)))
        {
            return null;
        }

        if (hasHook && await ThawAsync(order, cancel) is { } problem)
        {
            _failedAt[order.Instance] = Stopwatch.GetTimestamp();
            return $"{order.Instance} may still refuse writes: {problem}. The hook is retried every minute";
        }

        _notes.Delete(order.Instance);
        return null;
    }

    /// <summary>Thaws all frozen instances that no job is working on.</summary>
    /// <param name="busy">Instances that a job is working on. The job thaws them itself.</param>
    /// <returns>Warnings for the operator.</returns>
    public async Task<IReadOnlyList<string>> LetOthersGoAsync(ClusterState state, NodeId self, IReadOnlySet<InstanceId> busy, CancellationToken cancel)
    {
        var problems = new List<string>();
        foreach (var instance in _notes.All().Where(instance => (!busy.Contains(instance) || HasArrived(state, instance)) && IsDue(instance)))
        {
            if (state.Running.Assignments.Find(instance) is not { } order || order.Node != self)
            {
                // A removed instance may come back to its home, which is then still frozen.
                if (!Directory.Exists(paths.Home(instance)))
                {
                    _notes.Delete(instance);
                }
            }
            else if (await LetGoAsync(order, cancel) is { } problem)
            {
                problems.Add(problem);
            }
        }

        return problems;
    }

    private async Task<string?> ThawAsync(Assignment order, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            var problem = (await hooks.RunAsync(order, HookNames.Thaw, HookRunner.NoMore, readsOutput: false, cancel)).Problem;
            if (problem is null || attempt == Tries)
            {
                return problem;
            }

            await Task.Delay(Pause, cancel);
        }
    }

    /// <summary>
    /// Whether a move or a failover is waiting for the instance to become healthy here. Frozen data may fail the checks, so
    /// the thaw cannot wait for the end of that job.
    /// </summary>
    private static bool HasArrived(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.Find(instance) is { } assignment
        && state.Jobs.GetValueOrDefault(assignment.HomeJob) is { IsOpen: true }
        && state.Running.StatusOf(assignment) is not null;

    private bool IsDue(InstanceId instance) => !_failedAt.TryGetValue(instance, out var failed) || Stopwatch.GetElapsedTime(failed) > LongPause;

    /// <summary>Whether the instance has the hook and the process that the hook belongs to is running.</summary>
    private async Task<bool> RunsAsync(Assignment order, string hook, CancellationToken cancel) =>
        order.Spec.Hooks.ContainsKey(hook) && (await driver.ListAsync(cancel)).Any(run => run.Instance == PartOrders.OfHook(order, hook).Instance && run.End is null);
}
