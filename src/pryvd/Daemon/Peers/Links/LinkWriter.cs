using System.Buffers;
using System.Threading.Channels;

namespace Pryvd.Peers.Links;

/// <summary>
/// Writes queued items to one connection. As long as writes complete synchronously, they run on the caller's thread, which avoids
/// a thread switch. If the send buffer is full, writing continues in the background and callers are not blocked.
/// </summary>
/// <param name="queue">The items to write, in order.</param>
/// <param name="write">Writes one item as a record.</param>
internal sealed class LinkWriter<T>(Stream stream, ChannelReader<T> queue, Action<IBufferWriter<byte>, T> write)
{
    private const int MaxBatchBytes = 1024 * 1024;

    private readonly TaskCompletionSource _broken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly BatchBuffer _memory = new();
    private int _isWriting;

    /// <summary>A task that fails when the connection fails.</summary>
    public Task Broken => _broken.Task;

    /// <summary>
    /// Writes all queued items. This method is thread-safe: only one thread writes at a time, and that thread rechecks the queue
    /// before returning.
    /// </summary>
    public void Pump()
    {
        while (queue.Count > 0 && Interlocked.Exchange(ref _isWriting, 1) == 0)
        {
            if (!TryWriteAll())
            {
                return;
            }

            Interlocked.Exchange(ref _isWriting, 0);
        }
    }

    /// <summary>Marks the connection as failed.</summary>
    public void Break(Exception failure) => _broken.TrySetException(failure);

    /// <summary>Writes the queued items. Returns false if a write is still pending or has failed.</summary>
    private bool TryWriteAll()
    {
        while (true)
        {
            var writing = WriteBatchAsync();
            if (!writing.IsCompletedSuccessfully)
            {
                _ = ContinueAfterAsync(writing);
                return false;
            }

            if (!writing.Result)
            {
                return true;
            }
        }
    }

    /// <summary>Writes one batch of queued items. Returns false if the queue is empty.</summary>
    private async Task<bool> WriteBatchAsync()
    {
        var batch = TakeBatch();
        if (!batch.IsEmpty)
        {
            await stream.WriteAsync(batch);
        }

        return !batch.IsEmpty;
    }

    /// <summary>
    /// Waits for a pending write, then continues with the queue. A failed write marks the connection as broken.
    /// </summary>
    private async Task ContinueAfterAsync(Task<bool> writing)
    {
        try
        {
            await writing;
        }
        catch (Exception failure)
        {
            Break(failure);
            return;
        }

        if (TryWriteAll())
        {
            Interlocked.Exchange(ref _isWriting, 0);
            Pump();
        }
    }

    private ReadOnlyMemory<byte> TakeBatch()
    {
        var batch = _memory.Next();
        while (batch.WrittenCount < MaxBatchBytes && queue.TryRead(out var next))
        {
            write(batch, next);
        }

        return batch.WrittenMemory;
    }
}
