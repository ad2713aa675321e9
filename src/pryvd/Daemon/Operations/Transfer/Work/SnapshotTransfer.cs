using System.IO.Pipelines;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Whether a failed transfer is worth retrying.</summary>
internal enum TransferFailure
{
    /// <summary>The source node rejected the request, or the disk is full.</summary>
    Permanent,

    /// <summary>The connection broke, or the source node is down.</summary>
    Unreachable,

    /// <summary>The sending or receiving process failed, was killed or hung.</summary>
    Process,
}

/// <summary>A snapshot could not be transferred.</summary>
internal sealed class TransferException(TransferFailure kind, string message) : WorkException(message)
{
    public TransferFailure Kind => kind;
}

/// <summary>Connects a receiving <see cref="SnapshotProcess"/> on this node to the sending one on another node.</summary>
/// <param name="driver">Runs the process. If null, it runs as a child of this daemon.</param>
/// <param name="stream">
/// The name of the stream to open on the source node. If the transfer protocol changes, the streams must get new names.
/// </param>
internal sealed class SnapshotTransfer(IDriver? driver, IHomeSource source, string stream)
{
    private const int BufferBytes = 1 << 20;

    /// <summary>
    /// The sender is considered hung after this long without data. It normally writes a keep-alive every few seconds.
    /// </summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Time for the sender to report its own result after the receiver has failed.</summary>
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Called with the size of each chunk of data that arrives.</summary>
    public Action<long> OnReceived { get; init; } = _ => { };

    /// <param name="folder">A folder on the receiver's disk. The transfer stops before that disk is full.</param>
    /// <returns>The receiver's result.</returns>
    /// <exception cref="TransferException">Either process failed, or the connection was lost.</exception>
    public async Task<string> RunAsync(BoundedCommand receiver, string folder, CancellationToken cancel)
    {
        using var freeSpace = new FreeSpaceGuard(folder, cancel);
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(freeSpace.Token);
        var up = new Pipe();
        var down = new Pipe(new PipeOptions(pauseWriterThreshold: BufferBytes, minimumSegmentSize: BufferBytes / 4));
        var remote = ConnectAsync(up.Reader, down.Writer, lifetime.Token);
        try
        {
            // Start the receiver only after the sender has answered, because the receiver may spend a long time scanning its
            // files.
            var first = await down.Reader.ReadAsync(lifetime.Token);
            var hasAnswered = !first.Buffer.IsEmpty;
            down.Reader.AdvanceTo(first.Buffer.Start);
            PipedProcessExit? local = null;
            if (hasAnswered)
            {
                local = await new PipedProcess(receiver, driver).RunAsync(
                    (input, stop) => FeedAsync(down.Reader, input, stop),
                    (output, stop) => ForwardAsync(output, up.Writer, stop),
                    lifetime.Token
                );
            }

            // If the receiver succeeded, wait for the sender without a timeout, because the sender may still be saving its state.
            lifetime.CancelAfter(local is { ExitCode: 0 } ? Timeout.InfiniteTimeSpan : ExitTimeout);
            var draining = FeedAsync(down.Reader, Stream.Null, lifetime.Token);
            await draining.ConfigureAwait(local is { ExitCode: 0 } ? default : ConfigureAwaitOptions.SuppressThrowing);
            var end = await remote;
            freeSpace.Token.ThrowIfCancellationRequested();
            return Conclude(local, end);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw freeSpace.AbortReason is { } full
                ? new TransferException(TransferFailure.Permanent, full)
                : new TransferException(
                    TransferFailure.Unreachable,
                    $"node {source.Name} has sent nothing for {JobMessages.Time(IdleTimeout)}"
                );
        }
        catch (DriverException lost)
        {
            throw new TransferException(TransferFailure.Process, lost.Message);
        }
        finally
        {
            await lifetime.CancelAsync();
            await ((Task)remote).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await up.Writer.CompleteAsync();
            await down.Reader.CompleteAsync();
        }
    }

    /// <summary>Closes the pipe when the source exits, so that the receiver's writes do not block.</summary>
    private async Task<SourceResult> ConnectAsync(PipeReader up, PipeWriter down, CancellationToken cancel)
    {
        await using var input = up.AsStream();
        return await source.ConnectAsync(stream, input, down.AsStream(), cancel);
    }

    private static async Task ForwardAsync(Stream from, PipeWriter to, CancellationToken cancel)
    {
        // Forward the data until the sender exits, then discard the rest so that the receiver's writes do not block.
        await from.CopyToAsync(to, cancel);
        await from.CopyToAsync(Stream.Null, cancel);
    }

    private static async Task<ReadResult> ReadAsync(PipeReader from, CancellationToken cancel)
    {
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        idle.CancelAfter(IdleTimeout);
        return await from.ReadAsync(idle.Token);
    }

    private async Task FeedAsync(PipeReader from, Stream to, CancellationToken cancel)
    {
        for (var isOver = false; !isOver; )
        {
            var read = await ReadAsync(from, cancel);
            try
            {
                OnReceived(read.Buffer.Length);
                foreach (var segment in read.Buffer)
                {
                    await to.WriteAsync(segment, cancel);
                }
            }
            finally
            {
                from.AdvanceTo(read.Buffer.End);
            }

            isOver = read.IsCompleted;
        }
    }

    /// <param name="local">The exit status of the local receiving process, or null if that process was not started.</param>
    private string Conclude(PipedProcessExit? local, SourceResult remote)
    {
        if (local is { ExitCode: 0 } && remote.Exit is { ExitCode: 0 })
        {
            return local.StderrTail;
        }

        if (local is { ExitCode: not (0 or SnapshotProcess.Disconnected) })
        {
            var reason = local.StderrTail.Length > 0 ? local.StderrTail : "the receiving process was killed";
            throw new TransferException(TransferFailure.Process, reason);
        }

        if (remote.Failure is { } lost)
        {
            var kind = remote.IsRefused ? TransferFailure.Permanent : TransferFailure.Process;
            throw new TransferException(
                remote.IsUnreachable ? TransferFailure.Unreachable : kind,
                ConnectionFailure.Reason(lost)
            );
        }

        throw new TransferException(
            TransferFailure.Process,
            remote.Exit is { LastWords.Length: > 0 } exit ? exit.LastWords : $"the sending process on {source.Name} was killed"
        );
    }
}
