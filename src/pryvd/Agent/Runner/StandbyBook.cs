using System.Collections.Concurrent;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>How the standbys of this node are, for its reports to the leader.</summary>
internal sealed class StandbyBook
{
    private readonly ConcurrentDictionary<InstanceId, StandbyCopy> _all = new();

    /// <summary>How many rounds somebody waits for.</summary>
    private readonly ConcurrentDictionary<InstanceId, int> _asked = new();

    private readonly ConcurrentDictionary<InstanceId, TaskCompletionSource<string>> _lastRounds = new();

    public IReadOnlyCollection<KeyValuePair<InstanceId, StandbyCopy>> All => _all.ToArray();

    public StandbyCopy? Find(InstanceId instance) => _all.GetValueOrDefault(instance);

    public void Put(InstanceId instance, StandbyCopy copy) => _all[instance] = copy;

    public void Remove(InstanceId instance) => _all.TryRemove(instance, out _);

    /// <summary>Asks for rounds without a pause, whether something has changed or not. After two of them nothing of the standby is older.</summary>
    public void Ask(InstanceId instance, int rounds) => _asked.AddOrUpdate(instance, rounds, (_, pending) => Math.Max(pending, rounds));

    public bool IsAsked(InstanceId instance) => _asked.GetValueOrDefault(instance) > 0;

    /// <summary>One that was asked for when it began has come to its end.</summary>
    public void Answer(InstanceId instance) => _asked.AddOrUpdate(instance, 0, (_, rounds) => Math.Max(0, rounds - 1));

    /// <summary>Requests a round that starts after this call, because the machine of the instance is shutting down.</summary>
    /// <returns>The error of that round; empty if it succeeded.</returns>
    public Task<string> RequestLastRound(InstanceId instance) =>
        _lastRounds.GetOrAdd(instance, _ => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>Removes and returns the pending request; null if there is none.</summary>
    public TaskCompletionSource<string>? TakeLastRoundRequest(InstanceId instance) =>
        _lastRounds.TryRemove(instance, out var request) ? request : null;

    public IEnumerable<StandbyReport> Reports() => _all.Select(item => new StandbyReport
    {
        Component = item.Key.Component, Ordinal = item.Key.Number, MomentMs = item.Value.MomentMs, HeldMs = item.Value.HeldMs, Problem = item.Value.Problem, KeptVersion = item.Value.Kept?.Version ?? 0, KeptMomentMs = item.Value.Kept?.MomentMs ?? 0,
        Lineage = item.Value.Lineage,
        Term = item.Value.Term,
    });
}
