namespace Pryvd.Hosting;

/// <summary>Background work that repeats. The interval is the delay between the end of one run and the start of the next.</summary>
/// <param name="Name">Names the work in logs and alerts, in the middle of a sentence, such as "certificate renewal".</param>
public sealed record PeriodicTask(string Name, TimeSpan Interval, Func<CancellationToken, Task> Run)
{
    public PeriodicTask(string name, TimeSpan interval, Action run)
        : this(name, interval, _ =>
        {
            run();
            return Task.CompletedTask;
        }) { }

    /// <summary>Whether the first run waits for one interval. By default it starts at once.</summary>
    public bool DelaysFirstRun { get; init; }

    /// <summary>Repeats the work until <paramref name="ended"/> completes or <paramref name="stop"/> is cancelled. A failed run throws.</summary>
    public async Task RunAsync(TimeProvider clock, Task ended, CancellationToken stop = default)
    {
        if (DelaysFirstRun)
        {
            await Task.WhenAny(ended, Task.Delay(Interval, clock, stop));
        }

        while (!ended.IsCompleted && !stop.IsCancellationRequested)
        {
            await Run(stop);
            await Task.WhenAny(ended, Task.Delay(Interval, clock, stop));
        }
    }
}
