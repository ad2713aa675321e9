namespace Pryvd.Hosting;

/// <summary>
/// Cancels a copy operation before it fills the disk, because a full disk would make all other writers fail too.
/// </summary>
internal sealed class FreeSpaceGuard : IDisposable
{
    /// <summary>
    /// The disk space that copy, download and extract operations must leave free for the instances and the daemon.
    /// </summary>
    public const long MinFreeBytes = 64L << 20;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _cancellation;
    private readonly Timer _timer;
    private readonly DataDisk _disk;
    private readonly long _minFreeBytes;

    /// <param name="folder">The destination folder.</param>
    /// <param name="cancel">Cancels the copy for any other reason.</param>
    public FreeSpaceGuard(string folder, CancellationToken cancel)
        : this(folder, MinFreeBytes, cancel) { }

    /// <summary>Creates a guard that cancels the copy when less than <paramref name="minFreeBytes"/> are free.</summary>
    public FreeSpaceGuard(string folder, long minFreeBytes, CancellationToken cancel)
    {
        _minFreeBytes = minFreeBytes;
        _cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        _disk = new DataDisk(folder);
        _timer = new Timer(_ => Check(), null, CheckInterval, CheckInterval);
    }

    /// <summary>The cancellation token for the copy operation.</summary>
    public CancellationToken Token => _cancellation.Token;

    /// <summary>Why the copy was cancelled, or null while there is enough space.</summary>
    public string? AbortReason { get; private set; }

    public void Dispose()
    {
        using (var ended = new ManualResetEvent(false))
        {
            if (_timer.Dispose(ended))
            {
                ended.WaitOne();
            }
        }

        _cancellation.Dispose();
    }

    private void Check()
    {
        if (AbortReason is null && FindShortage() is { } shortage)
        {
            AbortReason = $"the disk of {_disk.Name} has no space for the remaining data: {shortage}";
            _cancellation.Cancel();
        }
    }

    /// <summary>
    /// Returns null if there is enough space, or if the disk cannot be queried. Errors are ignored because an exception in a timer
    /// callback would crash the daemon, and the copy operation will hit the same error.
    /// </summary>
    private string? FindShortage()
    {
        try
        {
            if (_disk.AvailableFreeSpace is var free && free < _minFreeBytes)
            {
                return $"{Model.Quantities.FormatApproximateSize(free)} are free, of which "
                    + $"{Model.Quantities.FormatApproximateSize(_minFreeBytes)} are reserved for the instances that run there";
            }

            return _disk.IsOutOfInodes ? "its last inodes are reserved for the instances that run there" : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
