namespace Pryvd.Tests.Api;

/// <summary>Wait helpers that put a deadline on every wait in a test.</summary>
internal static class Within
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Waits until another thread makes a condition true.</summary>
    /// <param name="holds">The condition.</param>
    /// <param name="patience">Timeout for operations that are slow by design. The default is <see cref="Patience"/>.</param>
    public static Task UntilAsync(Func<bool> holds, TimeSpan? patience = null) => UntilAsync(() => Task.FromResult(holds()), patience);

    /// <summary>Repeats an asynchronous check until it returns true.</summary>
    public static async Task UntilAsync(Func<Task<bool>> holds, TimeSpan? patience = null)
    {
        using var deadline = new CancellationTokenSource(patience ?? Patience);
        using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!await holds())
        {
            await ticks.WaitForNextTickAsync(deadline.Token);
        }
    }
}
