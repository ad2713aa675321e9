using System.Collections.Concurrent;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Facts;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Checks;

/// <summary>
/// Runs the health checks of this node's instances (H1) independently of each other, and reports when their combined result
/// changes.
/// </summary>
/// <param name="turned">Called on each change. Must not throw.</param>
/// <param name="bootMs">Reads CLOCK_BOOTTIME.</param>
/// <param name="fails">Called with each new reason why the checks have not passed yet.</param>
internal sealed class CheckRunner(
    Func<AgentEvent.CheckTurned, ValueTask> turned, Func<long> bootMs, Func<AgentEvent.CheckFails, ValueTask>? fails = null, InstanceCounts? counts = null) : IAsyncDisposable
{
    /// <summary>Maximum interval between checks until the first result, so that a successful start is noticed quickly.</summary>
    private const int EagerMs = 200;

    /// <summary>
    /// The startup interval for a command check in a container. It is longer because the engine needs 0.1 s of CPU time to start
    /// a command.
    /// </summary>
    private const int EagerInsideMs = 1_000;

    /// <summary>Number of failure reasons per run that are reported immediately. Further reasons are rate-limited.</summary>
    private const int MostAtOnce = 5;

    private const int TellEachMs = 30_000;

    private readonly ConcurrentDictionary<(InstanceId Instance, long Run), Watched> _watched = new();

    public void Watch(DriverInstance run, Assignment assignment, ProbeTarget target)
    {
        var checks = assignment.Spec.Checks.Where(c => c.Kind != CheckKind.Process).ToList();
        if (checks.Count > 0)
        {
            var watched = new Watched(this, run, checks, target);
            if (_watched.TryAdd((run.Instance, run.Run), watched))
            {
                watched.Begin();
            }
        }
    }

    public void Unwatch(InstanceId instance, long run)
    {
        if (_watched.TryRemove((instance, run), out var watched))
        {
            _ = watched.EndAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var key in _watched.Keys)
        {
            if (_watched.TryRemove(key, out var watched))
            {
                await watched.EndAsync();
            }
        }
    }

    /// <summary>The checks of one run.</summary>
    private sealed class Watched(CheckRunner runner, DriverInstance run, List<CheckSpec> checks, ProbeTarget target)
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly SemaphoreSlim _gate = new(1);
        private readonly (CheckTally Tally, string Detail)[] _results = [.. checks.Select(_ => (CheckTally.New, ""))];
        private bool? _said;
        private string _problem = "";
        private int _told;
        private long _toldAt;
        private Task _running = Task.CompletedTask;

        public void Begin() => _running = Task.WhenAll(checks.Select((_, number) => Task.Run(() => RepeatAsync(number))));

        public async Task EndAsync()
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
                    await LookAsync(number);
                    var eager = check.Kind == CheckKind.Command && target.Inside is not null ? EagerInsideMs : EagerMs;
                    var pause = _results[number].Tally.IsHealthy is null ? Math.Min(eager, check.IntervalMs) : check.IntervalMs;
                    await Task.Delay(pause, _stop.Token);
                }
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                // The run has exited or is being stopped, so the result is not needed.
            }
        }

        private async Task LookAsync(int number)
        {
            try
            {
                var began = runner.BootMs();
                var problem = await Probes.LookAsync(checks[number], target, _stop.Token) ?? await StrangerAsync(number);
                if (problem is not null && await WasHeldSinceAsync(began))
                {
                    return;
                }

                runner.Counts?.Checked(run.Instance.Component, problem is null);
                await TakeAsync(number, problem, _results[number].Tally.With(problem is null, runner.IsStarting(run, checks[number]), checks[number]));
            }
            catch (DriverException silence) when (silence.IsEngineSilent)
            {
                // The health status is left unchanged: the instance may be serving normally while its container engine is
                // unreachable.
                await TakeAsync(number, silence.Message, _results[number].Tally);
            }
        }

        /// <summary>
        /// An instance cannot respond while it is frozen for a copy of its files, so a check that fails during that time is
        /// ignored.
        /// </summary>
        private async Task<bool> WasHeldSinceAsync(long bootMs)
        {
            try
            {
                return target.Driver is { } driver && (await driver.ListAsync(_stop.Token)).Any(known => known.Instance == run.Instance && known.Run == run.Run && known.HeldUntilBootMs >= bootMs);
            }
            catch (DriverException)
            {
                return false;
            }
        }

        /// <summary>
        /// Until an instance is known to be healthy, a check may be answered by another process that already had the port.
        /// </summary>
        private async Task<string?> StrangerAsync(int number)
        {
            if (_results[number].Tally.IsHealthy == true || target.Driver is not { } driver || !target.Ports.TryGetValue(checks[number].Port, out var port) || target.Published.Any(item => item.Name == checks[number].Port))
            {
                return null;
            }

            try
            {
                return await driver.StrangerAtAsync(run.Instance, run.Run, port, _stop.Token) is { } stranger
                    ? $"port {port} belongs to {stranger}, which was there before this instance"
                    : null;
            }
            catch (DriverException)
            {
                // The check itself passed. Driver failures are handled where the runs are listed.
                return null;
            }
        }

        private async Task TakeAsync(int number, string? problem, CheckTally tally)
        {
            await _gate.WaitAsync(_stop.Token);
            try
            {
                _results[number] = (tally, problem is null ? "" : $"check {checks[number].Name}: {problem}");
                if (Verdict() is { } verdict && verdict != _said)
                {
                    _said = verdict;
                    await runner.SayAsync(run, verdict, verdict ? "" : Why());
                }
                else if (_said is null && Problems() is { Length: > 0 } problems && problems != _problem && MayTell() && runner.Fails is { } tell)
                {
                    (_problem, _told, _toldAt) = (problems, _told + 1, runner.BootMs());
                    await tell(new AgentEvent.CheckFails(run.Instance, run.Run, _problem));
                }
            }
            finally
            {
                _gate.Release();
            }
        }

        /// <summary>
        /// Limits the rate of reports to the cluster, because a command's output may differ each time, for example by a
        /// timestamp.
        /// </summary>
        private bool MayTell() => _told < MostAtOnce || runner.BootMs() - _toldAt >= TellEachMs;

        /// <summary>Returns false if any check is unhealthy, true if all are healthy, and null otherwise.</summary>
        private bool? Verdict()
        {
            if (_results.Any(r => r.Tally.IsHealthy == false))
            {
                return false;
            }

            return _results.All(r => r.Tally.IsHealthy == true) ? true : null;
        }

        private string Problems() => string.Join("; ", _results.Where(r => r.Detail.Length > 0).Select(r => r.Detail));

        private string Why() => string.Join("; ", _results.Where(r => r.Tally.IsHealthy == false && r.Detail.Length > 0).Select(r => r.Detail));
    }

    private Func<AgentEvent.CheckFails, ValueTask>? Fails => fails;

    private InstanceCounts? Counts => counts;

    private long BootMs() => bootMs();

    private bool IsStarting(DriverInstance run, CheckSpec check) => bootMs() - run.StartedBootMs < check.StartupMs;

    private ValueTask SayAsync(DriverInstance run, bool healthy, string detail) => turned(new AgentEvent.CheckTurned(run.Instance, run.Run, healthy, detail));
}
