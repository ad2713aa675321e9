using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Traffic;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Sessions;

namespace Pryvd.Agent.Measuring;

/// <summary>
/// Samples the metrics of this node and its instances during a session, and saves them to a file. Only charts depend on them, so
/// a hang or failure here blocks nothing else.
/// </summary>
/// <param name="book">The history, shared by all sessions.</param>
/// <param name="traffic">Request counters of this node's proxies.</param>
internal sealed class FigureWatch(ClusterSession session, Func<CancellationToken, Task<IReadOnlyList<DriverInstance>>> list, FigureBook book, TrafficBook traffic, string dataDir)
{
    /// <summary>Number of steps between saves. A crash loses at most this many.</summary>
    private const int StepsToSave = 30;

    private static readonly TimeSpan GuardPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(3);

    private readonly string _path = Path.Combine(dataDir, "figures");
    private readonly string _node = $"{FigureBook.Node}{session.NodeName}";
    private readonly Rates _rates = new();
    private readonly Rates _requests = new();
    private readonly MachineMeter _machine = new(new ProcFile(), dataDir);
    private readonly InstanceMeter _instances = new(new ProcFile());
    private string _trouble = "";

    private TimeProvider Clock => session.Parts.Clock;

    /// <summary>Samples until the given task completes, then saves the history.</summary>
    public async Task RunAsync(Task ended)
    {
        var watching = WatchAsync(ended);
        await Task.WhenAny(ended);
        await Task.WhenAny(watching, Task.Delay(EndPatience));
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
                await OnThreadAsync(() => FigureFile.Save(_path, session.ClusterId, book));
            }
        }
    }

    /// <summary>All nodes sample at the same wall-clock times, so that their values can be added.</summary>
    private TimeSpan UntilNext() => FigureBook.Step - TimeSpan.FromTicks(Clock.GetUtcNow().Ticks % FigureBook.Step.Ticks);

    private void Load()
    {
        book.Clear();
        if (File.Exists(_path) && !FigureFile.Load(_path, session.ClusterId, book))
        {
            session.Parts.Logger.LogWarning("{Path} is damaged, or from another version or cluster. The metric history of this node starts empty", _path);
        }
    }

    private async Task<IReadOnlyList<DriverInstance>> RunsAsync()
    {
        using var patience = new CancellationTokenSource(GuardPatience);
        try
        {
            var runs = await list(patience.Token).WaitAsync(patience.Token);
            return [.. runs.Where(run => run is { End: null, Pid: > 0 } && !JobWork.IsRun(run.Instance))];
        }
        catch (Exception failure) when (failure is DriverException or GuardLostException or OperationCanceledException)
        {
            // The node's own metrics are still sampled.
            session.Parts.Logger.LogDebug("The instances of this node cannot be measured now: {Reason}", failure.Message);
            return [];
        }
    }

    private void Measure(IReadOnlyList<DriverInstance> runs)
    {
        _rates.Begin();
        var (machine, most) = _machine.Read(_node, _rates);
        var assigned = session.Store.Read().State.Running.Assignments;
        book.Add(Clock.GetUtcNow(), [.. machine, .. _instances.Read(runs, IsProcess, _rates), .. Requests(), .. Times()], most);

        bool IsProcess(InstanceId instance) => assigned.Find(instance.Whole) is not { } order || (PartOrders.Of(order).FirstOrDefault(part => part.Instance == instance)?.Spec.Driver ?? Driver.Process) == Driver.Process;
    }

    private IEnumerable<Measured> Requests()
    {
        _requests.Begin();
        return traffic.Read().Where(item => item.Host.Length > 0).GroupBy(item => $"{FigureBook.Host}{item.Host}").SelectMany(host => new Measured[]
        {
            new(host.Key, Measuring.Measure.Requests, _requests.OfCount(host.Key, Measuring.Measure.Requests, host.Sum(item => item.Requests))),
            new(host.Key, Measuring.Measure.Errors, _requests.OfCount(host.Key, Measuring.Measure.Errors, host.Sum(item => item.Errors))),
        });
    }

    private IEnumerable<Measured> Times() => traffic.Times().SelectMany(host => new Measured[]
    {
        new($"{FigureBook.Host}{host.Host}", Measuring.Measure.Median, host.Median),
        new($"{FigureBook.Host}{host.Host}", Measuring.Measure.Late, host.Late),
        new($"{FigureBook.Host}{host.Host}", Measuring.Measure.Slow, host.Slow),
    });

    /// <summary>
    /// Uses a dedicated thread, because reading disks and processes is slow and the pool is small. A recurring failure is logged
    /// as a warning only once.
    /// </summary>
    private Task OnThreadAsync(Action act) => Task.Factory.StartNew(
        () =>
        {
            try
            {
                act();
            }
            catch (Exception failure)
            {
                session.Parts.Logger.Log(failure.Message == _trouble ? LogLevel.Debug : LogLevel.Warning, "The metrics of this node are incomplete: {Reason}", failure.Message);
                _trouble = failure.Message;
            }
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
