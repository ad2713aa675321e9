using System.Collections.Concurrent;
using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Agent.Runner;

/// <summary>Tracks the status of the standby copies stored on this node, so that it can be reported to the leader.</summary>
internal sealed class StandbyRegistry
{
    private readonly ConcurrentDictionary<InstanceId, StandbyCopy> _all = new();

    /// <summary>Number of requested standby refreshes that are still pending, per instance.</summary>
    private readonly ConcurrentDictionary<InstanceId, int> _requestedRounds = new();

    private readonly ConcurrentDictionary<InstanceId, TaskCompletionSource<RoundResult>> _lastRounds = new();

    private TaskCompletionSource _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes at the next call of <see cref="RequestRounds"/>.</summary>
    public Task Requested => Volatile.Read(ref _requested).Task;

    public IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> All => _all.ToArray();

    public StandbyCopy? Find(InstanceId instance) => _all.GetValueOrDefault(instance);

    public void Put(InstanceId instance, StandbyCopy copy) => _all[instance] = copy;

    public void Remove(InstanceId instance) => _all.TryRemove(instance, out _);

    /// <summary>
    /// Forces a number of syncs of a standby copy, even if no data has changed. Syncs alternate between two folders, so it takes
    /// two syncs to refresh all the data.
    /// </summary>
    public void RequestRounds(InstanceId instance, int rounds)
    {
        _requestedRounds.AddOrUpdate(instance, rounds, (_, pending) => Math.Max(pending, rounds));
        Interlocked.Exchange(ref _requested, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    public bool IsRoundRequested(InstanceId instance) => _requestedRounds.GetValueOrDefault(instance) > 0;

    /// <summary>
    /// Records that one requested sync of the standby copy is complete. Call this only for a sync that started after the request.
    /// </summary>
    public void CompleteRound(InstanceId instance) =>
        _requestedRounds.AddOrUpdate(instance, 0, (_, rounds) => Math.Max(0, rounds - 1));

    /// <summary>
    /// Requests a last sync of the standby copy, because the instance's machine is shutting down. The sync starts after this
    /// call.
    /// </summary>
    public Task<RoundResult> RequestLastRound(InstanceId instance) =>
        _lastRounds.GetOrAdd(instance, _ => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>
    /// Takes the pending request to sync a standby copy one last time before a shutdown. Returns null if there is none.
    /// </summary>
    public TaskCompletionSource<RoundResult>? TakeLastRoundRequest(InstanceId instance) =>
        _lastRounds.TryRemove(instance, out var request) ? request : null;

    public StandbyDemand DemandOf(Assignment assignment) =>
        new(
            assignment,
            Find(assignment.Instance),
            IsRoundRequested(assignment.Instance),
            _lastRounds.ContainsKey(assignment.Instance)
        );

    public IEnumerable<StandbyReport> Reports() =>
        _all.Select(item => new StandbyReport
        {
            Component = item.Key.Component,
            Ordinal = item.Key.Number,
            MomentMs = item.Value.SnapshotTimeMs,
            HeldMs = item.Value.PausedMs,
            Problem = item.Value.Error,
            KeptVersion = item.Value.PreUpdate?.Version ?? 0,
            KeptMomentMs = item.Value.PreUpdate?.SnapshotTimeMs ?? 0,
            Lineage = item.Value.Lineage,
            Term = item.Value.Term,
            Full = item.Value.IsFull,
            Broken = item.Value.IsBroken,
            HistoryMs = item.Value.HistoryMs,
        });
}
