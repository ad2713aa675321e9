namespace Pryvd.Hosting;

/// <summary>
/// A background task that repeats. The interval is the delay between the end of one execution and the start of the next.
/// <see cref="AlignedDelay"/> may shorten a delay of up to two seconds.
/// </summary>
/// <param name="Name">The task's name as used within a sentence in logs and alerts, such as "certificate renewal".</param>
public sealed record PeriodicTask(string Name, TimeSpan Interval, Func<CancellationToken, Task> Run)
{
    public PeriodicTask(string name, TimeSpan interval, Action run)
        : this(name, interval, _ =>
        {
            run();
            return Task.CompletedTask;
        }) { }

    /// <summary>Whether the task waits one interval before it first executes. By default it starts immediately.</summary>
    public bool DelaysFirstRun { get; init; }

    /// <summary>
    /// Repeats the task until <paramref name="ended"/> completes or <paramref name="stop"/> is cancelled. Throws if an execution
    /// fails.
    /// </summary>
    public async Task RunAsync(TimeProvider clock, Task ended, CancellationToken stop = default)
    {
        if (DelaysFirstRun)
        {
            await Task.WhenAny(ended, Task.Delay(Interval, clock, stop));
        }

        while (!ended.IsCompleted && !stop.IsCancellationRequested)
        {
            await Run(stop);
            await Task.WhenAny(ended, AlignedDelay.WaitAsync(Interval, clock, stop));
        }
    }
}
