using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading.Channels;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;
using Pryvd.Store;

namespace Pryvd.Agent.Files;

/// <summary>
/// Keeps the configuration of this node's instances in sync with the state, and notifies the agent core of each change. It reads
/// the local copy of the state, so it works without a leader.
/// </summary>
internal sealed class Configuring(StateStore store, Func<AgentSelf> self, OpenedSecrets secrets, FileFolder folder, Func<AgentEvent, ValueTask> tell)
{
    /// <summary>Changes often come in bursts, so a round waits this long for further changes.</summary>
    private static readonly TimeSpan Gather = TimeSpan.FromMilliseconds(20);

    /// <summary>Retry interval after a transient failure, such as a secret that could not be decrypted.</summary>
    private static readonly TimeSpan RetryPace = TimeSpan.FromSeconds(2);

    /// <summary>After a round, the watcher waits this many times the round's duration, which limits its CPU use.</summary>
    private const int Share = 5;

    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentDictionary<InstanceId, Assignment> _orders = new();
    private readonly Dictionary<InstanceId, Reading> _readings = [];
    private readonly Channel<bool> _ordered = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    /// <summary>Starts keeping the instance configured for this assignment.</summary>
    public void Follow(Assignment order)
    {
        if (Configuration.IsNeededBy(order.Spec))
        {
            _orders[order.Instance] = order;
            _ordered.Writer.TryWrite(true);
        }
        else
        {
            Leave(order.Instance);
        }
    }

    public void Leave(InstanceId instance) => _orders.TryRemove(instance, out _);

    /// <summary>Deletes the files of previous versions once the instance has started with its current files.</summary>
    public void Started(InstanceId instance)
    {
        if (_orders.TryGetValue(instance, out var order))
        {
            folder.KeepOnly(order);
        }
    }

    public async Task RunAsync(CancellationToken stop)
    {
        for (ClusterFacts? facts = null; ;)
        {
            var began = Stopwatch.GetTimestamp();
            facts = new ClusterFacts(store.Read().State, self(), facts);
            await RoundAsync(facts, stop);
            var pause = Stopwatch.GetElapsedTime(began) * Share;
            await Task.Delay(pause < LongestPause ? pause : LongestPause, stop);
            await NewsAsync(facts, stop);
        }
    }

    private async Task RoundAsync(ClusterFacts facts, CancellationToken stop)
    {
        foreach (var gone in _readings.Keys.Where(instance => !_orders.ContainsKey(instance)).ToList())
        {
            _readings.Remove(gone);
        }

        foreach (var order in _orders.Values)
        {
            if (_readings.TryGetValue(order.Instance, out var last) && ReferenceEquals(last.Order, order) && last.WouldReadTheSame(facts))
            {
                continue;
            }

            var reading = _readings[order.Instance] = new Reading(order, facts, secrets);
            await tell(new AgentEvent.Configured(order.Instance, await reading.RunAsync(folder, stop)));
        }

        secrets.KeepOnly(_readings.Values.SelectMany(reading => reading.Secrets).ToHashSet());
    }

    /// <summary>Waits until another round could produce a different result.</summary>
    private async Task NewsAsync(ClusterFacts last, CancellationToken stop)
    {
        using var woken = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var ordered = _ordered.Reader.ReadAsync(woken.Token).AsTask();
        var retry = _readings.Values.Any(reading => reading.MayRetry) ? Task.Delay(RetryPace, woken.Token) : Task.Delay(Timeout.Infinite, woken.Token);
        var changed = _orders.IsEmpty ? Task.Delay(Timeout.Infinite, woken.Token) : ChangedAsync(last, woken.Token);
        var first = await Task.WhenAny(ordered, retry, changed);
        await woken.CancelAsync();
        stop.ThrowIfCancellationRequested();
        await first;
    }

    private async Task ChangedAsync(ClusterFacts last, CancellationToken cancel)
    {
        for (var view = store.Read(); last.IsOf(view.State); view = store.Read())
        {
            await store.WaitAppliedAsync(view.Position.Index.Next(), cancel);
        }

        await Task.Delay(Gather, cancel);
    }
}
