using System.Diagnostics;
using System.Globalization;
using System.IO.Pipelines;
using System.IO.Pipes;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>Runs rsync until all files have been transferred, retrying after network failures.</summary>
internal sealed class CopyPass(IDriver? driver, HomeCopy copy, CopyProgress progress, IHomeSource source)
{
    private const int BufferBytes = 256 << 10;

    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(5);

    /// <param name="isLive">Whether files may change while they are copied.</param>
    /// <param name="retryTimeout">How long to retry after a lost connection.</param>
    /// <exception cref="WorkException">A file cannot be copied, or the source node is unreachable for too long.</exception>
    public async Task RunAsync(bool isLive, TimeSpan retryTimeout, CancellationToken cancel)
    {
        using var freeSpace = new FreeSpaceGuard(copy.Folder, cancel);
        try
        {
            await CompleteAsync(isLive, retryTimeout, freeSpace.Token);
        }
        catch (OperationCanceledException) when (freeSpace.AbortReason is not null)
        {
            throw new WorkException(freeSpace.AbortReason);
        }
    }

    private async Task CompleteAsync(bool isLive, TimeSpan retryTimeout, CancellationToken cancel)
    {
        var (backoff, lostAt, failures) = (InitialBackoff, 0L, new List<string>());
        while (true)
        {
            var end = await AttemptAsync(isLive, cancel);
            failures.AddRange(end.IsLost ? [] : [end.Reason]);
            if (end.IsComplete(isLive) || (isLive && end.MayBeConcurrentChange && AreTransient(failures)))
            {
                return;
            }

            lostAt = lostAt == 0 ? Stopwatch.GetTimestamp() : lostAt;
            if (
                !end.IsRetryable(isLive)
                || failures.Count == SourceResult.MaxFailures
                || (retryTimeout != Timeout.InfiniteTimeSpan && Stopwatch.GetElapsedTime(lostAt) > retryTimeout)
            )
            {
                throw new WorkException(end.Reason);
            }

            progress.Report($"interrupted; the copy resumes when {source.Name} answers: {end.Reason}");
            await Task.Delay(backoff, cancel);
            backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
        }
    }

    /// <summary>
    /// Whether repeated rsync failures are probably caused by files that keep changing. Errors that differ between attempts count
    /// as transient. The same error on every attempt counts as a real failure.
    /// </summary>
    private static bool AreTransient(List<string> failures) =>
        failures.Count == SourceResult.MaxFailures && failures.Distinct(StringComparer.Ordinal).Count() > 1;

    /// <summary>
    /// Makes one attempt to transfer the files. Old rsync versions corrupt existing files in sparse mode
    /// (<see cref="Rsync.CanUpdateSparselyAsync"/>), so with them the final run is not sparse. While the instance is running, a
    /// sparse run comes first, to create the holes.
    /// </summary>
    private async Task<RsyncResult> AttemptAsync(bool isLive, CancellationToken cancel)
    {
        var isEmpty = !Directory.Exists(copy.Folder) || !Directory.EnumerateFileSystemEntries(copy.Folder).Any();
        if (isEmpty || await Rsync.CanUpdateSparselyAsync(copy.Executable, cancel))
        {
            return await RunOnceAsync(copy, cancel);
        }

        if (isLive)
        {
            var sparse = await RunOnceAsync(copy with { SetsTimes = false }, cancel);
            if (!sparse.IsComplete(isLive) && !sparse.MayBeConcurrentChange)
            {
                return sparse;
            }
        }

        return await RunOnceAsync(copy with { IsSparse = false }, cancel);
    }

    /// <summary>
    /// Runs rsync once, connected to the source node through two pipes. The result includes the source node's error, which
    /// describes a lost connection better than rsync does.
    /// </summary>
    private async Task<RsyncResult> RunOnceAsync(HomeCopy run, CancellationToken cancel)
    {
        await using var up = new AnonymousPipeServerStream(PipeDirection.In);
        await using var down = new AnonymousPipeServerStream(PipeDirection.Out);
        var command = run.Command(PipedProcess.PathOf(up), PipedProcess.PathOf(down));
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var received = new Pipe();
        var remote = source.ConnectAsync(HomeCopy.Module, up, received.Writer.AsStream(), lifetime.Token);
        var forwarding = ForwardAsync(received.Reader.AsStream(), down, lifetime);
        var end = await RunAsync(command, lifetime.Token, cancel);
        up.DisposeLocalCopyOfClientHandle();
        down.DisposeLocalCopyOfClientHandle();
        await lifetime.CancelAsync();
        await forwarding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new RsyncResult(end, await remote, source.Name);
    }

    /// <summary>
    /// Forwards data from the source node to the local rsync. The remote rsync sends keep-alives, so it is considered hung if
    /// nothing arrives within the idle timeout.
    /// </summary>
    private async Task ForwardAsync(Stream received, Stream down, CancellationTokenSource lifetime)
    {
        await using (down)
        {
            var buffer = new byte[BufferBytes];
            for (int read; (read = await received.ReadAsync(buffer, lifetime.Token)) > 0; )
            {
                lifetime.CancelAfter(copy.IdleTimeout);
                await down.WriteAsync(buffer.AsMemory(0, read), lifetime.Token);
            }
        }
    }

    /// <summary>
    /// Runs rsync. It is killed if the supervising guard process exits, and the transfer can be retried once that process is
    /// back.
    /// </summary>
    private async Task<PipedProcessExit> RunAsync(BoundedCommand command, CancellationToken lifetime, CancellationToken cancel)
    {
        try
        {
            return await new PipedProcess(command, driver).RunAsync((_, _) => Task.CompletedTask, progress.FollowAsync, lifetime);
        }
        catch (DriverException lost)
        {
            return new PipedProcessExit(null, lost.Message);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new PipedProcessExit(
                null,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"rsync on {source.Name} has sent nothing for {copy.IdleTimeout.TotalSeconds:0} s"
                )
            );
        }
    }
}
