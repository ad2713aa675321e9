using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading.Channels;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Store;

namespace Pryvd.Agent.Files;

/// <summary>
/// Keeps the configuration of this node's instances in sync with the cluster state, and notifies the agent core of each change.
/// The watcher reads the local copy of the state, so it works without a leader.
/// </summary>
internal sealed class ConfigurationWatcher(
    StateStore store,
    Func<AgentSelf> self,
    SecretCache secrets,
    RenderedFiles folder,
    Func<AgentEvent, ValueTask> notify
)
{
    /// <summary>Debounce delay before configurations are reloaded, because changes often come in bursts.</summary>
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>Retry interval after a transient failure, such as a secret that could not be decrypted.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Limits CPU use. After reloading the configurations, the watcher sleeps this many times as long as the reload took.
    /// </summary>
    private const int IdleFactor = 5;

    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentDictionary<InstanceId, Assignment> _assignments = new();
    private readonly Dictionary<InstanceId, ConfigurationLoader> _loaders = [];
    private readonly Channel<bool> _assignmentSignal = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );

    /// <summary>Starts watching the instance's configuration for changes.</summary>
    public void Watch(Assignment assignment)
    {
        if (Configuration.IsNeededBy(assignment.Spec))
        {
            _assignments[assignment.Instance] = assignment;
            _assignmentSignal.Writer.TryWrite(true);
        }
        else
        {
            Unwatch(assignment.Instance);
        }
    }

    public void Unwatch(InstanceId instance) => _assignments.TryRemove(instance, out _);

    /// <summary>
    /// Deletes the configuration files of previous versions once the instance has started with its current files.
    /// </summary>
    public void Started(InstanceId instance)
    {
        if (_assignments.TryGetValue(instance, out var assignment))
        {
            folder.KeepOnly(assignment);
        }
    }

    public async Task RunAsync(CancellationToken stop)
    {
        for (TemplateData? data = null; ; )
        {
            var startedAt = Stopwatch.GetTimestamp();
            var view = store.Read();
            var holds = (data?.Holds ?? RouteHolds.None).Update(view.State.Running, Environment.TickCount64);
            data = new TemplateData(view.State, self(), data) { Holds = holds };
            await RoundAsync(data, stop);
            if (_loaders.Values.Any(loader => loader.ListsInstances))
            {
                await notify(new AgentEvent.FilesRendered(view.Position.Index));
            }

            var delay = Stopwatch.GetElapsedTime(startedAt) * IdleFactor;
            await Task.Delay(delay < MaxDelay ? delay : MaxDelay, TimeProvider.System, stop);
            await WaitForChangeAsync(data, stop);
        }
    }

    private async Task RoundAsync(TemplateData data, CancellationToken stop)
    {
        foreach (var removed in _loaders.Keys.Where(instance => !_assignments.ContainsKey(instance)).ToList())
        {
            _loaders.Remove(removed);
        }

        foreach (var assignment in _assignments.Values)
        {
            if (
                _loaders.TryGetValue(assignment.Instance, out var last)
                && ReferenceEquals(last.Assignment, assignment)
                && last.IsUpToDate(data)
            )
            {
                continue;
            }

            var loader = _loaders[assignment.Instance] = new ConfigurationLoader(assignment, data, secrets);
            await notify(new AgentEvent.Configured(assignment.Instance, await loader.RunAsync(folder, stop)));
        }

        secrets.KeepOnly(_loaders.Values.SelectMany(loader => loader.Secrets).ToHashSet());
    }

    /// <summary>Waits until an assignment or the cluster state changes, or a retry or the end of a hold may be due.</summary>
    private async Task WaitForChangeAsync(TemplateData last, CancellationToken stop)
    {
        using var woken = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var assigned = _assignmentSignal.Reader.ReadAsync(woken.Token).AsTask();
        var retry =
            last.Holds.IsActive || _loaders.Values.Any(loader => loader.MayRetry)
                ? Task.Delay(RetryInterval, TimeProvider.System, woken.Token)
                : Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, woken.Token);
        var changed = _assignments.IsEmpty
            ? Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, woken.Token)
            : ChangedAsync(last, woken.Token);
        var first = await Task.WhenAny(assigned, retry, changed);
        await woken.CancelAsync();
        stop.ThrowIfCancellationRequested();
        await first;
    }

    private async Task ChangedAsync(TemplateData last, CancellationToken cancel)
    {
        for (var view = store.Read(); last.IsCurrentFor(view.State); view = store.Read())
        {
            await store.WaitAppliedAsync(view.Position.Index.Next(), cancel);
        }

        await Task.Delay(DebounceDelay, TimeProvider.System, cancel);
    }
}
