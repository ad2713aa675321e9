namespace Pryvd.Agent.Runner;

/// <summary>A copy on this node as a folder of plain files that does not change, however the copy is stored.</summary>
/// <param name="usage">Keeps the folder as it is.</param>
internal sealed class OpenCopy(string folder, IDisposable? usage = null) : IDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private IDisposable? _usage = usage;

    public string Folder => folder;

    /// <summary>The same for all states whose files have the same inodes.</summary>
    public string Name { get; init; } = Path.GetFileName(folder);

    /// <summary>Set for the present state of a standby.</summary>
    public StandbyVersion? Version { get; init; }

    /// <summary>False if a catch-up or a move keeps the standby at an older state.</summary>
    public bool IsUpToDate { get; init; } = true;

    /// <summary>Whether the standby receives no writes while this is open. A long read should use a snapshot then.</summary>
    public bool DelaysRounds { get; init; }

    /// <summary>The file with the hashes that the folder should have, or null. The file may be missing.</summary>
    public string? Manifest { get; init; }

    /// <summary>Throws an <see cref="IOException"/> if the folder may have changed since it was opened.</summary>
    public Func<CancellationToken, Task> CheckAsync { get; init; } = _ => Task.CompletedTask;

    /// <summary>Makes this copy release a lock when it is disposed. It must have no usage of its own.</summary>
    public OpenCopy Holding(IDisposable standbyLock)
    {
        _usage = _usage is null ? standbyLock : throw new InvalidOperationException("The copy is kept by other means.");
        return this;
    }

    /// <summary>Returns a command that reads the folder, which stays open until the command has ended.</summary>
    public BoundedCommand ReadWith(Func<string, BoundedCommand> buildCommand)
    {
        try
        {
            return buildCommand(folder) with { Release = CloseAsync };
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Runs work that reads the folder, and cancels it as soon as the folder may have changed.</summary>
    public async Task ReadAsync(Func<CancellationToken, Task> read, CancellationToken cancel)
    {
        using var unchanged = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var reading = read(unchanged.Token);
        try
        {
            while (!reading.IsCompleted)
            {
                await Task.WhenAny(reading, Task.Delay(CheckInterval, TimeProvider.System, CancellationToken.None));
                await CheckAsync(cancel);
            }
        }
        finally
        {
            await unchanged.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await reading;
    }

    public void Dispose() => Interlocked.Exchange(ref _usage, null)?.Dispose();

    private async Task<(int ExitCode, string LastWords)> CloseAsync()
    {
        using (this)
        {
            await CheckAsync(CancellationToken.None);
            return (0, "");
        }
    }
}

/// <summary>Identifies a state of a standby.</summary>
/// <param name="TimeMs">The state has every write before this cluster time.</param>
/// <param name="ContentId">The same for states with the same files.</param>
internal sealed record StandbyVersion(long TimeMs, string ContentId)
{
    public static StandbyVersion Of(Mirror.Control.StandbyStatus status) =>
        new(status.TimeMs, $"{status.Stream} {status.Position}");
}
