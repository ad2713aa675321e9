namespace Pryvd.Tests.Api;

/// <summary>Wait helpers that put a deadline on every wait in a test.</summary>
internal static class Within
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Waits until another thread makes a condition true.</summary>
    /// <param name="condition">The condition.</param>
    /// <param name="timeout">Timeout for operations that are slow by design. The default is <see cref="DefaultTimeout"/>.</param>
    public static Task UntilAsync(Func<bool> condition, TimeSpan? timeout = null) =>
        UntilAsync(() => Task.FromResult(condition()), timeout);

    /// <summary>Repeats an asynchronous check until it returns true.</summary>
    public static async Task UntilAsync(Func<Task<bool>> condition, TimeSpan? timeout = null)
    {
        using var deadline = new CancellationTokenSource(timeout ?? DefaultTimeout);
        using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!await condition())
        {
            await ticks.WaitForNextTickAsync(deadline.Token);
        }
    }
}
