using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Downloads a snapshot into a file atomically: the file gets its final name only after it is complete and flushed.
/// </summary>
internal sealed class SnapshotDownload(Call call, string path, bool overwrite, ReadMode? mode = null)
{
    // Maximum time between two chunks. The download as a whole has no timeout.
    private static readonly TimeSpan _idleTimeout = TimeSpan.FromSeconds(60);

    private readonly string _temporary = path + ".tmp";

    public async Task<long> Run()
    {
        if (!overwrite && File.Exists(path))
        {
            throw new CliException(
                ExitCode.Conflict,
                $"{path} exists already; nothing was written.",
                "choose another name, or add --yes to overwrite the file"
            );
        }

        // Open the stream before creating the file, so that no file appears if no daemon is running.
        using var idle = CancellationTokenSource.CreateLinkedTokenSource(call.Stop);
        idle.CancelAfter(call.Timeout ?? _idleTimeout);
        using var stream = call.Daemon.Snapshots.SaveSnapshot(
            new SaveSnapshotRequest { Mode = mode },
            new CallOptions(cancellationToken: idle.Token)
        );
        try
        {
            return await Receive(stream.ResponseStream, idle);
        }
        catch (Exception e)
            when (idle.IsCancellationRequested
                && !call.Stop.IsCancellationRequested
                && e is RpcException or OperationCanceledException
            )
        {
            throw CliException.Failed(
                "The daemon stopped sending the snapshot; nothing was written.",
                "allow more time with --timeout"
            );
        }
        finally
        {
            File.Delete(_temporary);
        }
    }

    private async Task<long> Receive(IAsyncStreamReader<SnapshotChunk> chunks, CancellationTokenSource idle)
    {
        long received = 0;
        long total = -1;
        while (await chunks.MoveNext(idle.Token))
        {
            idle.CancelAfter(call.Timeout ?? _idleTimeout);
            var chunk = chunks.Current;
            if (chunk.Offset != received)
            {
                throw CliException.Failed(
                    $"The snapshot has a gap: after {received} bytes, the next chunk starts at offset {chunk.Offset}.",
                    "try again"
                );
            }

            await Append(chunk, received == 0);
            received += chunk.Data.Length;
            total = chunk.Total;
        }

        if (received != total)
        {
            throw CliException.Failed(
                $"The snapshot is truncated: received {received} of {Math.Max(0, total)} bytes; nothing was written.",
                "try again"
            );
        }

        DurableFile.Flush(_temporary);
        Publish();
        return received;
    }

    private async Task Append(SnapshotChunk chunk, bool isFirst)
    {
        await using var stream = new FileStream(
            _temporary,
            PrivateFile.WriteOptions(isFirst ? FileMode.Create : FileMode.Append)
        );
        await stream.WriteAsync(chunk.Data.Memory, call.Stop);
    }

    private void Publish()
    {
        if (overwrite)
        {
            DurableFile.Rename(_temporary, path);
            return;
        }

        File.Move(_temporary, path, overwrite: false);
        DurableFile.Flush(Path.GetDirectoryName(path) ?? "/");
    }
}
