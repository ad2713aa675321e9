using System.Collections.Concurrent;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Checks;

/// <summary>
/// Runs the health checks of this node's instances independently of each other. Reports each change in the combined result of an
/// instance's checks.
/// </summary>
/// <param name="onHealthChanged">Called on each change. Must not throw.</param>
/// <param name="bootMs">Reads CLOCK_BOOTTIME.</param>
/// <param name="onFailing">
/// Called with the failure reason whenever it changes, as long as the health checks have not passed yet.
/// </param>
internal sealed class CheckRunner(
    Func<AgentEvent.HealthChanged, ValueTask> onHealthChanged,
    Func<long> bootMs,
    Func<AgentEvent.CheckFailing, ValueTask>? onFailing = null,
    InstanceCounts? counts = null
) : IAsyncDisposable
{
    /// <summary>Maximum interval between checks until the first result, so that a successful start is noticed quickly.</summary>
    private const int StartupIntervalMs = 200;

    /// <summary>
    /// Maximum interval between health checks during startup, for a check that runs a command in a container. This interval is
    /// longer than for other checks, because each command costs 0.1 s of CPU time if the container engine has to start it.
    /// </summary>
    private const int ContainerStartupIntervalMs = 1_000;

    /// <summary>
    /// Number of check failure reasons that are reported immediately for each process. Further reasons are rate-limited.
    /// </summary>
    private const int MaxUnthrottledReports = 5;

    private const int ReportIntervalMs = 30_000;

    private readonly ConcurrentDictionary<(InstanceId Instance, long Run), RunChecks> _watched = new();

    public void Watch(DriverInstance run, Assignment assignment, ProbeTarget target)
    {
        var checks = assignment.Spec.Checks.Where(c => c.Kind != CheckKind.Process).ToList();
        if (checks.Count > 0)
        {
            var watched = new RunChecks(this, run, checks, target);
            if (_watched.TryAdd((run.Instance, run.Run), watched))
            {
                watched.Start();
            }
        }
    }

    public void Unwatch(InstanceId instance, long run)
    {
        if (_watched.TryRemove((instance, run), out var watched))
        {
            _ = watched.StopAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var key in _watched.Keys)
        {
            if (_watched.TryRemove(key, out var watched))
            {
                await watched.StopAsync();
            }
        }
    }

    /// <summary>The health checks of one instance process.</summary>
    private sealed class RunChecks(CheckRunner runner, DriverInstance run, List<CheckSpec> checks, ProbeTarget target)
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly SemaphoreSlim _gate = new(1);
        private readonly (CheckTally Tally, string Detail)[] _results = [.. checks.Select(_ => (CheckTally.New, ""))];
        private bool? _reportedHealth;
        private string _reportedError = "";
        private int _reportCount;
        private long _lastReportMs;
        private Task _running = Task.CompletedTask;

        public void Start() => _running = Task.WhenAll(checks.Select((_, number) => Task.Run(() => RepeatAsync(number))));

        public async Task StopAsync()
        {
            await _stop.CancelAsync();
            await _running;
            _stop.Dispose();
            _gate.Dispose();
        }

        private async Task RepeatAsync(int number)
        {
            var check = checks[number];
            try
            {
                while (!_stop.IsCancellationRequested)
                {
                    await ProbeAsync(number);
                    var delay = _results[number].Tally.IsHealthy is null
                        ? Math.Min(StartupDelayMs(check), check.IntervalMs)
                        : check.IntervalMs;
                    await Task.Delay(TimeSpan.FromMilliseconds(delay), TimeProvider.System, _stop.Token);
                }
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                // The instance's process has exited or is being stopped, so the health check result is no longer needed.
            }
        }

        /// <summary>
        /// The delay of a command in a container grows with the container's age. It is short only while failures do not count.
        /// </summary>
        private long StartupDelayMs(CheckSpec check)
        {
            if (check.Kind != CheckKind.Command || target.Container is null)
            {
                return StartupIntervalMs;
            }

            return runner.IsStarting(run, check)
                ? Math.Clamp((runner.BootMs() - run.StartedBootMs) / 4, StartupIntervalMs, ContainerStartupIntervalMs)
                : ContainerStartupIntervalMs;
        }

        private async Task ProbeAsync(int number)
        {
            try
            {
                var startedAt = runner.BootMs();
                var error = await Probes.ProbeAsync(checks[number], target, _stop.Token) ?? await FindPortConflictAsync(number);
                if (
                    error is not null
                    && (await WasFrozenSinceAsync(startedAt) || await target.WasHeldSinceAsync(startedAt, _stop.Token))
                )
                {
                    return;
                }

                runner.Counts?.Checked(run.Instance.Component, error is null);
                await RecordResultAsync(
                    number,
                    error,
                    _results[number].Tally.With(error is null, runner.IsStarting(run, checks[number]), checks[number])
                );
            }
            catch (DriverException failure) when (failure.IsEngineUnresponsive)
            {
                // The health status is left unchanged: the instance may be serving normally while its container engine is
                // unreachable.
                await RecordResultAsync(number, failure.Message, _results[number].Tally);
            }
        }

        /// <summary>
        /// Whether the instance was frozen for a data snapshot since the given time. A frozen instance cannot respond, so its
        /// failed checks are ignored.
        /// </summary>
        private async Task<bool> WasFrozenSinceAsync(long bootMs)
        {
            try
            {
                return target.Driver is { } driver
                    && (await driver.ListAsync(_stop.Token)).Any(known =>
                        known.Instance == run.Instance && known.Run == run.Run && known.FrozenUntilBootMs >= bootMs
                    );
            }
            catch (DriverException)
            {
                return false;
            }
        }

        /// <summary>
        /// Detects whether an unrelated process owns the checked port and answered the check. Applies only until the instance is
        /// known to be healthy.
        /// </summary>
        private async Task<string?> FindPortConflictAsync(int number)
        {
            if (
                _results[number].Tally.IsHealthy == true
                || target.Driver is not { } driver
                || !target.Ports.TryGetValue(checks[number].Port, out var port)
                || target.Published.Any(item => item.Name == checks[number].Port)
            )
            {
                return null;
            }

            try
            {
                return await driver.FindPortConflictAsync(run.Instance, run.Run, port, _stop.Token) is { } otherProcess
                    ? $"port {port} belongs to {otherProcess}, which was running before this project started"
                    : null;
            }
            catch (DriverException)
            {
                // Ignore the error, because the health check itself passed. It is handled the next time the processes are listed.
                return null;
            }
        }

        private async Task RecordResultAsync(int number, string? error, CheckTally tally)
        {
            await _gate.WaitAsync(_stop.Token);
            try
            {
                _results[number] = (tally, error is null ? "" : $"check {checks[number].Name}: {error}");
                if (Verdict() is { } verdict && verdict != _reportedHealth)
                {
                    _reportedHealth = verdict;
                    await runner.ReportChangeAsync(run, verdict, verdict ? "" : UnhealthyErrors());
                }
                else if (
                    _reportedHealth is null
                    && AllErrors() is { Length: > 0 } errors
                    && errors != _reportedError
                    && CanReport()
                    && runner.OnFailing is { } report
                )
                {
                    (_reportedError, _reportCount, _lastReportMs) = (errors, _reportCount + 1, runner.BootMs());
                    await report(new AgentEvent.CheckFailing(run.Instance, run.Run, _reportedError));
                }
            }
            finally
            {
                _gate.Release();
            }
        }

        /// <summary>
        /// Whether another health check failure may be reported to the cluster now. Reports are rate-limited, because a check
        /// command's output may differ each time, for example if it contains a timestamp.
        /// </summary>
        private bool CanReport() => _reportCount < MaxUnthrottledReports || runner.BootMs() - _lastReportMs >= ReportIntervalMs;

        /// <summary>Returns false if any check is unhealthy, true if all are healthy, and null otherwise.</summary>
        private bool? Verdict()
        {
            if (_results.Any(r => r.Tally.IsHealthy == false))
            {
                return false;
            }

            return _results.All(r => r.Tally.IsHealthy == true) ? true : null;
        }

        private string AllErrors() => string.Join("; ", _results.Where(r => r.Detail.Length > 0).Select(r => r.Detail));

        private string UnhealthyErrors() =>
            string.Join("; ", _results.Where(r => r.Tally.IsHealthy == false && r.Detail.Length > 0).Select(r => r.Detail));
    }

    private Func<AgentEvent.CheckFailing, ValueTask>? OnFailing => onFailing;

    private InstanceCounts? Counts => counts;

    private long BootMs() => bootMs();

    private bool IsStarting(DriverInstance run, CheckSpec check) => bootMs() - run.StartedBootMs < check.StartupMs;

    private ValueTask ReportChangeAsync(DriverInstance run, bool healthy, string detail) =>
        onHealthChanged(new AgentEvent.HealthChanged(run.Instance, run.Run, healthy, detail));
}
