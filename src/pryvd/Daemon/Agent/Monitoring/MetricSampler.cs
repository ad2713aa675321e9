using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Traffic;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Sessions;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Samples the metrics of this node and its instances, and saves them to a file. The metrics are used only for charts, so a hang
/// or failure in the sampler blocks nothing else.
/// </summary>
/// <param name="history">The metric history, which outlives this sampler.</param>
/// <param name="traffic">Request counters of this node's proxies.</param>
internal sealed class MetricSampler(
    ClusterSession session,
    Func<CancellationToken, Task<IReadOnlyList<DriverInstance>>> listRuns,
    MetricHistory history,
    TrafficStats traffic,
    string dataDir
)
{
    /// <summary>The history is saved to disk after this many samples. A crash loses at most this many samples.</summary>
    private const int StepsToSave = 30;

    private static readonly TimeSpan GuardTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(3);

    private readonly string _path = Path.Combine(dataDir, "figures");
    private readonly string _node = $"{MetricHistory.NodePrefix}{session.NodeName}";
    private readonly Rates _rates = new();
    private readonly Rates _requests = new();
    private readonly MachineMeter _machine = new(new ProcFile(), dataDir);
    private readonly InstanceMeter _instances = new(new ProcFile());
    private string _lastError = "";

    private TimeProvider Clock => session.Clock;

    /// <summary>Samples until the given task completes, then saves the history.</summary>
    public async Task RunAsync(Task ended)
    {
        var watching = WatchAsync(ended);
        await Task.WhenAny(ended);
        await Task.WhenAny(watching, Task.Delay(StopTimeout, session.Clock));
    }

    private async Task WatchAsync(Task ended)
    {
        await OnThreadAsync(Load);
        for (var step = 1; !ended.IsCompleted; step++)
        {
            var runs = await RunsAsync();
            await OnThreadAsync(() => Measure(runs));
            await Task.WhenAny(ended, Task.Delay(UntilNext(), Clock));
            if (step % StepsToSave == 0 || ended.IsCompleted)
            {
                await OnThreadAsync(() => MetricFile.Save(_path, session.ClusterId, history));
            }
        }
    }

    /// <summary>All nodes sample at the same wall-clock times, so that their values can be added.</summary>
    private TimeSpan UntilNext() => MetricHistory.Step - TimeSpan.FromTicks(Clock.GetUtcNow().Ticks % MetricHistory.Step.Ticks);

    private void Load()
    {
        history.Clear();
        if (File.Exists(_path) && !MetricFile.Load(_path, session.ClusterId, history))
        {
            session.Context.Logger.LogWarning(
                "{Path} is damaged, or from another version or cluster. The metric history of this node starts empty",
                _path
            );
        }
    }

    private async Task<IReadOnlyList<DriverInstance>> RunsAsync()
    {
        using var timeout = new CancellationTokenSource(GuardTimeout);
        try
        {
            var runs = await listRuns(timeout.Token).WaitAsync(timeout.Token);
            return [.. runs.Where(run => run is { End: null, Pid: > 0 } && !JobWork.IsRun(run.Instance))];
        }
        catch (Exception failure) when (failure is DriverException or GuardLostException or OperationCanceledException)
        {
            // The instances cannot be listed, so their metrics are skipped this time. The metrics of the node itself are still
            // sampled.
            session.Context.Logger.LogDebug("The instances of this node cannot be measured now: {Reason}", failure.Message);
            return [];
        }
    }

    private void Measure(IReadOnlyList<DriverInstance> runs)
    {
        _rates.StartRound();
        var (machine, capacity) = _machine.Read(_node, _rates);
        var assigned = session.Store.Read().State.Running.Assignments;
        history.Add(
            Clock.GetUtcNow(),
            [.. machine, .. _instances.Read(runs, IsProcess, _rates), .. Requests(), .. Latencies()],
            capacity
        );

        bool IsProcess(InstanceId instance) =>
            assigned.Find(instance.Parent) is not { } assignment
            || (PartAssignments.For(assignment).FirstOrDefault(part => part.Instance == instance)?.Spec.Driver ?? Driver.Process)
                == Driver.Process;
    }

    private IEnumerable<MetricSample> Requests()
    {
        _requests.StartRound();
        return traffic
            .Read()
            .Where(item => item.Host.Length > 0)
            .GroupBy(item => $"{MetricHistory.HostPrefix}{item.Host}")
            .SelectMany(host =>
                new MetricSample[]
                {
                    new(
                        host.Key,
                        Monitoring.MetricKind.Requests,
                        _requests.PerSecondFromZero(host.Key, Monitoring.MetricKind.Requests, host.Sum(item => item.Requests))
                    ),
                    new(
                        host.Key,
                        Monitoring.MetricKind.Errors,
                        _requests.PerSecondFromZero(host.Key, Monitoring.MetricKind.Errors, host.Sum(item => item.Errors))
                    ),
                }
            );
    }

    private IEnumerable<MetricSample> Latencies() =>
        traffic
            .Latencies()
            .SelectMany(host =>
                new MetricSample[]
                {
                    new($"{MetricHistory.HostPrefix}{host.Host}", Monitoring.MetricKind.Median, host.Median),
                    new($"{MetricHistory.HostPrefix}{host.Host}", Monitoring.MetricKind.Late, host.Late),
                    new($"{MetricHistory.HostPrefix}{host.Host}", Monitoring.MetricKind.Slow, host.Slow),
                }
            );

    /// <summary>
    /// Runs the action on a dedicated thread, because reading disk and process statistics is slow and the thread pool is small. A
    /// recurring failure is logged as a warning only once.
    /// </summary>
    private Task OnThreadAsync(Action action) =>
        Task.Factory.StartNew(
            () =>
            {
                try
                {
                    action();
                }
                catch (Exception failure)
                {
                    session.Context.Logger.Log(
                        failure.Message == _lastError ? LogLevel.Debug : LogLevel.Warning,
                        "The metrics of this node are incomplete: {Reason}",
                        failure.Message
                    );
                    _lastError = failure.Message;
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
}
