using System.Threading.Channels;
using Pryvd.Hosting;

namespace Pryvd.Tests.Hosting;

public sealed class PeriodicTaskTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly ManualTimers _clock = new();
    private readonly TaskCompletionSource _ended = new();
    private int _runs;

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task The_task_runs_once_per_interval_until_the_session_ends(bool delaysFirstRun, int runsBeforeFirstDelay)
    {
        var running = (new PeriodicTask("counting", Interval, () => _runs++) with { DelaysFirstRun = delaysFirstRun }).RunAsync(
            _clock,
            _ended.Task
        );

        var fire = await _clock.NextTimerAsync();
        Assert.Equal(runsBeforeFirstDelay, _runs);
        fire();
        await _clock.NextTimerAsync();
        _ended.SetResult();
        await running.WaitAsync(Deadline);

        Assert.Equal(runsBeforeFirstDelay + 1, _runs);
    }

    [Fact]
    public async Task Cancelling_ends_the_task_without_another_run()
    {
        using var stop = new CancellationTokenSource();
        var running = new PeriodicTask("counting", Interval, () => _runs++).RunAsync(_clock, _ended.Task, stop.Token);

        await stop.CancelAsync();
        await running.WaitAsync(Deadline);

        Assert.Equal(1, _runs);
    }

    private sealed class ManualTimers : TimeProvider
    {
        private readonly Channel<Action> _timers = Channel.CreateUnbounded<Action>();

        public Task<Action> NextTimerAsync() => _timers.Reader.ReadAsync().AsTask().WaitAsync(Deadline);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Assert.Equal(Interval, dueTime);
            _timers.Writer.TryWrite(() => callback(state));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }
    }
}
