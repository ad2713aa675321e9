using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Google.Protobuf;
using Pryv.Consensus.Wire;

namespace Pryvd.Peers.Links;

/// <summary>
/// Reads and writes records on a peer connection. Each record is a four-byte little-endian length followed by that many bytes.
/// </summary>
internal static class LinkRecords
{
    /// <summary>Maximum size of a <see cref="Pryv.Internal.V1.LinkAnswer"/> message, in bytes.</summary>
    public const int MaxAnswerBytes = 64 * 1024;

    private const int PrefixBytes = 4;

    public static void Write(IBufferWriter<byte> to, ReadOnlySpan<byte> record)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to.GetSpan(PrefixBytes), record.Length);
        to.Advance(PrefixBytes);
        to.Write(record);
    }

    public static void Write(IBufferWriter<byte> to, IMessage message)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to.GetSpan(PrefixBytes), message.CalculateSize());
        to.Advance(PrefixBytes);
        message.WriteTo(to);
    }

    public static byte[] Encode(IMessage message)
    {
        var bytes = new ArrayBufferWriter<byte>();
        Write(bytes, message);
        return bytes.WrittenSpan.ToArray();
    }

    public static PipeReader ReaderOf(Stream link, int bufferBytes) =>
        PipeReader.Create(link, new StreamPipeReaderOptions(bufferSize: bufferBytes, leaveOpen: true));

    /// <summary>Reads until the other side closes the link.</summary>
    /// <param name="consume">
    /// Consumes the complete records and returns the remaining bytes. Those bytes are passed again when more data has arrived.
    /// </param>
    public static async Task ReadAsync(
        PipeReader from,
        Func<ReadOnlySequence<byte>, ValueTask<ReadOnlySequence<byte>>> consume,
        CancellationToken cancel
    )
    {
        for (var isEnded = false; !isEnded; )
        {
            var read = await from.ReadAsync(cancel);
            var rest = read.Buffer;
            try
            {
                rest = await consume(rest);
            }
            finally
            {
                from.AdvanceTo(rest.Start, rest.End);
            }

            isEnded = read.IsCompleted;
        }
    }

    /// <summary>Reads the first record and leaves any following data in the reader.</summary>
    /// <exception cref="WireFormatException">The length is invalid or exceeds <paramref name="maxBytes"/>.</exception>
    /// <exception cref="IOException">The connection closed before a record arrived.</exception>
    public static async Task<byte[]> ReadFirstAsync(PipeReader from, int maxBytes, CancellationToken cancel)
    {
        while (true)
        {
            var read = await from.ReadAsync(cancel);
            var received = read.Buffer;
            var examined = received.End;
            try
            {
                if (TryRead(ref received, maxBytes, out var record))
                {
                    // Do not mark the remaining bytes as examined, because more records may have arrived together with the first
                    // record.
                    examined = received.Start;
                    return record.ToArray();
                }
            }
            finally
            {
                from.AdvanceTo(received.Start, examined);
            }

            if (read.IsCompleted)
            {
                throw new IOException("the link closed before any message arrived");
            }
        }
    }

    /// <summary>Reads the next record if it is complete, and advances <paramref name="received"/> past it.</summary>
    /// <param name="record">A slice of the received data, valid as long as that data is.</param>
    /// <exception cref="WireFormatException">The length is invalid or exceeds <paramref name="maxBytes"/>.</exception>
    public static bool TryRead(ref ReadOnlySequence<byte> received, int maxBytes, out ReadOnlySequence<byte> record)
    {
        record = default;
        var reader = new SequenceReader<byte>(received);
        if (!reader.TryReadLittleEndian(out int length))
        {
            return false;
        }

        if (length < 0 || length > maxBytes)
        {
            throw new WireFormatException($"the peer announced a record of {(uint)length} bytes, but the limit is {maxBytes}");
        }

        if (reader.Remaining < length)
        {
            return false;
        }

        record = received.Slice(reader.Position, length);
        received = received.Slice(received.GetPosition(length, reader.Position));
        return true;
    }
}
