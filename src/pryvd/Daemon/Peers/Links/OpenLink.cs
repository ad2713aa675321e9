using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Pryv.Consensus.Runner;

namespace Pryvd.Peers.Links;

/// <summary>An open connection to a peer.</summary>
/// <param name="Stream">The connection's stream. Disposing it closes the connection.</param>
/// <param name="Superseded">Cancelled when the connection must be closed because the certificate has changed.</param>
/// <param name="Source">The local source address, or null if it is unknown.</param>
public sealed record OpenLink(Stream Stream, CancellationToken Superseded, IPAddress? Source = null)
{
    private const int TcpInfo = 11;
    private const int SmoothedRoundTripOffset = 68;
    private const int MinRoundTripOffset = 148;

    /// <summary>The TCP socket that carries <see cref="Stream"/>, and is closed with it.</summary>
    internal Socket? Socket { get; init; }

    /// <summary>Returns the kernel's estimate, which includes the time in the network's queues. Zero if there is none.</summary>
    internal TimeSpan ReadRoundTrip() => ReadTime(SmoothedRoundTripOffset);

    /// <summary>Returns the shortest recent round trip. Zero if there is none.</summary>
    internal TimeSpan ReadMinRoundTrip() => ReadTime(MinRoundTripOffset);

    private TimeSpan ReadTime(int offset)
    {
        Span<byte> info = stackalloc byte[offset + sizeof(uint)];
        try
        {
            return Socket?.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, info) == info.Length
                ? TimeSpan.FromMicroseconds(MemoryMarshal.Read<uint>(info[offset..]))
                : TimeSpan.Zero;
        }
        catch (ObjectDisposedException)
        {
            return TimeSpan.Zero;
        }
    }

    /// <summary>Writes queued items and reads the replies. Always ends with an exception that says why the link closed.</summary>
    /// <param name="writer">Writes to <see cref="Stream"/>.</param>
    /// <param name="answers">Reads from <see cref="Stream"/>.</param>
    /// <param name="onReply">Handles one reply.</param>
    internal async Task RunAsync<T>(
        LinkWriter<T> writer,
        PipeReader answers,
        int maxReplyBytes,
        Action<ReadOnlySequence<byte>> onReply,
        CancellationToken stop
    )
    {
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(stop, Superseded);
        var reading = LinkRecords.ReadAsync(answers, HandleRecords, closing.Token);
        writer.Pump();
        var ended = await Task.WhenAny(reading, writer.Broken);
        await closing.CancelAsync();
        await Task.WhenAny(reading);
        await ended;
        throw new IOException("the node closed the link");

        ValueTask<ReadOnlySequence<byte>> HandleRecords(ReadOnlySequence<byte> received)
        {
            // Run the continuations of waiting callers inline, to avoid waking a thread for each reply.
            using var batch = Batch.Begin();
            while (LinkRecords.TryRead(ref received, maxReplyBytes, out var record))
            {
                onReply(record);
            }

            return new(received);
        }
    }
}
