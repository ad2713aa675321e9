using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Mirroring;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Polls the replication position of each replica on this node by running the 'position' hook. Polls every second, and
/// immediately when the leader may need the positions to choose a new primary.
/// </summary>
internal sealed class PositionPoller(AgentContext context, Func<AgentEvent, ValueTask> post)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>Minimum time between polls, even if the cluster state changes constantly.</summary>
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>Timeout for the 'position' hook. After a timeout, the replica's position is reported as unknown.</summary>
    private static readonly TimeSpan HookTimeout = TimeSpan.FromSeconds(5);

    private static readonly Dictionary<string, string> Running = new(StringComparer.Ordinal)
    {
        [InstanceVariables.Running] = "1",
    };

    private static readonly Dictionary<string, string> Stopped = new(StringComparer.Ordinal) { [InstanceVariables.Running] = "" };

    /// <summary>The followers whose old disk has been logged.</summary>
    private readonly ConcurrentDictionary<InstanceId, long> _behindWitnesses = new();

    private PositionWitnesses Witnesses => context.StandbyManager.Context.Witnesses;

    public async Task RunAsync(CancellationToken cancel)
    {
        var store = context.Session.Store;
        var schedule = new PositionSchedule();
        while (true)
        {
            var startedAt = Stopwatch.GetTimestamp();
            var moved = store.WorkloadChanged;
            var view = store.Read();
            var copies = view
                .State.Running.Assignments.On(context.Self.Node)
                .Where(copy => ShouldPoll(view.State, copy))
                .ToList();
            ForgetLags(view.State, copies);
            var due = schedule.TakeDue(view.State, copies, context.Session.Time.NowMs);
            var positions = await Task.WhenAll(
                due.Select(copy => ReadAsync(view.State, copy, view.Position.Index.Value, cancel))
            );
            schedule.Retry(due.Where((_, index) => positions[index] is null));
            if (copies.Count > 0 && due.Count == 0)
            {
                await Task.WhenAny(moved, AlignedDelay.WaitAsync(Interval, context.Session.Clock, cancel));
                cancel.ThrowIfCancellationRequested();
                continue;
            }

            await WaitForNextPollAsync(view.State, copies, moved, Interval - Stopwatch.GetElapsedTime(startedAt), cancel);
        }
    }

    /// <summary>
    /// Whether to poll a replica's replication position. A primary that was stopped for a role change is polled too, because the
    /// new primary must first catch up to the old primary's position.
    /// </summary>
    private static bool ShouldPoll(ClusterState state, Assignment copy) =>
        copy.Role != InstanceRole.Alone
        && copy.Spec.Hooks.ContainsKey(HookNames.Position)
        && (
            copy.Wanted
            || (
                copy.Role == InstanceRole.Primary
                && state.Running.Components[copy.Instance.Component] is { Stopped: false, Deleting: false }
                && state.Running.StatusOf(copy)?.State == InstanceState.Stopped
            )
        );

    /// <summary>
    /// Waits for the next poll. Returns early when assignments change, because a primary may have stopped. A node without
    /// replicas waits until its assignments change.
    /// </summary>
    private async Task WaitForNextPollAsync(
        ClusterState state,
        List<Assignment> copies,
        Task moved,
        TimeSpan delay,
        CancellationToken cancel
    )
    {
        await Task.Delay(MinDelay, context.Session.Clock, cancel);
        if (copies.Count == 0)
        {
            await moved.WaitAsync(cancel);
        }
        else if (delay > MinDelay)
        {
            using var woken = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            await Task.WhenAny(
                copies.Exists(copy => copy.Role == InstanceRole.Follower)
                    ? moved
                    : Task.Delay(Timeout.InfiniteTimeSpan, context.Session.Clock, woken.Token),
                Task.Delay(delay - MinDelay, context.Session.Clock, woken.Token)
            );
            await woken.CancelAsync();
            cancel.ThrowIfCancellationRequested();
        }
    }

    private static long? ParsePosition(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var position) ? position : null;

    private void ObserveReplay(Assignment copy, long received, long replayed)
    {
        var before = context.ReplayLags.GetValueOrDefault(copy.Instance, ReplayLag.None);
        var lag = before.Observe(received, replayed, Stopwatch.GetElapsedTime(0));
        context.ReplayLags[copy.Instance] = lag;
        var warning = new NodeWarning(NodeWarningKind.ReplayLagging, $"{copy.Instance}");
        context.Session.Problems.Set(LagTaskOf(copy.Instance), lag.Age > ReplayLag.Limit ? warning : null);
    }

    /// <summary>The log of a failed primary can end within a record, which no follower ever replays.</summary>
    private void ForgetLags(ClusterState state, List<Assignment> copies)
    {
        var following = copies
            .Where(copy => copy.Role == InstanceRole.Follower && RoleInfo.From(state, copy) is { Primary.IsServing: true })
            .Select(copy => copy.Instance);
        foreach (var instance in context.ReplayLags.Keys.Except(following))
        {
            context.ReplayLags.TryRemove(instance, out _);
            context.Session.Problems.Set(LagTaskOf(instance), null);
        }
    }

    /// <summary>Identifies the time for which a follower counts as having the acknowledged commits. Its position only grows meanwhile.</summary>
    private static long? WitnessedStreamOf(ClusterState state, Assignment copy) =>
        copy is { Role: InstanceRole.Follower, InSync: true, Spec.IsSynchronous: true }
        && state.Running.Assignments.PrimaryOf(copy.Instance) is { } primary
            ? primary.Quorum.Term ^ copy.SyncMs
            : null;

    /// <summary>A follower without a position takes over only if an operator accepts the loss.</summary>
    private long? ReportOldDisk(Assignment copy)
    {
        if (_behindWitnesses.TryAdd(copy.Instance, copy.SyncMs))
        {
            context.Session.Context.Logger.LogWarning(
                "{Instance} lacks commits that it has had, so it does not take over. Its disk may be an older image.",
                copy.Instance
            );
        }

        return null;
    }

    private static string LagTaskOf(InstanceId instance) => $"replay of {instance}";

    private async Task<long?> ReadAsync(ClusterState state, Assignment copy, long applied, CancellationToken cancel)
    {
        var isAwaited =
            !copy.Wanted || (copy.Role == InstanceRole.Follower && RoleInfo.From(state, copy) is not { Primary.IsServing: true });
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(HookTimeout);
        long? value = null;
        try
        {
            var outcome = await context.Hooks.RunAsync(
                copy,
                HookNames.Position,
                copy.Wanted ? Running : Stopped,
                readsOutput: true,
                timeout.Token
            );
            // A follower may add the position up to which it has replayed what it received.
            var words = outcome.Output.Trim().Split(' ');
            value = words.Length <= 2 ? ParsePosition(words[0]) : null;
            if (!isAwaited && value is { } received && words is [_, var second] && ParsePosition(second) is { } replayed)
            {
                ObserveReplay(copy, received, replayed);

                // The received part can end within a record, which a restart drops.
                if (WitnessedStreamOf(state, copy) is { } noted)
                {
                    Witnesses.Note(copy.Instance, noted, replayed);
                }
            }

            if (isAwaited && value is { } own && WitnessedStreamOf(state, copy) is { } stream)
            {
                value = await Witnesses.AskAsync(copy.Instance, stream, own, cancel) > own ? ReportOldDisk(copy) : own;
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // The 'position' hook timed out, so the replica's replication position is unknown. The replica cannot be promoted to
            // primary until its position is known.
        }

        await post(
            new AgentEvent.PositionRead(
                PartAssignments.ForHook(copy, HookNames.Position).Instance,
                new ReplicaPosition(copy.Generation, applied, value),
                isAwaited
            )
        );
        return value;
    }
}
