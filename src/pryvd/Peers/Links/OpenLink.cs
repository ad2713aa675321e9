using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using Pryv.Consensus.Runner;

namespace Pryvd.Peers.Links;

/// <summary>An open connection for a link.</summary>
/// <param name="Stream">Disposing the stream closes the connection.</param>
/// <param name="IsOver">Cancelled when the connection must be closed because the certificate has changed.</param>
/// <param name="Source">The local source address, or null if it is unknown.</param>
public sealed record OpenLink(Stream Stream, CancellationToken IsOver, IPAddress? Source = null)
{
    /// <summary>Writes queued items and reads the replies. Always ends with an exception that says why the link closed.</summary>
    /// <param name="writer">Writes to <see cref="Stream"/>.</param>
    /// <param name="answers">Reads from <see cref="Stream"/>.</param>
    /// <param name="take">Handles one reply.</param>
    internal async Task UseAsync<T>(LinkWriter<T> writer, PipeReader answers, int mostBytes, Action<ReadOnlySequence<byte>> take, CancellationToken stop)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop, IsOver);
        var reading = LinkRecords.ReadAsync(answers, TakeAll, over.Token);
        writer.Pump();
        var ended = await Task.WhenAny(reading, writer.Broken);
        await over.CancelAsync();
        await Task.WhenAny(reading);
        await ended;
        throw new IOException("the node closed the link");

        ValueTask<ReadOnlySequence<byte>> TakeAll(ReadOnlySequence<byte> received)
        {
            // The waiting callers continue inline, one after another. Otherwise each would wake a thread.
            using var batch = Batch.Begin();
            while (LinkRecords.TryRead(ref received, mostBytes, out var record))
            {
                take(record);
            }

            return new(received);
        }
    }
}
